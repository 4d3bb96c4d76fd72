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
func (t *Transform) HashesNames() bool { return t != nil && !t.def.Sparse && t.def.Config.HashBits > 0 }

// Unhashed returns a copy of t that is laid out as if its features were not hashed, without text terms, and the hashed
// column for each column of that copy. The copy only describes features, and cannot be applied. Its categories are the
// combinations of the known values of each input column whose hashed column satisfies keep.
func (t *Transform) Unhashed(known map[string][]string, keep func(column uint32) bool) (*Transform, []uint32) {
	u := Definition{Config: t.def.Config, States: slices.Clone(t.def.States)}
	u.Config.HashBits, u.Config.Offset = 0, ""
	var columns []uint32
	var name []byte
	for i := range u.States {
		b, f := &u.States[i], &u.Config.Features[i]
		h := t.def.hashesOf(i)
		b.base = uint32(len(columns))
		if len(f.Parts) == 0 {
			var own dictionary.List
			b.eachName(&u.Config.Features[i], u.States, own.Append)
			for _, name := range own.Strings() {
				columns = append(columns, h.column([]byte(name)))
			}
			continue
		}
		var kept []string
		for _, values := range t.def.combinations(f.Parts, known) {
			for j, value := range values {
				name = h.appendValue(name, j, []byte(value))
			}
			if column := h.column(name); keep(column) {
				kept = append(kept, values...)
				columns = append(columns, column)
			}
		}
		b.Values = CategoriesOf(kept)
	}
	return new(Transform).set(u, Layout{}), columns
}

// combinations returns the values that some parts may have together.
func (def *Definition) combinations(parts []Part, known map[string][]string) (all [][]string) {
	if len(parts) == 0 {
		return [][]string{nil}
	}
	rest := def.combinations(parts[1:], known)
	for _, value := range append(def.possibleValues(parts[0], known), MissingCategory) {
		for _, others := range rest[:min(len(rest), maxCombinations-len(all))] {
			all = append(all, append([]string{value}, others...))
		}
	}
	return all
}

func (def *Definition) possibleValues(p Part, known map[string][]string) (values []string) {
	bounds := clockRanges[p.Time]
	if p.Bins != nil {
		bounds[1] = def.States[*p.Bins].bins() - 1
	} else if p.Time == "" {
		return slices.Clip(known[p.Column])
	}
	for n := bounds[0]; n <= bounds[1]; n++ {
		values = append(values, strconv.Itoa(n))
	}
	return values
}
