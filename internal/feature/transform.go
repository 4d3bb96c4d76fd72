package feature

import (
	"slices"
	"sync/atomic"

	"parley/internal/linalg/parallel"
)

// Transform is a fitted feature pipeline: the job's feature settings and the statistics of its training data. Bind
// gives an Applier, which turns raw rows into model rows. Most other methods say what those raw rows must have, and
// Layout says what the model rows mean. A Transform is immutable.
type Transform struct {
	def    Definition // what is saved
	layout Layout     // what follows from def, to which it points

	unseen atomic.Pointer[UnseenCounter] // the pattern for NewUnseen, once that has been called
}

// Definition returns the settings and the fitted state of t, for package fitting. The caller must not change them.
func (t *Transform) Definition() *Definition { return &t.def }

// Layout returns the description of the model's columns. It is nil if t is nil.
func (t *Transform) Layout() *Layout {
	if t == nil {
		return nil
	}
	return &t.layout
}

// set makes t the Transform of a copy of def, with the columns of a Layout that was made for an equal Definition.
func (t *Transform) set(def Definition, layout Layout) *Transform {
	t.def = def
	t.layout = layout
	t.layout.def = &t.def
	return t
}

// BuildIndexes builds the indexes of all features now, on several cores, so that the first rows do not wait for them.
func (t *Transform) BuildIndexes() {
	parallel.Do(len(t.def.States), t.layout.CategoryWork(), func(i int) { t.def.States[i].index() })
	parallel.Do(len(t.def.Dictionaries), t.layout.CategoryWork(), func(i int) { t.def.Dictionaries[i].index() })
	t.Events()
}

// Columns returns the number of model columns. It is 0 for an unfitted Transform of unhashed sparse rows, where only
// the data can tell.
func (t *Transform) Columns() int64 { return t.layout.columns }

// Features returns the number of features, without those of text. Each gives a row about one nonzero. For a user's
// model it returns the words of a row.
func (t *Transform) Features() int { return max(len(t.def.States), t.def.Config.words()) }

// Classes returns the names of the label's classes, in the order of their labels
// 0, 1, …; it is nil if labels are numbers. The caller must not change it.
func (t *Transform) Classes() []string { return t.def.Classes }

// Bind returns an Applier for a dataset with the given columns, in any order. The dataset may lack the columns of
// label, weight and quality checks. Rows then have the label 0, and no weight.
func (t *Transform) Bind(columns []string) (*Applier, error) {
	return t.bindTo(t.def.Config, columns)
}

// BindUnlabeled is Bind for prediction: the columns of label and weight are not
// read even if they are there. Events keep their weights. A user's model gets 0 for the inputs that only
// its loss has, and the dataset may lack its optional ones.
func (t *Transform) BindUnlabeled(columns []string) (*Applier, error) {
	if t.def.events != nil {
		return t.Bind(columns)
	}
	r := t.def.Config
	ranges := slices.Clone(r.Ranges)
	r.Ranges = slices.DeleteFunc(ranges, func(rule RangeRule) bool {
		return r.Label != nil && rule.Column == r.Label.Column || rule.Column == r.Weight
	})
	r.Label, r.Weight, r.Labels = nil, "", nil
	r.skipLossInputs()
	r.skipAbsentInputs(columns)
	return t.bindTo(r, columns)
}

func (t *Transform) bindTo(r Config, columns []string) (*Applier, error) {
	if t.def.Sparse {
		columns = nil
	}
	a := &Applier{t: t}
	r.Features = slices.Clone(r.Features)
	c := NewColumnChecker(columns)
	if err := c.checkVectors(&r); err != nil {
		return nil, err
	}
	c.checkInputs(&r)
	for i := 0; i < len(r.Features) && !r.HasModule(); i++ {
		c.needs(r.Features[i].Name(), r.Features[i].Column)
		for _, p := range r.Features[i].Parts {
			c.needs(r.Features[i].Name(), p.Column)
		}
	}
	if r.HasEvents() {
		c.Has("data.user", r.User)
		c.Has("data.item", r.Item)
	}
	c.needs(r.offsetName(), r.Offset)
	c.needsExposure(r.Exposure)
	for _, name := range r.Text {
		c.needs("text", name)
	}
	if err := c.Err(); err != nil {
		return nil, err
	}
	var names []string
	a.want, names = c.Find(r.Needs())
	a.binding = r.Bind(names)
	a.prepare()
	return a, nil
}
