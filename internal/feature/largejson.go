package feature

import (
	"bytes"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
	"parley/internal/storage/scratch"
)

// Package json scans the text of a value twice more when a type encodes or decodes itself. For millions of categories
// that takes longer than a pass of training. So long lists of categories are replaced by references before it sees
// them, and are written and parsed on several cores. In the manifest of a job they are not written out at all.

// longList is the number of categories from which a list is replaced.
const longList = 1 << 12

// lists returns the fields of h that hold categories or ids, in the order of their JSON.
func (h *transformHead) lists() (fields []**CategoryList) {
	for i := range h.Blocks {
		fields = append(fields, &h.Blocks[i].Values)
	}
	fields = append(fields, &h.Users, &h.Items)
	for i := range h.Dictionaries {
		fields = append(fields, &h.Dictionaries[i].Values)
	}
	return fields
}

// detach replaces the chosen lists by references, and returns them.
func (h *transformHead) detach(chosen func(*CategoryList) bool) (lists []*CategoryList) {
	h.Blocks, h.Dictionaries = slices.Clone(h.Blocks), slices.Clone(h.Dictionaries)
	for _, field := range h.lists() {
		if l := *field; chosen(l) {
			*field = &CategoryList{reference: dictionary.Reference(len(lists))}
			lists = append(lists, l)
		}
	}
	return lists
}

// attach is the inverse of detach. It reports whether there was exactly one reference to each list, and no other.
func (h *transformHead) attach(lists []*CategoryList) bool {
	next := 0
	for _, field := range h.lists() {
		if *field == nil || (*field).reference == "" {
			continue
		}
		if next == len(lists) || (*field).reference != dictionary.Reference(next) {
			return false
		}
		*field = lists[next]
		next++
	}
	return next == len(lists)
}

func (l *CategoryList) isLong() bool { return l.len() >= longList }

// MarshalJSON writes t. Floats come back with the same bits.
func (t *Transform) MarshalJSON() ([]byte, error) {
	head := t.def.head()
	lists := buffer.Map(head.detach((*CategoryList).isLong), (*CategoryList).measured)
	text, err := t.marshalWith(head)
	if err != nil || len(lists) == 0 {
		return text, err
	}
	whole := make([]byte, dictionary.ExpandedSize(text, lists))
	dictionary.Expand(whole, text, lists)
	return whole, nil
}

// MarshalParts is MarshalJSON for a Transform that has just been fitted, but leaves long lists in the parts in which
// they were sorted. The Lists are nil if that would save little. DecodeParts reads the result.
func (t *Transform) MarshalParts() ([]byte, *dictionary.Lists, error) {
	head, size := t.def.head(), 0
	var lists []*dictionary.Merged
	for _, l := range head.detach(func(l *CategoryList) bool { return l.isLong() && l.merged != nil }) {
		lists, size = append(lists, l.merged), size+l.merged.JSONBytes
	}
	if size < plan.LargeTransform {
		text, err := t.MarshalJSON()
		return text, nil, err
	}
	text, err := t.marshalWith(head)
	return text, dictionary.NewLists(lists), err
}

// DecodeParts is Decode for a result of MarshalParts.
func DecodeParts(text []byte, lists *dictionary.Lists) (*Transform, error) {
	if lists == nil {
		return Decode(text)
	}
	merged, err := lists.Open()
	if err != nil {
		return nil, err
	}
	terms, text := cutTerms(text)
	j, err := decodeTransform(text, terms, buffer.Map(merged, categoriesFromRuns))
	if err != nil {
		return nil, err
	}
	return j.transform()
}

// listStart returns the position of the first name in a list of categories or ids, or -1.
func listStart(text []byte) int {
	const opening = `s":["`
	for at := 0; ; {
		next := bytes.Index(text[at:], []byte(opening))
		if next < 0 {
			return -1
		}
		at += next + len(opening) - 1
		for _, key := range []string{`"values":[`, `"users":[`, `"items":[`} {
			if bytes.HasSuffix(text[:at], []byte(key)) {
				return at
			}
		}
	}
}

// listEnd returns the position of the first quote that a closing bracket follows, or -1. It looks for the bracket,
// which is much rarer.
func listEnd(text []byte) int {
	for at := 1; at < len(text); at++ {
		next := bytes.IndexByte(text[at:], ']')
		if next < 0 {
			break
		}
		if at += next; text[at-1] == '"' {
			return at - 1
		}
	}
	return -1
}

// cutLongLists parses the long lists of categories in the JSON of a Transform, and returns them and the JSON with their
// references. The lists refer to data, whose owner is memory.
// It only guesses where they are, so the caller must confirm that by attach.
func cutLongLists(data []byte, memory *scratch.Region) (lists []*CategoryList, short []byte) {
	var spans [][2]int
	for at := 0; ; {
		start := listStart(data[at:])
		if start < 0 {
			break
		}
		start += at
		length := listEnd(data[start:])
		if length < 0 {
			break
		}
		if at = start + length + 1; length >= 3*longList {
			spans = append(spans, [2]int{start, at})
		}
	}
	parsed := make([]*CategoryList, len(spans))
	parallel.Do(len(spans), len(data), func(i int) { parsed[i] = parseCategories(data[spans[i][0]:spans[i][1]], memory) })
	at := 0
	for i, names := range parsed {
		if names != nil {
			short = append(append(short, data[at:spans[i][0]-len("[")]...), dictionary.Reference(len(lists))...)
			lists, at = append(lists, names), spans[i][1]+len("]")
		}
	}
	if at == 0 {
		return nil, data
	}
	return lists, append(short, data[at:]...)
}
