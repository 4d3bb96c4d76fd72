package datashard

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// expectedSeparator returns the separator that a text file probably has, or 0 if only its rows can tell. head is its
// beginning. A header such as "user item" may name one column or two, so the names that the job or the model uses
// decide.
func (hr *headReader) expectedSeparator(head []byte) byte {
	line, _, _ := bytes.Cut(bytes.TrimLeft(head, "\r\n"), []byte("\n"))
	first := strings.TrimSpace(string(line))
	isUsed := func(name string) bool {
		return hr.policy.needsColumn(name) || slices.Contains(hr.policy.Spellings, name)
	}
	switch {
	case !strings.Contains(first, " ") || strings.ContainsAny(first, ",;|\t") || len(hr.policy.Columns) > 0:
	case isUsed(strings.Trim(first, `"`)):
		return cmp.Or(hr.stored.comma, ',')
	case slices.ContainsFunc(strings.Fields(first), isUsed):
		return ' '
	}
	return hr.stored.comma
}

// needsColumn reports whether the job or the model names a column.
func (p *columnPolicy) needsColumn(name string) bool { return len(p.speller().Spellings(name)) > 0 }

// withoutCommentMark returns the names of a header without the "# " that numpy.savetxt puts before the first, if only
// the bare name is needed. Otherwise the mark is part of the name, as in "# of rooms".
func (hr *headReader) withoutCommentMark(names []string) []string {
	if len(names) == 0 {
		return names
	}
	bare, marked := strings.CutPrefix(names[0], "# ")
	if !marked || !hr.policy.needsColumn(bare) || hr.policy.needsColumn(names[0]) || slices.Contains(names, bare) {
		return names
	}
	return slices.Concat([]string{bare}, names[1:])
}
