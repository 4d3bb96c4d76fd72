package feature

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// Input is a column that the model reads for prediction.
type Input struct {
	Name string `json:"name"`
	// Type is "number", "category", "time", "text" or "list". The cell of a list is a text that cell.List parses.
	Type string `json:"type"`
	// Written is the notation of formatted numbers, or the order of day and month, if the column needs one.
	Written cell.Reading `json:"written,omitempty"`
	// Optional says that rows need not have the column: it is only checked.
	Optional bool `json:"optional,omitempty"`
	// Rare says that all rows of JSON may lack the field: most of the training data did.
	Rare bool `json:"-"`
	// HasDefault says that a user's model predicts without the column too, with the default of its argument.
	HasDefault bool `json:"-"`
	// Exposure says that the column has the exposure and nothing else.
	Exposure bool `json:"-"`
	// Known lists the first KnownExamples of the sorted categories that have a column of their own.
	Known []string `json:"-"`
}

// MakesFeatures reports whether the input is neither the exposure nor only checked.
func (in *Input) MakesFeatures() bool { return !in.Optional && !in.Exposure }

// RatesHint tells a user whose rows lack the exposure how to do without one.
const RatesHint = "to predict rates, set it to 1"

// KnownExamples is the most categories that an Input lists.
const KnownExamples = 20

// Inputs returns the columns that BindUnlabeled looks for, in the order of the features. The exposure
// follows, and then the optional ones. There are none where rows are sparse.
func (t *Transform) Inputs() (inputs []Input) {
	if t.def.Sparse {
		return nil
	}
	r, listed := &t.def.Config, map[string]bool{"": true}
	add := func(in Input) {
		if !listed[in.Name] {
			if r.Read[in.Name].HasFormat() {
				in.Written = r.Read[in.Name]
			}
			_, in.Rare = slices.BinarySearch(r.Rare, in.Name)
			inputs = append(inputs, in)
			listed[in.Name] = true
		}
	}
	if r.HasModule() {
		t.def.addModuleInputs(add)
		r = new(*r)
		r.skipLossInputs()
	}
	for i, f := range r.Features {
		if f.Trend || r.Read[f.Column].IsTime() {
			add(Input{Name: f.Column, Type: "time"})
		}
		add(Input{Name: f.Column, Type: "number"})
		for _, p := range f.Parts {
			in := Input{Name: p.Column, Type: "category"}
			if p.Time != "" {
				in.Type = "time"
			} else if len(f.Parts) == 1 {
				in.Known = t.def.States[i].Values.first(KnownExamples)
			}
			add(in)
		}
	}
	for _, name := range r.Text {
		add(Input{Name: name, Type: "text"})
	}
	add(Input{Name: r.User, Type: "category"})
	add(Input{Name: r.Item, Type: "category"})
	add(Input{Name: r.Offset, Type: "number"})
	add(Input{Name: r.Exposure, Type: "number", Exposure: true})
	for _, rule := range r.Ranges {
		if c := rule.Column; c != r.Weight && c != r.LabelColumn() {
			add(Input{Name: c, Type: "number", Optional: true})
		}
	}
	return inputs
}

// FeatureOf returns the name of the feature that has given a column to a row of the last batch. It is empty for
// terms and sparse rows. Hashed columns have no other name.
func (a *Applier) FeatureOf(row int, column uint32) string {
	if r := &a.t.def.Config; r.Offset != "" && int64(column) == a.t.layout.columns-1 {
		return r.offsetName()
	}
	for s := range a.slots.slots {
		if columns, _ := a.slots.slot(s); row < len(columns) && columns[row] == column {
			next, _ := slices.BinarySearch(a.slots.first, s+1)
			return a.t.def.Config.Features[next-1].Name()
		}
	}
	return ""
}

// Clipped returns the limits of the numeric columns whose values are clipped.
func (t *Transform) Clipped() map[string][]float64 {
	all := map[string][]float64{}
	for i, f := range t.def.Config.Features {
		if limits := t.def.States[i].Limits; limits != nil && !f.Trend {
			a, b := limits[0]/f.Scale, limits[1]/f.Scale
			all[f.Column] = []float64{min(a, b), max(a, b)}
		}
	}
	return all
}

// HasOpenValues reports whether a feature is made of categories, datetimes or terms, of which later rows may have new
// ones.
func (t *Transform) HasOpenValues() bool {
	return slices.ContainsFunc(t.Inputs(), func(in Input) bool { return in.Type != "number" })
}

// FeatureInputs returns the names of the Inputs that make features. t may be nil.
func (t *Transform) FeatureInputs() (names []string) {
	if t == nil {
		return nil
	}
	for _, in := range t.Inputs() {
		if in.MakesFeatures() {
			names = append(names, in.Name)
		}
	}
	return names
}

// RefusesMissing reports whether a missing value in one of the Inputs makes a bad row.
func (t *Transform) RefusesMissing(column string) bool {
	r := &t.def.Config
	refuses := func(f Feature) bool { return f.Refuse && f.Column == column }
	if i := r.InputOf(column); i >= 0 && r.Inputs[i].Type == usermodel.Integer && !r.Inputs[i].List {
		return true
	}
	return column == r.Offset || column == r.Exposure || slices.ContainsFunc(r.Features, refuses)
}

// NeededColumns returns the columns that t reads, including the label, in no particular order. t may be nil.
func (t *Transform) NeededColumns() []string {
	if t == nil || t.def.Sparse {
		return nil
	}
	return WithVectors(t.def.Config.Needs())
}

// WithVectors adds the vectors whose elements are among some names, one by one or as the pattern vector.*.
func WithVectors(names []string) []string {
	last := ""
	for _, name := range names {
		vector, isPattern := strings.CutSuffix(name, ".*")
		if !isPattern {
			vector = table.VectorOf(name)
		}
		if vector != "" && vector != last {
			names = append(names, vector)
			last = vector
		}
	}
	return names
}

// Reused warns of the column of exposure, weight or offset if data.features names it too. That is allowed,
// but is mostly a line that was forgotten when the column got its role.
func (t *Transform) Reused() (all []param.Warning) {
	features := (&Config{Features: t.def.Config.Features}).Needs()
	for _, role := range [][2]string{{"exposure", t.def.Config.Exposure}, {"weight", t.def.Config.Weight}, {"offset", t.def.Config.Offset}} {
		if key, column := role[0], role[1]; column != "" && slices.Contains(features, column) {
			all = append(all, param.Warning{Code: key + "_is_feature",
				Message: fmt.Sprintf("column %s is data.%s and also a feature: unless that is intended, remove it from data.features", column, key)})
		}
	}
	return all
}
