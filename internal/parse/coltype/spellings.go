package coltype

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/parse/cell"
)

// Fold returns the normalized form by which spellings of a label are compared: without surrounding spaces, in lower
// case, and without a fraction of zeros such as ".0".
func Fold(label string) string {
	return string(cell.TrimZeroFraction([]byte(strings.ToLower(strings.TrimSpace(label)))))
}

// Spellings finds a name by any of its spellings.
type Spellings struct {
	exact  map[string]bool
	folded map[string][]string
}

// NewSpellings indexes some names.
func NewSpellings(names []string) *Spellings {
	s := &Spellings{map[string]bool{}, map[string][]string{}}
	for _, name := range names {
		s.exact[name], s.folded[Fold(name)] = true, append(s.folded[Fold(name)], name)
	}
	return s
}

// Find returns the name that equals a text, or else the only one with the same Fold. If there is none, or s is nil, it
// returns the text and false.
func (s *Spellings) Find(text string) (string, bool) {
	if s == nil || s.exact[text] {
		return text, s != nil
	}
	if names := s.folded[Fold(text)]; len(names) == 1 {
		return names[0], true
	}
	return text, false
}

// MergeClasses maps each label to its class, given the row count of each label. Labels with the same Fold form one
// class, named after the most frequent of them. The result is nil if no labels are merged. That includes the cases
// where only one class would remain, and where there are more than two classes and single letters would be merged,
// since A and a differ in handwriting or music.
func MergeClasses(rows map[string]int64) map[string]string {
	names, letters := map[string]string{}, false // by Fold
	for _, label := range slices.Sorted(maps.Keys(rows)) {
		key := Fold(label)
		best, seen := names[key]
		letters = letters || seen && utf8.RuneCountInString(key) == 1 && strings.TrimSpace(best) != strings.TrimSpace(label)
		if !seen || rows[label] > rows[best] {
			names[key] = label
		}
	}
	if len(names) == len(rows) || len(names) < 2 || letters && len(names) > 2 {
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
		classes[label] = names[Fold(label)]
	}
	return classes
}
