package coltype

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/parse/cell"
)

// Fold returns what the spellings of a label have in common: it has no surrounding spaces, is in lower case, and has no
// fraction of zeros.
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

// MergeClasses returns the class of each label, given the number of its rows. Labels with the same Fold are one class,
// named by the most frequent of them. The result is nil if no labels are merged. None are if only one class would be
// left, or if single letters would be merged among more than two classes: in handwriting or music, A is not a.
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
	// The later of two names is the positive class, which must not depend on the spellings: Yes sorts before no.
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
