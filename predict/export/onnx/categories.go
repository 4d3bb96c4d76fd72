package onnx

import (
	"maps"
	"math"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
)

// category returns the position of a row's category in the feature's table of weights. The table has the known
// categories, then the partly unseen combinations of feature.Averages, and then one position for all others.
func (g *featureGraph) category(f feature.Fitted) (position string, err error) {
	combinations := slices.Collect(slices.Chunk(f.Categories(), len(f.Parts)))
	known := combinations
	for _, pattern := range f.Averages().Patterns() {
		combinations = append(combinations, strings.SplitN(pattern, feature.PartSeparator, len(f.Parts)))
	}
	// Combinations are renumbered after each part, by the parts so far, which keeps the lookup keys small.
	prefixes := make([]int64, len(combinations))
	for part := range f.Parts {
		values := numbering[string]{}
		for _, c := range known {
			values.id(c[part])
		}
		id, err := g.partID(f, part, values)
		if err != nil || len(f.Parts) == 1 || len(known) == 0 {
			return id, err
		}
		radix, keys := len(values)+1, numbering[int64]{}
		for i, c := range combinations { // feature.AnyValue gets the id of unseen values
			prefixes[i] = keys.id(prefixes[i]*int64(radix) + values.id(c[part]))
		}
		if part > 0 {
			id = g.op("Add", g.op("Mul", position, radix), id)
		}
		sorted, ids := keys.sorted()
		position = g.lookUp(id, intsAttribute("keys_int64s", sorted), ids, len(keys))
	}
	return position, nil
}

// numbering has the ids of some keys.
type numbering[K string | int64 | float64] map[K]int64

// id returns that of a key. A new key gets the next one, from 0.
func (n numbering[K]) id(key K) int64 {
	if _, ok := n[key]; !ok {
		n[key] = int64(len(n))
	}
	return n[key]
}

func (n numbering[K]) sorted() (keys []K, ids []int64) {
	keys = slices.Sorted(maps.Keys(n))
	ids = buffer.Map(keys, func(key K) int64 { return n[key] })
	return keys, ids
}

// partID returns the id of a row's value of one part of a feature, or len(values) if it is unseen.
func (g *featureGraph) partID(f feature.Fitted, part int, values numbering[string]) (string, error) {
	switch p := f.Parts[part]; {
	case p.Bins != nil:
		of := g.all[*p.Bins]
		return g.idByNumber(g.op("Where", g.isMissing(of), math.NaN(), g.cast(g.bin(of), doubleType)), "", values)
	case p.Time != "":
		return g.idByNumber(g.timePart(p.Column, cell.TimeParts[p.Time]), "", values)
	case g.types[p.Column] == numberInput:
		return g.idByNumber(g.number(p.Column), p.Column, values)
	}
	return g.idByText(f, part, values), nil
}

// idByText looks a string input up. ONNX cannot normalize it, so the dictionary has all usual spellings.
func (g *featureGraph) idByText(f feature.Fitted, part int, values numbering[string]) string {
	column, texts := f.Parts[part].Column, numbering[string]{"": int64(len(values))}
	for text, category := range f.UsualTexts(part, slices.Collect(maps.Keys(values)), &g.rules) {
		if id, ok := values[category]; ok {
			texts[text] = id
		}
	}
	if id, ok := values[feature.MissingCategory]; ok && !g.hasEmptyCategory(column) {
		texts[""] = id
	}
	keys, ids := texts.sorted()
	return g.lookUp(column, stringsAttribute("keys_strings", keys), ids, len(values))
}

// hasEmptyCategory reports whether some feature tells the empty string of a column from a missing value.
func (g *featureGraph) hasEmptyCategory(column string) bool {
	for _, f := range g.all {
		for i, value := range f.Categories() {
			if value == "" && f.Parts[i%len(f.Parts)].Column == column {
				return true
			}
		}
	}
	return false
}

// idByNumber returns the id of the category whose numeric value is x. The categories are parsed in the number format of
// column, or in the default format if column is "".
func (g *featureGraph) idByNumber(x, column string, values numbering[string]) (string, error) {
	missing := math.Inf(-1)
	numbers, names := numbering[float64]{missing: int64(len(values))}, map[float64]string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		number, ok := g.rules.Read[column].Number(cell.BooleanDigit(cell.Normalize([]byte(name))))
		if !ok { // it spells a missing value, or training would have rejected the row
			number = missing
		}
		if other, twice := names[number]; twice {
			return "", param.Errorf(param.Invalid, "onnx reads the column %s as a number, and so cannot tell its categories %q and %q apart: train with one spelling, or with a copy of the column for the categories", column, other, name)
		}
		numbers[number], names[number] = values[name], name
	}
	keys, ids := numbers.sorted()
	at := g.search(x, keys[1:])
	found := g.op("Or", g.op("IsNaN", x), g.op("Equal", x, g.op("Gather", vector(keys), at)))
	return g.op("Where", found, g.op("Gather", vector(ids), at), len(values)), nil
}
