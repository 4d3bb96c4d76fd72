package table

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Fold returns the form in which the names of columns are compared: in lower case, and without the spaces or the byte
// order mark around them.
func Fold(name string) string {
	return strings.ToLower(strings.TrimFunc(name, func(r rune) bool { return unicode.IsSpace(r) || r == '\uFEFF' }))
}

// Speller finds the columns that a reader needs in data that may spell their names differently, as Fold defines it. It
// is safe for concurrent use.
type Speller struct {
	needed map[string]bool            // has all known names, and is false for those that are only known
	byFold func() map[string][]string // is built on first use, since most data has the exact names
}

// NewSpeller returns the Speller of some needed names. others are further columns that are known to exist. They never
// stand for a needed one: if the training data had both age and Age, a file with only Age lacks age.
func NewSpeller(needed, others []string) *Speller {
	s := &Speller{needed: make(map[string]bool, len(needed))}
	for _, name := range others {
		s.needed[name] = false
	}
	for _, name := range needed {
		s.needed[name] = true
	}
	delete(s.needed, "")
	s.byFold = sync.OnceValue(func() map[string][]string {
		byFold := make(map[string][]string, len(s.needed))
		for name := range s.needed {
			byFold[Fold(name)] = append(byFold[Fold(name)], name)
		}
		return byFold
	})
	return s
}

// Spellings returns the known names that differ from a name at most in their spelling, in no particular order. The
// caller must not change them.
func (s *Speller) Spellings(name string) []string { return s.byFold()[Fold(name)] }

// Of returns the needed name that a name stands for, or the name itself if there is none or several. The element of a
// vector is spelled like the vector.
func (s *Speller) Of(name string) string {
	if _, known := s.needed[name]; known {
		return name
	}
	if all := s.Spellings(name); len(all) == 1 && s.needed[all[0]] {
		return all[0]
	}
	if vector := VectorOf(name); vector != "" {
		return s.Of(vector) + name[len(vector):]
	}
	return name
}

// Match returns, for the columns of a file that stand for needed ones in another spelling, the needed names. An exact
// match always wins. It is an error if two columns could stand for one name, or one column for two.
func (s *Speller) Match(columns []string) (renamed map[string]string, err error) {
	present := sync.OnceValue(func() Index { return NewIndex(columns) })
	isPresent := func(name string) bool { return present().Has(name) }
	renamed, taken := map[string]string{}, map[string]string{}
	for _, column := range columns {
		if _, known := s.needed[column]; known || len(s.needed) == 0 {
			continue
		}
		free := slices.DeleteFunc(slices.Clone(s.Spellings(column)), isPresent)
		if !slices.ContainsFunc(free, func(name string) bool { return s.needed[name] }) {
			continue
		}
		slices.Sort(free)
		if len(free) > 1 {
			return nil, fmt.Errorf("the column %s could be %s or %s, which differ only in case: give it one of "+
				"these names", Quote(column), Quote(free[0]), Quote(free[1]))
		}
		if first, ok := taken[free[0]]; ok && first != column {
			return nil, fmt.Errorf("the columns %s and %s could both be %s: give the right one exactly that name",
				Quote(first), Quote(column), Quote(free[0]))
		}
		renamed[column], taken[free[0]] = free[0], column
	}
	return renamed, nil
}
