package feature

import (
	"fmt"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/internal/rows/dictionary"
)

// Events describes a dataset of implicit feedback: each row says that a user has interacted with an item, with a weight
// (see batch.CSR.Event). Unlike categories, ids must match exactly as written, except that 17.0 is 17 (see ID). Rare
// ids are not merged, and there is no id for a missing value.
type Events struct {
	// User, Item and Weight are column names. Weight is empty if all weights are 1.
	User, Item, Weight string
	// Users and Items have the ids of the training data in bytewise order, with those of held-out rows.
	Users, Items *dictionary.Frozen

	userIDs, itemIDs *CategoryList
	index            panics.Once // makes the dictionaries and indexes of these lists
	users, items     idIndex
	options          *cell.Options
	weights          map[string]float64 // data.weight.map
	weightKeys       *coltype.Spellings
}

// ID returns the id that a cell means, as Users and Items would have it.
func (e *Events) ID(text []byte) []byte { return e.options.ID(text) }

// MappedWeight returns the weight that data.weight.map gives to a text, if there is one.
func (e *Events) MappedWeight(text []byte) (float64, bool) {
	key, ok := MapKey(e.weights, e.weightKeys, text)
	return e.weights[key], ok
}

// Events returns the columns and ids of events, or nil for other rows. The caller must not change them.
func (t *Transform) Events() *Events {
	e := t.def.events
	if e != nil {
		e.index.Do(func() {
			e.Users, e.Items = e.userIDs.list().Freeze(), e.itemIDs.list().Freeze()
			e.users, e.items = newIDIndex(e.Users), newIDIndex(e.Items)
		})
	}
	return e
}

// EachItem visits the id of each item, which names its column. It visits none if the rows are no events.
func (t *Transform) EachItem(visit func(id []byte)) {
	if t.def.events != nil {
		for id := range t.def.events.itemIDs.all {
			visit(id)
		}
	}
}

// Users returns the number of users, or 0 if the rows are no events. Unlike Events, it does not load their ids.
func (t *Transform) Users() int {
	if t.def.events == nil {
		return 0
	}
	return t.def.events.userIDs.len()
}

// HasEvents reports whether the rows are events.
func (r *Config) HasEvents() bool { return r.User != "" }

// SetIDs gives def the dictionaries of its events.
func (def *Definition) SetIDs(users, items *CategoryList) error {
	r := &def.Config
	if def.Sparse || r.Item == "" || users.len() == 0 || items.len() == 0 || !users.ascends(1) || !items.ascends(1) {
		return param.Errorf(param.Corrupt, "the ids of users and items are missing or not sorted")
	}
	e := &Events{User: r.User, Item: r.Item, Weight: r.Weight, userIDs: users, itemIDs: items, options: r.ParseOptions()}
	e.weights, e.weightKeys = r.WeightMap, coltype.NewSpellings(sortedKeys(r.WeightMap))
	def.events = e
	return nil
}

// readIDs reads the ids of a column, and marks the rows without one as bad.
func (in *Parser) readIDs(ids *IDCells, column int, role string) {
	ids.set(in.Column(column), in.Batch.Rows, in.Binding.Options)
	for i, row := range ids.Rows {
		if !in.Bad[row] && len(ids.Others.Key(i)) == 0 {
			in.mark(row, role, fmt.Sprintf("the %s id in column %s is missing: fill it in, or remove the row", role, in.Binding.Names[column]))
		}
	}
}

// appendRows appends the events of a batch. A bad row, and one of weight 0, has neither user nor item.
func (e *Events) appendRows(dst *batch.CSR, in *Parser) {
	in.FindWeightless()
	for _, row := range in.Weightless {
		in.Bad[row] = true
	}
	in.Binding.Check(in)
	var weights []float64
	if in.Binding.WeightAt >= 0 {
		weights = in.Weights().Values
	}
	users, items := e.users.find(&in.Users), e.items.find(&in.Items)
	for row, bad := range in.Bad {
		if bad {
			dst.AppendNoEvent()
			continue
		}
		weight := float32(1)
		if weights != nil {
			weight = float32(weights[row])
		}
		dst.AppendEvent(int(users[row]), int(items[row]), weight)
	}
}
