package cell

import (
	"bytes"
	"strings"
)

// Separators are what a column of lists without brackets may have between their elements, in place of bars. The earlier
// ones go first, since "New York, Paris" has two elements.
const Separators = ";, "

// HasSeparator reports whether a text has one of Separators between elements. In "well , yes" the comma is an element.
func HasSeparator(text []byte, separator byte) bool {
	text = bytes.TrimSpace(text)
	at := bytes.IndexByte(text, separator)
	return at > 0 && text[at-1] != ' '
}

// listPrefix begins the Reading of a column of lists with one of Separators. Only a fit infers it, and no job sets it.
const listPrefix = "list"

// SeparatedBy returns the reading of lists whose elements have the reading r. An empty separator leaves r as it is.
func (r Reading) SeparatedBy(separator string) Reading {
	if separator == "" {
		return r
	}
	return Reading(listPrefix+separator) + r
}

// CutSeparator is the inverse of SeparatedBy.
func (r Reading) CutSeparator() (elements Reading, separator string) {
	rest, found := strings.CutPrefix(string(r), listPrefix)
	if !found || rest == "" || !strings.Contains(Separators, rest[:1]) {
		return r, ""
	}
	return Reading(rest[1:]), rest[:1]
}

// ParseSeparated is Parse for a column whose lists have one of Separators, or else none. They may be Python's tuples
// then.
func (l *List) ParseSeparated(text []byte, separator string) (err error) {
	text = bytes.TrimSpace(text)
	if separator == "" || len(text) == 0 || LooksLikeList(text) && !bytes.Contains(text, []byte(separator)) ||
		IsBracketed(text) {
		return l.Parse(text)
	}
	l.text, l.ends = l.text[:0], append(l.ends[:0], 0)
	elements := bytes.SplitSeq(text, []byte(separator))
	switch first, last := text[0], text[len(text)-1]; {
	case separator == " ":
		elements = bytes.FieldsSeq(text)
	case separator == "," && (first == '(' && last == ')' || first == '{' && last == '}'):
		if err = l.parseElements(text[1 : len(text)-1]); err != nil {
			l.ends = l.ends[:1]
		}
		return err
	}
	for element := range elements {
		l.add(bytes.TrimSpace(element))
	}
	return nil
}
