package feature

import (
	"bytes"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// ForEvaluation tells the Applier that its rows measure a trained model. Labels are read as in ForTraining, and rows
// of weight 0 keep their features, since some metrics count rows.
func (a *Applier) ForEvaluation() { a.training, a.keepsWeightless = true, true }

// TakeTermCounts returns how many terms were looked up in the vocabulary since the last call, and how many of them it
// lacks.
func (a *Applier) TakeTermCounts() (terms, dropped int64) {
	if e := a.encoder; e != nil {
		terms = e.Terms
		dropped = e.Dropped
		e.Terms = 0
		e.Dropped = 0
	}
	return terms, dropped
}

// Names returns the names of the columns of Want. The caller must not change them.
func (a *Applier) Names() []string { return a.binding.Names }

// Targets returns the columns of the label, the sample weight and the exposure. Each is empty if there is none.
func (t *Transform) Targets() (label, weight, exposure string) {
	return t.def.Config.LabelColumn(), t.def.Config.Weight, t.def.Config.Exposure
}

// ValueState says what a model knows of a value.
type ValueState byte

// The states of values.
const (
	KnownValue   ValueState = iota // a number, or a category with a column of its own
	UnknownValue                   // another category
	MissingValue
	IgnoredValue // in a row that is bad or hidden
)

// InputValues are the parsed values of one input of a model, in some rows.
type InputValues struct {
	Name, Type string // as in Input
	Vector     string // see Transform.WholeVector
	States     []ValueState
	// Numbers has the values of a numeric input, the hours since Monday 0:00 of datetimes, the bytes of texts, or the
	// lengths of lists.
	Numbers []float64
	Seconds []int64 // of datetimes, since 1970 on their own clock
	// Dictionary says that the model lists the categories. If it does not, all are unknown.
	Dictionary bool

	column, feature int          // in the Applier; feature is -1 without a dictionary
	ofModule        *InputColumn // of the ids or lists of a user's model; else nil
	text            []byte
	ends            []int
}

// Category returns the value of a row, in the spelling of the model.
func (v *InputValues) Category(row int) []byte { return v.text[v.ends[row]:v.ends[row+1]] }

// HasMissing reports whether a row lacks its value.
func (v *InputValues) HasMissing() bool {
	return bytes.IndexByte(buffer.View[byte](v.States), byte(MissingValue)) >= 0
}

// Reset removes the rows, and keeps their memory.
func (v *InputValues) Reset() {
	v.States = v.States[:0]
	v.Numbers = v.Numbers[:0]
	v.Seconds = v.Seconds[:0]
	v.text = v.text[:0]
	v.ends = append(v.ends[:0], 0)
}

// NewInputValues returns values without rows for each input that features are made of.
func (a *Applier) NewInputValues() (all []InputValues) {
	columns, features := table.NewIndex(a.binding.Names), a.t.def.DictionaryFeatures()
	for _, in := range a.t.Inputs() {
		column, isRead := columns[in.Name] // rows may lack an optional input of a user's model
		if !in.MakesFeatures() || !isRead {
			continue
		}
		v := InputValues{Name: in.Name, Type: in.Type, Vector: a.t.WholeVector(in.Name),
			column: column, feature: -1, ends: []int{0}}
		if a.words != nil && (in.Type == "category" || in.Type == "list") {
			v.ofModule = a.words.columnNamed(in.Name)
			v.Dictionary = in.Type == "category"
		}
		if i, ok := features[in.Name]; ok && in.Type == "category" {
			v.feature, v.Dictionary = i, true
		}
		all = append(all, v)
	}
	return all
}

// DictionaryFeatures returns the positions of the categorical features that list their values, by column.
func (def *Definition) DictionaryFeatures() map[string]int {
	all := map[string]int{}
	for i := range def.Config.Features {
		if f := &def.Config.Features[i]; f.IsPlain() && f.Parts[0].Bins == nil && def.Config.HashBits == 0 {
			all[f.Parts[0].Column] = i
		}
	}
	return all
}

// Skip spares the lookups of an input with a dictionary. From then on Apply leaves its feature out of the rows, and
// Observe gives it no values.
func (a *Applier) Skip(v *InputValues) {
	if a.skipped == nil {
		a.skipped = map[int]bool{}
	}
	a.skipped[v.feature] = true
}

// Observe appends the rows of the last batch of Apply to the result of NewInputValues.
func (a *Applier) Observe(all []InputValues) {
	for i := range all {
		v := &all[i]
		if a.skipped[v.feature] {
			continue
		}
		before := len(v.States)
		switch v.Type {
		case "number":
			a.observeNumbers(v)
		case "time":
			t := a.in.Times(v.column)
			v.appendStates(t.States)
			for _, at := range t.Values {
				v.Numbers = append(v.Numbers, float64(24*at.Part(cell.Weekday)+at.Part(cell.Hour)))
				v.Seconds = append(v.Seconds, at.Seconds())
			}
		case "text":
			a.observeTexts(v)
		case "list":
			a.words.observeLists(v, &a.in)
		default:
			a.observeCategories(v)
		}
		if a.in.AllGood() {
			continue
		}
		for row, bad := range a.in.Bad {
			if bad {
				v.States[before+row] = IgnoredValue
			}
		}
	}
}

func (a *Applier) observeNumbers(v *InputValues) {
	if dense := a.in.numbers[v.column].dense.Values; dense != nil {
		v.States = append(v.States, make([]ValueState, len(dense))...) // which are KnownValue
		v.Numbers = append(v.Numbers, dense...)
		for i := len(v.Numbers) - len(dense); i < len(v.Numbers); i++ {
			v.Numbers[i] += 0 // -0 is written as 0
		}
		return
	}
	n := a.in.Numbers(v.column)
	v.appendStates(n.States)
	v.Numbers = append(v.Numbers, n.Values...)
}

func (v *InputValues) appendStates(states []CellState) {
	for _, s := range states {
		v.States = append(v.States, MissingValue*ValueState(bit(s != CellPresent)))
	}
}

func (a *Applier) observeTexts(v *InputValues) {
	c := a.in.Column(v.column)
	for row := range a.in.Bad {
		state, size := MissingValue, 0
		if !c.IsMissing(row) {
			size = len(a.in.Cell(v.column, row))
		}
		if size > 0 {
			state = KnownValue
		}
		v.States, v.Numbers = append(v.States, state), append(v.Numbers, float64(size))
	}
}

func (a *Applier) observeCategories(v *InputValues) {
	if v.ofModule != nil {
		a.words.observeIDs(v, &a.in)
		return
	}
	c := a.in.Column(v.column)
	var columns []uint32
	var b *State
	if v.Dictionary {
		b = &a.t.def.States[v.feature]
		columns, _ = a.slots.slot(a.slots.first[v.feature])
	}
	for row, bad := range a.in.Bad {
		state := UnknownValue
		switch {
		case bad || c.IsMissing(row):
			state = MissingValue
		case a.hashes != nil && a.binding.Options.Spelling == cell.BooleanDigits:
			v.text = append(v.text, cell.BooleanDigit(cell.Normalize(a.in.category(v.column, row)))...)
		case b == nil:
			v.text = append(v.text, cell.Normalize(a.in.category(v.column, row))...)
		case int64(columns[row]-b.base) < int64(b.Values.len()):
			state = KnownValue
			v.text = append(v.text, b.Values.list().Key(int(columns[row]-b.base))...)
		default:
			v.text = append(v.text, a.in.category(v.column, row)...)
		}
		v.States, v.ends = append(v.States, state), append(v.ends, len(v.text))
	}
}

// Frequencies are the most frequent values of a categorical column, in all rows of a fitting.Fit.
type Frequencies struct {
	Name          string
	Rows, Missing int64
	Values        []string // the most frequent first, and equally frequent ones in ascending order
	Counts        []int64
}
