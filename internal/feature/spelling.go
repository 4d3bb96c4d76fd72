package feature

import (
	"golang.org/x/text/unicode/norm"

	"parley/internal/job/compat"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// category returns a cell as a category, which is valid until the next call. With compat.UnicodeNFC it is normalized,
// so that ü equals u followed by a combining mark.
func (in *batchParser) category(column, row int) []byte {
	text := in.cell(column, row)
	if !in.binding.Rules.Has(compat.UnicodeNFC) || cell.IsASCII(text) || norm.NFC.QuickSpan(text) == len(text) {
		return text
	}
	in.normal = norm.NFC.Append(in.normal[:0], text...)
	return in.normal
}

// verbatim returns a column if its cells need no normalization as categories, else nil.
func (in *batchParser) verbatim(column int) *table.Column {
	const shortCell = 64
	c := in.column(column)
	switch {
	case c.Kind != table.Text:
		return nil
	case !in.binding.Rules.Has(compat.UnicodeNFC) || len(c.Text) <= shortCell*in.b.Rows && cell.IsASCII(c.Text):
		return c
	}
	for row, bad := range in.bad { // the text is shared with other columns
		if !bad && !c.IsMissing(row) && !cell.IsASCII(c.Cell(row)) {
			return nil
		}
	}
	return c
}

// booleanAliases has the other spelling of each boolean.
var booleanAliases = map[string]string{"true": "1", "1": "true", "false": "0", "0": "false"}

// aliasBooleans lets an index find booleans in the spelling that the training data lacks.
func (x categoryIndex) aliasBooleans() {
	for name, alias := range booleanAliases {
		_, known := x.byCanonical[name]
		if at, ok := x.byCanonical[alias]; ok && !known {
			x.byCanonical[name] = at
		}
	}
}

// aliasBooleansOfCross does the same for each part of a crossed feature.
func (b *fittedFeature) aliasBooleansOfCross(parts int) {
	b.aliases = make([]map[string]bool, parts)
	for i, value := range b.Values {
		j := i % parts
		if alias, ok := booleanAliases[value]; ok {
			b.aliases[j] = with(b.aliases[j], value, false)
			if _, known := b.aliases[j][alias]; !known {
				b.aliases[j][alias] = true
			}
		}
	}
}

// readBooleans reads false and true as 0 and 1, in a column whose numbers are parsed.
func (n *numericCells) readBooleans(in *batchParser, column int) {
	for row, state := range n.states {
		if state != wrong {
			continue
		}
		if x, ok := decimal.Float64(cell.BooleanDigit(cell.Normalize(in.cell(column, row)))); ok {
			n.values[row], n.states[row] = x, present
		}
	}
}

// markBinary sets Binary of the numeric features of t.
func (f *Fit) markBinary(t *Transform) {
	for i := range t.config.Features {
		spec := &t.config.Features[i]
		if at := f.plan.index.Of(spec.Column); at >= 0 && f.columns[at].least == 0 && f.columns[at].most == 1 {
			spec.Binary = t.config.Rules.Has(compat.BooleanDigits) && f.profiles[at].Fractions+f.profiles[at].Others == 0
		}
	}
}

// indexByCanonical maps the canonical spellings of booleans and numbers to their positions in names. It omits spellings
// that several names share, since the data then distinguishes 3 from 3.0.
func indexByCanonical(names []string) map[string]uint32 {
	found, shared := map[string]uint32{}, []string(nil)
	var text, key []byte
	for i, name := range names {
		text = append(text[:0], name...)
		if key = cell.AppendCanonical(key[:0], text); key != nil {
			if _, twice := found[string(key)]; twice {
				shared = append(shared, string(key))
			}
			found[string(key)] = uint32(i)
		}
	}
	for _, key := range shared {
		delete(found, key)
	}
	return found
}
