package datashard

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"parley/internal/feature"
)

// expectedSeparator returns the separator that a text file probably has, or 0 if only its rows can tell. head is its
// beginning. A header such as "user item" may name one column or two, so the names that the job or the model uses
// decide.
func (l *Listing) expectedSeparator(head []byte) byte {
	line, _, _ := bytes.Cut(bytes.TrimLeft(head, "\r\n"), []byte("\n"))
	first := strings.TrimSpace(string(line))
	if !strings.Contains(first, " ") || strings.ContainsAny(first, ",;|\t") || len(l.source.Columns) > 0 {
		return l.stored.comma
	}
	uses := l.usesColumn()
	switch {
	case uses(first) || uses(strings.Trim(first, `"`)):
		return cmp.Or(l.stored.comma, ',')
	case slices.ContainsFunc(strings.Fields(first), uses):
		return ' '
	}
	return l.stored.comma
}

// usesColumn returns a function that reports whether the job, the model or the command names a column.
func (l *Listing) usesColumn() func(name string) bool {
	var inputs []feature.Input
	if t := l.model(); t != nil {
		inputs = t.Inputs()
	}
	return func(name string) bool {
		s := l.source
		return s.Spec.Mentions(name) || slices.Contains(s.Select, name) || slices.Contains(s.Keep, name) ||
			slices.ContainsFunc(inputs, func(in feature.Input) bool { return in.Name == name })
	}
}
