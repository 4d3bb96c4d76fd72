package coltype

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/parse/cell"
)

// Trim returns a label without what never tells classes apart: surrounding spaces, and a fraction of zeros.
func Trim(label string) string {
	return string(cell.TrimZeroFraction([]byte(strings.TrimSpace(label))))
}

// Fold returns the normalized form by which spellings of a label are compared: that of Trim, in lower case.
func Fold(label string) string { return strings.ToLower(Trim(label)) }

// Spellings finds a name by any of its spellings.
type Spellings struct {
	KeepsCase bool // a spelling in another case is not found

	exact  map[string]bool
	folded map[string][]string
}

// NewSpellings indexes some names.
func NewSpellings(names []string) *Spellings {
	s := &Spellings{exact: map[string]bool{}, folded: map[string][]string{}}
	for _, name := range names {
		s.exact[name], s.folded[Fold(name)] = true, append(s.folded[Fold(name)], name)
	}
	return s
}

// Find returns the name that equals a text, or else the only one with the same Fold, or else the only one with the same
// Trim. If there is none, or s is nil, it returns the text and false.
func (s *Spellings) Find(text string) (string, bool) {
	if s == nil || s.exact[text] {
		return text, s != nil
	}
	names := s.folded[Fold(text)]
	if len(names) > 1 || s.KeepsCase {
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return Trim(name) != Trim(text) })
	}
	if len(names) == 1 {
		return names[0], true
	}
	return text, false
}

// MergeClasses maps each label to its class, given the row count of each label. Labels with the same Fold form one
// class, unless apart has that Fold, and they differ in case. The most frequent label names a class. The result is nil
// if no labels are merged, or if only one class would remain.
func MergeClasses(rows map[string]int64, apart map[string]bool) map[string]string {
	keyOf := func(label string) string {
		if apart[Fold(label)] {
			return Trim(label)
		}
		return Fold(label)
	}
	names := map[string]string{} // by key
	for _, label := range slices.Sorted(maps.Keys(rows)) {
		if best, seen := names[keyOf(label)]; !seen || rows[label] > rows[best] {
			names[keyOf(label)] = label
		}
	}
	if len(names) == len(rows) || len(names) < 2 {
		return nil
	}
	// Of two classes, the one that sorts last is the positive one. If capitalization reverses their order, as Yes sorts
	// before no, the folded names are used instead.
	keys := slices.Sorted(maps.Keys(names))
	if len(keys) == 2 && names[keys[0]] > names[keys[1]] {
		names[keys[0]], names[keys[1]] = keys[0], keys[1]
	}
	classes := map[string]string{}
	for label := range rows {
		classes[label] = names[keyOf(label)]
	}
	return classes
}
