package feature

import (
	"fmt"

	"parley/internal/job/compat"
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

	userIDs, itemIDs *categoryList
	index            panics.Once // makes the dictionaries and indexes of these lists
	users, items     idIndex
	rules            compat.DataRules
	weights          map[string]float64 // data.weight.map
	weightKeys       *coltype.Spellings
}

// ID returns the id that a cell means, as Users and Items would have it. pandas writes 17 as 17.0 once a column has a gap.
func (e *Events) ID(text []byte) []byte { return idOf(text, e.rules) }

// MappedWeight returns the weight that data.weight.map gives to a text, if there is one.
func (e *Events) MappedWeight(text []byte) (float64, bool) {
	key, ok := mapKey(e.weights, e.weightKeys, text)
	return e.weights[key], ok
}

func idOf(text []byte, rules compat.DataRules) []byte {
	if rules.Has(compat.WholeIDs) {
		return cell.TrimZeroFraction(text)
	}
	return text
}

// Events returns the columns and ids of events, or nil for other rows. The caller must not change them.
func (t *Transform) Events() *Events {
	e := t.events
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
	if t.events != nil {
		for id := range t.events.itemIDs.all {
			visit(id)
		}
	}
}

// Users returns the number of users, or 0 if the rows are no events. Unlike Events, it does not load their ids.
func (t *Transform) Users() int {
	if t.events == nil {
		return 0
	}
	return t.events.userIDs.len()
}

// hasEvents reports whether the rows are events.
func (r *featureConfig) hasEvents() bool { return r.User != "" }

// ValuesRecur reports whether the large dictionaries of different rows overlap much. That is so for terms and for the
// ids of events, but the values of a large categorical column rarely recur.
func (s *Spec) ValuesRecur() bool { return s.Text != nil || s.User != "" }

// events compiles data.user and data.item.
func (c *planCompiler) events() {
	c.has("data.user", c.spec.User)
	c.has("data.item", c.spec.Item)
	c.plan.config.User, c.plan.config.Item = c.spec.User, c.spec.Item
	c.plan.whyRest = whyNotOfEvent
}

// setIDs gives t the dictionaries of its events.
func (t *Transform) setIDs(users, items *categoryList) error {
	r := &t.config
	if t.sparse || r.Item == "" || users.len() == 0 || items.len() == 0 || !users.ascends(1) || !items.ascends(1) {
		return param.Errorf(param.Corrupt, "the ids of users and items are missing or not sorted")
	}
	e := &Events{User: r.User, Item: r.Item, Weight: r.Weight, userIDs: users, itemIDs: items, rules: r.Rules}
	e.weights, e.weightKeys = r.WeightMap, coltype.NewSpellings(sortedKeys(r.WeightMap))
	t.events = e
	return nil
}

// readIDs reads the ids of a column, and marks the rows without one as bad.
func (in *batchParser) readIDs(ids *idCells, column int, role string) {
	ids.set(in.column(column), in.b.Rows, in.binding.Rules)
	for i, row := range ids.rows {
		if !in.bad[row] && len(ids.others.Key(i)) == 0 {
			in.mark(row, role, fmt.Sprintf("the %s id in column %s is missing: fill it in, or remove the row", role, in.binding.names[column]))
		}
	}
}

// eventStats has the ids of some events.
type eventStats struct{ users, items idSet }

var userSource, itemSource = partitionSource{name: "user", ids: true}, partitionSource{name: "item", ids: true}

func (e *eventStats) of(source partitionSource) *idSet {
	if source == userSource {
		return &e.users
	}
	return &e.items
}

// appendRows appends the events of a batch. A bad row, and one of weight 0, has neither user nor item.
func (e *Events) appendRows(dst *batch.CSR, in *batchParser) {
	in.findWeightless()
	for _, row := range in.weightless {
		in.bad[row] = true
	}
	in.binding.check(in)
	var weights []float64
	if in.binding.weight >= 0 {
		weights = in.weights().values
	}
	users, items := e.users.find(&in.users), e.items.find(&in.items)
	for row, bad := range in.bad {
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
