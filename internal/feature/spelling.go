package feature

import (
	"bytes"
	"encoding/binary"
	"maps"

	"golang.org/x/text/unicode/norm"

	"parley/internal/compat"
	"parley/internal/decimal"
	"parley/internal/table"
)

// category returns a cell as a category, which is valid until the next call. With compat.UnicodeNFC it is normalized,
// so that ü equals u followed by a combining mark.
func (in *batchParser) category(column, row int) []byte {
	cell := in.cell(column, row)
	if !in.binding.Rules.Has(compat.UnicodeNFC) || isASCII(cell) || norm.NFC.QuickSpan(cell) == len(cell) {
		return cell
	}
	in.normal = norm.NFC.Append(in.normal[:0], cell...)
	return in.normal
}

// verbatim returns a column if its cells need no normalization as categories, else nil. It gives up on columns whose
// text buffer is too long to scan cheaply.
func (in *batchParser) verbatim(column int) *table.Column {
	const shortCell = 64
	c := in.column(column)
	if c.Kind == table.Text && (!in.binding.Rules.Has(compat.UnicodeNFC) || len(c.Text) <= shortCell*in.b.Rows && isASCII(c.Text)) {
		return c
	}
	return nil
}

// isASCII reports whether all bytes are below 0x80.
func isASCII(cell []byte) bool {
	var all uint64
	for ; len(cell) >= 8; cell = cell[8:] {
		all |= binary.LittleEndian.Uint64(cell)
	}
	for _, c := range cell {
		all |= uint64(c)
	}
	return all&0x8080808080808080 == 0
}

var booleans = [][]byte{[]byte("true"), []byte("false")}

// booleanAliases has the other spelling of each boolean.
var booleanAliases = map[string]string{"true": "1", "1": "true", "false": "0", "0": "false"}

var digitOne, digitZero = []byte("1"), []byte("0")

// booleanDigit returns 1 for true, 0 for false, and other names as they are.
func booleanDigit(name []byte) []byte {
	switch string(name) {
	case "true":
		return digitOne
	case "false":
		return digitZero
	}
	return name
}

// aliasBooleans lets a feature with a dictionary find booleans in the spelling that the training data lacks.
func (b *fittedFeature) aliasBooleans(f *featureSpec) {
	for name, alias := range booleanAliases {
		_, known := b.byCanonical[name]
		if at, ok := b.byCanonical[alias]; ok && !known {
			b.byCanonical[name] = at
		}
	}
	if !f.isCross() {
		return
	}
	b.aliases = make([]map[string]bool, len(f.Parts))
	for i, value := range b.Values {
		j := i % len(f.Parts)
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
		if x, ok := decimal.Float64(booleanDigit(usualName(in.cell(column, row)))); ok {
			n.values[row], n.states[row] = x, present
		}
	}
}

// markBinary sets Binary of the numeric features of t.
func (f *Fit) markBinary(t *Transform) {
	for i := range t.recipe.Features {
		spec := &t.recipe.Features[i]
		if at := f.plan.index.Of(spec.Column); at >= 0 && f.columns[at].least == 0 && f.columns[at].most == 1 {
			spec.Binary = t.recipe.Rules.Has(compat.BooleanDigits) && f.profiles[at].Parts+f.profiles[at].Others == 0
		}
	}
}

// usualName normalizes a category: booleans become lower case, and integers lose a fraction of zeros.
func usualName(cell []byte) []byte {
	for _, word := range booleans {
		if len(cell) == len(word) && bytes.EqualFold(cell, word) {
			return word
		}
	}
	end := len(cell)
	for end > 1 && cell[end-1] == '0' && cell[end-2] == '0' {
		end--
	}
	if whole := wholeName(cell[:end]); len(whole) < end {
		return whole
	}
	return cell
}

// indexByCanonical maps the canonical spellings of booleans and numbers to their positions in names. It omits spellings
// that several names share, since the data then distinguishes 3 from 3.0.
func indexByCanonical(names []string) map[string]uint32 {
	found, shared := map[string]uint32{}, map[string]bool{}
	for i, name := range names {
		if key := canonicalSpelling(nil, []byte(name)); key != nil {
			_, twice := found[string(key)]
			shared[string(key)] = shared[string(key)] || twice
			found[string(key)] = uint32(i)
		}
	}
	maps.DeleteFunc(found, func(key string, _ uint32) bool { return shared[key] })
	return found
}

// canonicalSpelling appends the canonical spelling of a boolean or a number, or returns nil for other categories.
// Programs write true or True, and 3 or 3.0. A leading zero makes a number a code, so 03 differs from 3.
func canonicalSpelling(dst, name []byte) []byte {
	for _, word := range booleans {
		if len(name) == len(word) && bytes.EqualFold(name, word) {
			return append(dst, word...)
		}
	}
	if isPadded(name) {
		return nil
	}
	x, ok := decimal.Float64(name)
	if !ok {
		return nil
	}
	return appendNumber(dst, x+0) // -0 is 0
}
