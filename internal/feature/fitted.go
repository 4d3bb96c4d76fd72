package feature

import (
	"slices"

	"parley/internal/cell"
	"parley/internal/compat"
)

// Fitted describes a feature of a Transform, for code that computes it in another language. Its fields are
// those of transform.json, and must not be changed.
type Fitted struct {
	*featureSpec
	*fittedFeature
}

// Fitted returns the features of t, without those of text.
func (t *Transform) Fitted() []Fitted {
	all := make([]Fitted, len(t.fitted))
	for i := range all {
		all[i] = Fitted{&t.config.Features[i], &t.fitted[i]}
	}
	return all
}

// Name is the feature's name in messages.
func (f Fitted) Name() string { return f.name() }

// IsNumeric reports whether the feature is a number, and not bins or categories.
func (f Fitted) IsNumeric() bool { return f.Kind == numeric }

// IsBinned reports whether the feature is the bins of a number.
func (f Fitted) IsBinned() bool { return f.Kind == binned }

// Span returns the first of the model's columns that the feature has, and their number. The missing
// indicator and the column of other categories come last.
func (f Fitted) Span() (first, columns int) { return int(f.base), int(f.width(f.featureSpec)) }

// ByCanonical returns the positions in Values of booleans and numbers, which match in any spelling. Its
// keys are true, false and numbers.
func (f Fitted) ByCanonical() map[string]uint32 { return f.byCanonical }

// Aliases returns the booleans that a part of a cross knows only in their other spelling, each with that spelling.
func (f Fitted) Aliases(part int) (pairs [][2]string) {
	for _, name := range sortedKeys(booleanAliases) {
		if f.aliases != nil && f.aliases[part][name] {
			pairs = append(pairs, [2]string{name, booleanAliases[name]})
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

// MissingCategory is the category of a missing value.
const MissingCategory = missing

// CellRules are the settings by which a Transform reads cells. Its fields must not be changed.
type CellRules struct {
	Version  compat.DataRules // of the rules
	HashBits int              // 0 without hashing
	Text     []string         // the columns of documents
	Exposure string
	Offset   string
	// Markers and Codes are the texts and the numbers of data.missing. Spellings mark a missing value among
	// numbers and times.
	Markers, Spellings []string
	Codes              []float64
	Read               map[string]cell.Reading
	Zones              map[string][]string
	Units              []string // signs that a formatted number may have
}

// HasLegacyNumbers reports whether t knows binary numbers by the text of table.AppendLegacyNumber.
func (t *Transform) HasLegacyNumbers() bool { return !t.config.Rules.Has(compat.PlainLongNumbers) }

// CellRules returns how t reads cells.
func (t *Transform) CellRules() CellRules {
	r := &t.config
	rules := CellRules{Version: r.Rules, HashBits: r.HashBits, Text: r.Text, Exposure: r.Exposure, Offset: r.Offset, Markers: r.Missing,
		Codes: cell.MissingNumbers(r.Missing, r.Rules), Read: r.Read, Zones: r.Zones, Units: slices.Clone(cell.Symbols[cell.Percent:])}
	if r.Rules.Has(compat.TypeInference) {
		rules.Spellings = cell.MissingSpellings[:]
	}
	return rules
}
