package feature

import (
	"slices"
	"strconv"

	"parley/internal/rows/dictionary"
)

// maxCombinations bounds the categories that Unhashed tries for a crossed feature.
const maxCombinations = 1 << 14

// clockRanges has the first and the last value of each part of a time.
var clockRanges = map[string][2]int{"minute": {0, 59}, "hour": {0, 23}, "weekday": {0, 6}, "day": {1, 31},
	"week": {1, 53}, "month": {1, 12}, "year": {1970, 2100}}

// HashesNames reports whether t hashes the features of named columns. t may be nil.
func (t *Transform) HashesNames() bool { return t != nil && !t.sparse && t.config.HashBits > 0 }

// Unhashed returns a copy of t that is laid out as if its features were not hashed, without text terms, and the hashed
// column for each column of that copy. The copy only describes features, and cannot be applied. Its categories are the
// combinations of the known values of each input column whose hashed column satisfies keep.
func (t *Transform) Unhashed(known map[string][]string, keep func(column uint32) bool) (*Transform, []uint32) {
	u := &Transform{config: t.config, fitted: slices.Clone(t.fitted)}
	u.config.HashBits, u.config.Offset = 0, ""
	var columns []uint32
	var name []byte
	for i := range u.fitted {
		b, f := &u.fitted[i], &u.config.Features[i]
		h := t.hashesOf(i)
		b.base = uint32(len(columns))
		if len(f.Parts) == 0 {
			var own dictionary.List
			b.eachName(&u.config.Features[i], u.fitted, own.Append)
			for _, name := range own.Strings() {
				columns = append(columns, h.column([]byte(name)))
			}
			continue
		}
		var kept []string
		for _, values := range t.combinations(f.Parts, known) {
			for j, value := range values {
				name = h.appendValue(name, j, []byte(value))
			}
			if column := h.column(name); keep(column) {
				kept = append(kept, values...)
				columns = append(columns, column)
			}
		}
		b.Values = categoriesOf(kept)
	}
	return u, columns
}

// combinations returns the values that some parts may have together.
func (t *Transform) combinations(parts []categorySource, known map[string][]string) (all [][]string) {
	if len(parts) == 0 {
		return [][]string{nil}
	}
	rest := t.combinations(parts[1:], known)
	for _, value := range append(t.possibleValues(parts[0], known), missing) {
		for _, others := range rest[:min(len(rest), maxCombinations-len(all))] {
			all = append(all, append([]string{value}, others...))
		}
	}
	return all
}

func (t *Transform) possibleValues(p categorySource, known map[string][]string) (values []string) {
	bounds := clockRanges[p.Time]
	if p.Bins != nil {
		bounds[1] = t.fitted[*p.Bins].bins() - 1
	} else if p.Time == "" {
		return slices.Clip(known[p.Column])
	}
	for n := bounds[0]; n <= bounds[1]; n++ {
		values = append(values, strconv.Itoa(n))
	}
	return values
}
