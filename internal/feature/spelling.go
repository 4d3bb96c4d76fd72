package feature

import (
	"cmp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
)

// category returns a cell as a category, which is valid until the next call. It is normalized,
// so that ü equals u followed by a combining mark.
func (in *Parser) category(column, row int) []byte {
	text := in.Cell(column, row)
	if in.Binding.Options.Unnormalized || cell.IsASCII(text) || norm.NFC.QuickSpan(text) == len(text) {
		return text
	}
	in.normal = norm.NFC.Append(in.normal[:0], text...)
	return in.normal
}

// verbatim returns a column if its cells need no normalization as categories, else nil.
func (in *Parser) verbatim(column int) *table.Column {
	const shortCell = 64
	c := in.Column(column)
	switch {
	case c.Kind != table.Text:
		return nil
	case in.Binding.Options.Unnormalized || len(c.Text) <= shortCell*in.Batch.Rows && cell.IsASCII(c.Text):
		return c
	}
	for row, bad := range in.Bad { // the text is shared with other columns
		if !bad && !c.IsMissing(row) && !cell.IsASCII(c.Cell(row)) {
			return nil
		}
	}
	return c
}

// BooleanAliases has the other spelling of each boolean.
var BooleanAliases = map[string]string{"true": "1", "1": "true", "false": "0", "0": "false"}

// aliasBooleans lets an index find booleans in the spelling that the training data lacks.
func (x categoryIndex) aliasBooleans() {
	for name, alias := range BooleanAliases {
		if at := x.findCanonical([]byte(alias)); at >= 0 && x.findCanonical([]byte(name)) < 0 {
			x.respelled[name] = at
		}
	}
}

// aliasCodes lets an index find the codes among its names with their leading zeros lost or restored.
func (x *categoryIndex) aliasCodes(values *CategoryList) {
	for alias, name := range codeAliases(values, 0, 1) {
		if x.findCanonical([]byte(alias)) < 0 {
			x.respelled = with(x.respelled, alias, x.names.Find([]byte(name)))
		}
	}
}

// codeAliases maps another spelling to each code of digits in one part of a feature: 2138 to 02138, since spreadsheets
// and pandas drop the zeros, or 02138 to 2138, if the training data has lost them. Codes have one length, so there are
// no aliases if some have leading zeros and others are shorter: their zeros then mean something.
func codeAliases(values *CategoryList, part, parts int) (aliases map[string]string) {
	const longestCode = 15    // digits that a float64 keeps
	const mostCodes = 1 << 17 // millions of ids would make every trainer wait for their aliases
	if values.len()-part > mostCodes*parts {
		return nil
	}
	names := values.list()
	isCode := func(name []byte) bool {
		_, digits := cell.Digits(name, 0, len(name))
		return digits && len(name) > 0 && len(name) <= longestCode
	}
	shortest := longestCode
	longest := 0
	padded := false
	for i := part; i < names.Len(); i += parts {
		if name := names.Key(i); isCode(name) {
			shortest, longest = min(shortest, len(name)), max(longest, len(name))
			padded = padded || cell.IsPadded(name)
		}
	}
	if padded == (shortest < longest) || longest == 0 {
		return nil
	}
	for i := part; i < names.Len(); i += parts {
		if !isCode(names.Key(i)) {
			continue
		}
		switch name := string(names.Key(i)); {
		case padded && name[0] == '0':
			aliases = with(aliases, cmp.Or(strings.TrimLeft(name, "0"), "0"), name)
		case len(name) < longest:
			aliases = with(aliases, strings.Repeat("0", longest-len(name))+name, name)
		}
	}
	return aliases
}

// aliasesOfCross returns the aliases of the booleans and the codes in each part of a crossed feature.
func aliasesOfCross(values *CategoryList, f *Feature, options *cell.Options) []map[string]string {
	parts := len(f.Parts)
	aliases := make([]map[string]string, parts)
	for j := range min(parts, values.len()) {
		if p := f.Parts[j]; !options.ExactCodes && p.Time == "" && p.Bins == nil {
			aliases[j] = codeAliases(values, j, parts)
		}
	}
	names := values.list()
	for i := range names.Len() {
		if alias, ok := BooleanAliases[string(names.Key(i))]; ok {
			aliases[i%parts] = with(aliases[i%parts], alias, string(names.Key(i)))
		}
	}
	for i := range names.Len() {
		delete(aliases[i%parts], string(names.Key(i)))
	}
	return aliases
}

// AppendCanonical is cell.AppendCanonical, but keeps a code with leading zeros, which an index may have as an alias.
func AppendCanonical(dst, name []byte) []byte {
	if cell.IsPadded(name) {
		return append(dst, name...)
	}
	return cell.AppendCanonical(dst, name)
}

// readBooleans reads false and true as 0 and 1, in a column whose numbers are parsed.
func (n *NumericCells) readBooleans(in *Parser, column int) {
	for row, state := range n.States {
		if state != CellWrong {
			continue
		}
		if x, ok := decimal.Float64(cell.BooleanDigit(cell.Normalize(in.Cell(column, row)))); ok {
			n.Values[row], n.States[row] = x, CellPresent
		}
	}
}

// respellingsOf returns categoryIndex.respelled, without aliases. Names that are canonical already need no entry, so
// millions of numeric ids need none. A spelling that several names share gets -1, since the data then distinguishes 3
// from 3.0.
func respellingsOf(names *dictionary.Frozen) (found map[string]int) {
	var memory [canonicalBytes]byte
	for i := range names.Len() {
		key := cell.AppendCanonical(memory[:0], names.Key(i))
		if key != nil && found == nil {
			found = map[string]int{}
		}
		if key == nil || string(key) == string(names.Key(i)) {
			continue
		}
		if _, twice := found[string(key)]; twice || names.Find(key) >= 0 && isCanonical(key) {
			found[string(key)] = -1
		} else {
			found[string(key)] = i
		}
	}
	return found
}

// canonicalBytes is enough for nearly all canonical spellings.
const canonicalBytes = 32

// isCanonical reports whether a name is a boolean or a number in its canonical spelling.
func isCanonical(name []byte) bool {
	var memory [canonicalBytes]byte
	return len(name) > 0 && string(cell.AppendCanonical(memory[:0], name)) == string(name)
}

// findCanonical returns the position of the category that a result of AppendCanonical means, or -1.
func (x categoryIndex) findCanonical(key []byte) int {
	if x.respelled == nil {
		return -1
	}
	if at, ok := x.respelled[string(key)]; ok {
		return at
	}
	if at := x.names.Find(key); at >= 0 && isCanonical(key) {
		return at
	}
	return -1
}

// find returns the position of a category in any of its spellings, or -1.
func (x categoryIndex) find(name []byte) int {
	if at := x.names.Find(name); at >= 0 {
		return at
	}
	if at := x.findCanonical(AppendCanonical(nil, name)); at >= 0 {
		return at
	}
	return x.findInAnyCase(name)
}
