package feature

import (
	"slices"

	"parley/internal/job/compat"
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
	// Optional says that rows need not have the column: it is the exposure, or is only checked.
	Optional bool `json:"optional,omitempty"`
	// Rare says that all rows of JSON may lack the field: most of the training data did.
	Rare bool `json:"-"`
	// Exposure says that the column has the exposure and nothing else.
	Exposure bool `json:"-"`
	// Known lists the first KnownExamples of the sorted categories that have a column of their own.
	Known []string `json:"-"`
}

// KnownExamples is the most categories that an Input lists.
const KnownExamples = 20

// Inputs returns the columns that BindUnlabeled looks for, in the order of the features. Optional ones
// follow, and the exposure is the last of them. There are none where rows are sparse.
func (t *Transform) Inputs() (inputs []Input) {
	if t.sparse {
		return nil
	}
	r, listed := &t.config, map[string]bool{"": true}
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
	if r.hasModule() {
		t.addModuleInputs(add)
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
				in.Known = t.fitted[i].Values.first(KnownExamples)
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
	for _, rule := range r.Ranges {
		if c := rule.Column; c != r.Exposure && c != r.Weight && c != r.labelColumn() {
			add(Input{Name: c, Type: "number", Optional: true})
		}
	}
	add(Input{Name: r.Exposure, Type: "number", Optional: true, Exposure: true})
	return inputs
}

// FeatureOf returns the name of the feature that has given a column to a row of the last batch. It is empty for
// terms and sparse rows. Hashed columns have no other name.
func (a *Applier) FeatureOf(row int, column uint32) string {
	if r := &a.t.config; r.Offset != "" && int64(column) == a.t.columns-1 {
		return r.offsetName()
	}
	for s := range a.slots.slots {
		if columns, _ := a.slots.slot(s); row < len(columns) && columns[row] == column {
			next, _ := slices.BinarySearch(a.slots.first, s+1)
			return a.t.config.Features[next-1].name()
		}
	}
	return ""
}

// rare returns those of the columns that are JSON fields and missing in most rows.
func (f *Fit) rare(columns []string) (names []string) {
	if !f.plan.spec.JSON || !f.plan.config.Rules.Has(compat.AllJSONFields) {
		return nil
	}
	wanted := table.NewIndex(columns)
	for i, name := range f.plan.names {
		if 2*f.columns[i].missing > f.rows && wanted.Has(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Clipped returns the limits of the numeric columns whose values are clipped.
func (t *Transform) Clipped() map[string][]float64 {
	all := map[string][]float64{}
	for i, f := range t.config.Features {
		if limits := t.fitted[i].Limits; limits != nil && !f.Trend {
			a, b := limits[0]/f.Scale, limits[1]/f.Scale
			all[f.Column] = []float64{min(a, b), max(a, b)}
		}
	}
	return all
}

// HasOpenValues reports whether a feature is made of categories, datetimes or terms, of which later rows may have new ones.
func (t *Transform) HasOpenValues() bool {
	return slices.ContainsFunc(t.Inputs(), func(in Input) bool { return in.Type != "number" })
}

// FeatureInputs returns the names of the Inputs that are not optional. t may be nil.
func (t *Transform) FeatureInputs() (names []string) {
	if t == nil {
		return nil
	}
	for _, in := range t.Inputs() {
		if !in.Optional {
			names = append(names, in.Name)
		}
	}
	return names
}

// RefusesMissing reports whether a missing value in one of the Inputs makes a bad row.
func (t *Transform) RefusesMissing(column string) bool {
	r := &t.config
	refuses := func(f featureSpec) bool { return f.Refuse && f.Column == column }
	if i := r.inputOf(column); i >= 0 && r.Inputs[i].Type == usermodel.Integer && !r.Inputs[i].List {
		return true
	}
	return column == r.Offset || column == r.Exposure || slices.ContainsFunc(r.Features, refuses)
}
