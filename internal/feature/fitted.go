package feature

import (
	"iter"
	"slices"

	"golang.org/x/text/unicode/norm"

	"parley/internal/parse/cell"
)

// Fitted describes a feature of a Transform, for code that computes it in another language. Its fields are
// those of transform.json, and must not be changed.
type Fitted struct {
	*Feature
	*State
}

// Fitted returns the features of t, without those of text.
func (t *Transform) Fitted() []Fitted {
	all := make([]Fitted, len(t.def.States))
	for i := range all {
		all[i] = Fitted{&t.def.Config.Features[i], &t.def.States[i]}
	}
	return all
}

// IsNumeric reports whether the feature is a number, and not bins or categories.
func (f Fitted) IsNumeric() bool { return f.Kind == NumericKind }

// IsBinned reports whether the feature is the bins of a number.
func (f Fitted) IsBinned() bool { return f.Kind == BinnedKind }

// Span returns the first of the model's columns that the feature has, and their number. The missing
// indicator and the column of other categories come last.
func (f Fitted) Span() (first, columns int) { return int(f.base), int(f.width(f.Feature)) }

// Categories returns a copy of the sorted categories that have a column. A combination of a cross takes one entry for
// each part.
func (f Fitted) Categories() []string { return f.Values.Strings() }

// NumericOf returns the numeric feature of a column that Numbers lists.
func NumericOf(all []Fitted, column string) Fitted {
	return all[slices.IndexFunc(all, func(f Fitted) bool { return f.IsNumeric() && !f.Trend && f.Column == column })]
}

// Logarithms applies those of the feature to a scaled number. The result is NaN or -Inf outside their domain.
func (f *Feature) Logarithms(x float64) float64 {
	for _, step := range f.Logs {
		x = logarithm(step, x)
	}
	return x
}

// Spellings returns the usual ways to write a category, for code that can only look texts up. Category says whether
// they mean the same to a feature.
func Spellings(name string) []string {
	canonical := string(cell.BooleanDigit(cell.AppendCanonical(nil, []byte(name))))
	switch canonical {
	case "":
		return []string{name, norm.NFD.String(name)}
	case "0":
		return []string{name, "0", "0.0", "false", "False", "FALSE"}
	case "1":
		return []string{name, "1", "1.0", "true", "True", "TRUE"}
	}
	return []string{name, canonical, canonical + ".0"}
}

// Category returns the category that a cell's text means in one part of an unhashed feature, in the spelling that
// Categories uses.
func (f Fitted) Category(part int, text string, rules *CellRules) string {
	x, isNumber := rules.Read[f.Parts[part].Column].Number([]byte(text))
	if slices.Contains(rules.Markers, text) || isNumber && slices.Contains(rules.Codes, x) && !cell.IsPadded([]byte(text)) {
		return MissingCategory
	}
	if !rules.Unnormalized {
		text = norm.NFC.String(text)
	}
	if !f.IsPlain() {
		text = string(rules.Spelling.Respell([]byte(text)))
	} else if at := f.index().find([]byte(text)); at >= 0 {
		return f.Values.at(at)
	}
	if aliases := f.index().aliases; aliases != nil && aliases[part][text] != "" {
		return aliases[part][text]
	}
	return string(f.index().inKnownCase(part, []byte(text)))
}

// UsualTexts yields the usual spellings of some values of one part of a feature, of their aliases and of the markers of
// missing values, each with its Category.
func (f Fitted) UsualTexts(part int, values []string, rules *CellRules) iter.Seq2[string, string] {
	names := slices.Concat(rules.Markers, values)
	for _, alias := range f.Aliases(part) {
		names = append(names, alias[0])
	}
	return func(yield func(text, category string) bool) {
		for _, name := range names {
			for _, text := range Spellings(name) {
				if !yield(text, f.Category(part, text, rules)) {
					return
				}
			}
		}
	}
}

// ByCanonical returns the positions in Categories of booleans and numbers, which match in any spelling. Its
// keys are true, false and numbers. Those with leading zeros match only as they are.
func (f Fitted) ByCanonical() map[string]uint32 {
	index, all := f.index(), map[string]uint32{}
	for _, key := range slices.Concat(f.Categories(), sortedKeys(index.respelled)) {
		if at := index.findCanonical([]byte(key)); at >= 0 {
			all[key] = uint32(at)
		}
	}
	return all
}

// Aliases returns pairs (alias, known) for one part of a feature: a spelling that the training data lacks, such as 1 or
// 2138, and the one that it has instead, such as true or 02138. Of a plain feature it returns only codes.
func (f Fitted) Aliases(part int) (pairs [][2]string) {
	if f.IsPlain() {
		for _, alias := range sortedKeys(codeAliases(f.Values, 0, 1)) {
			if at := f.index().findCanonical([]byte(alias)); at >= 0 {
				pairs = append(pairs, [2]string{alias, f.Values.at(at)})
			}
		}
	} else if aliases := f.index().aliases; aliases != nil {
		for _, alias := range sortedKeys(aliases[part]) {
			pairs = append(pairs, [2]string{alias, aliases[part][alias]})
		}
	}
	return pairs
}

// Averages returns what stands in for the feature's unseen combinations. It may be empty.
func (f Fitted) Averages() *Averages {
	if f.averages == nil {
		return new(Averages)
	}
	return f.averages()
}

// CellRules are the settings by which a Transform reads cells. Its fields must not be changed.
type CellRules struct {
	cell.Options
	HashBits int      // 0 without hashing
	Text     []string // the columns of documents
	Exposure string
	Offset   string
	// Markers and Codes are the texts and the numbers of data.missing. Spellings mark a missing value among
	// numbers and times, and ColumnCodes do so in single columns.
	Markers, Spellings []string
	Codes              []float64
	ColumnCodes        map[string][]float64
	Unreadable         []string // the columns in which any other text than a number or a time is missing
	Read               map[string]cell.Reading
	Zones              map[string][]string
	Units              []string // signs that a formatted number may have
}

// SparseSteps returns the factor of the values of sparse rows, and whether they are first weighted as counts of terms.
func (t *Transform) SparseSteps() (scale float32, weighted bool) {
	return float32(t.def.Config.Scale), t.def.Terms != nil
}

// HasLegacyNumbers reports whether t knows binary numbers by the text of table.AppendLegacyNumber.
func (t *Transform) HasLegacyNumbers() bool { return t.def.Config.ParseOptions().EarlyExponents }

// CellRules returns how t reads cells.
func (t *Transform) CellRules() CellRules {
	r := &t.def.Config
	options := r.ParseOptions()
	rules := CellRules{Options: *options, HashBits: r.HashBits, Text: r.Text, Exposure: r.Exposure, Offset: r.Offset, Markers: r.Missing,
		Codes: options.MissingNumbers(r.Missing), ColumnCodes: r.MissingCodes, Read: r.Read,
		Zones: r.Zones, Unreadable: r.Unreadable,
		Units: slices.Clone(cell.Symbols[cell.Percent:])}
	if !options.Untyped {
		rules.Spellings = cell.MissingSpellings[:]
	}
	return rules
}
