package feature

import (
	"cmp"
	"strings"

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

// aliasCodes lets an index find the codes among its names with their leading zeros lost or restored.
func (x categoryIndex) aliasCodes(names []string) {
	for alias, name := range codeAliases(names, 1) {
		if _, known := x.byCanonical[alias]; !known {
			x.byCanonical[alias] = uint32(x.names.Find([]byte(name)))
		}
	}
}

// codeAliases maps another spelling to each code of digits among every step-th name: 2138 to 02138, since spreadsheets
// and pandas drop the zeros, or 02138 to 2138, if the training data has lost them. Codes have one length, so there are
// no aliases if some have leading zeros and others are shorter: their zeros then mean something.
func codeAliases(names []string, step int) (aliases map[string]string) {
	const longestCode = 15    // digits that a float64 keeps
	const mostCodes = 1 << 17 // millions of ids would make every trainer wait for their aliases
	if len(names) > mostCodes*step {
		return nil
	}
	isCode := func(name string) bool {
		_, digits := cell.Digits([]byte(name), 0, len(name))
		return digits && name != "" && len(name) <= longestCode
	}
	shortest, longest, padded := longestCode, 0, false
	for i := 0; i < len(names); i += step {
		if name := names[i]; isCode(name) {
			shortest, longest = min(shortest, len(name)), max(longest, len(name))
			padded = padded || cell.IsPadded([]byte(name))
		}
	}
	if padded == (shortest < longest) || longest == 0 {
		return nil
	}
	for i := 0; i < len(names); i += step {
		switch name := names[i]; {
		case !isCode(name):
		case padded && name[0] == '0':
			aliases = with(aliases, cmp.Or(strings.TrimLeft(name, "0"), "0"), name)
		case len(name) < longest:
			aliases = with(aliases, strings.Repeat("0", longest-len(name))+name, name)
		}
	}
	return aliases
}

// aliasPartsOfCross sets the aliases of the booleans and the codes in each part of a crossed feature.
func (b *fittedFeature) aliasPartsOfCross(f *featureSpec, rules compat.DataRules) {
	parts := len(f.Parts)
	b.aliases = make([]map[string]string, parts)
	for j := range min(parts, len(b.Values)) {
		if p := f.Parts[j]; rules.Has(compat.PaddedCodes) && p.Time == "" && p.Bins == nil {
			b.aliases[j] = codeAliases(b.Values[j:], parts)
		}
	}
	for i, value := range b.Values {
		if alias, ok := booleanAliases[value]; ok {
			b.aliases[i%parts] = with(b.aliases[i%parts], alias, value)
		}
	}
	for i, value := range b.Values {
		delete(b.aliases[i%parts], value)
	}
}

// appendCanonical is cell.AppendCanonical, but keeps a code with leading zeros, which byCanonical may have as an alias.
func appendCanonical(dst, name []byte) []byte {
	if cell.IsPadded(name) {
		return append(dst, name...)
	}
	return cell.AppendCanonical(dst, name)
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
		if spec.Binary && f.plan.spec.Decomposition != nil { // it has read booleans in the fit already
			continue
		}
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
