package feature

import (
	"fmt"

	"parley/internal/batch"
	"parley/internal/dictionary"
	"parley/internal/param"
	"parley/internal/stats"
	"parley/internal/table"
)

// Events describes rows that are events: a user has had an item, with a weight (see batch.CSR.Event). Unlike
// categories, ids match only as they are written, and none is rare or stands for a missing value.
type Events struct {
	// User, Item and Weight are column names. Weight is empty if all weights are 1.
	User, Item, Weight string
	// Users and Items have the ids of the training data in bytewise order, with those of held-out rows.
	Users, Items *dictionary.Dictionary
}

// Events returns the columns and ids of events, or nil for other rows. The caller must not change them.
func (t *Transform) Events() *Events { return t.events }

// hasEvents reports whether the rows are events.
func (r *featureConfig) hasEvents() bool { return r.User != "" }

// events compiles data.user and data.item.
func (c *planCompiler) events() {
	c.has("data.user", c.spec.User)
	c.has("data.item", c.spec.Item)
	c.plan.config.User, c.plan.config.Item = c.spec.User, c.spec.Item
	c.plan.whyRest = "an event has only a user, an item and a weight (data.weight)"
}

// setIDs gives t the dictionaries of its events.
func (t *Transform) setIDs(users, items []string) error {
	r := &t.config
	if t.sparse || r.Item == "" || len(users) == 0 || len(items) == 0 || !ascend(users) || !ascend(items) {
		return param.Errorf(param.Corrupt, "the ids of users and items are missing or not sorted")
	}
	t.events = &Events{r.User, r.Item, r.Weight, dictionary.Of(users), dictionary.Of(items)}
	return nil
}

// readIDs sets ids to the cells of a column as text, and marks the rows without an id as bad.
func (in *batchParser) readIDs(ids *idCells, column int, role string) {
	ids.set(in.column(column), in.b.Rows)
	for row, bad := range in.bad {
		if !bad && (ids.IsMissing(row) || ids.Start[row] == ids.End[row]) {
			in.mark(row, role, fmt.Sprintf("the %s id in column %s is missing: fill it in, or remove the row", role, in.binding.names[column]))
		}
	}
}

// idCells are the ids of a batch, as a Text column.
type idCells struct {
	*table.Column
	formatted table.Column // the memory for a column of another kind
}

func (ids *idCells) set(c *table.Column, rows int) {
	ids.Column = c
	if c.Kind == table.Text {
		return
	}
	f := &ids.formatted
	text := f.Text[:0]
	f.Start, f.End = resized(f.Start, rows), resized(f.End, rows)
	for row := range rows {
		f.Start[row] = uint32(len(text))
		text = c.AppendText(text, row)
		f.End[row] = uint32(len(text))
	}
	f.Text = text
	ids.Column = f
}

// prefetch prepares a dictionary for looking up the ids.
func (ids *idCells) prefetch(d *dictionary.Dictionary, bad []bool) {
	d.Prefetch(0, len(bad), func(row int) []byte {
		if bad[row] {
			return nil
		}
		return ids.Cell(row)
	})
}

// find returns the index of a row's id, or else its batch.UnknownID.
func (ids *idCells) find(d *dictionary.Dictionary, row int) int {
	if index := d.Find(ids.Cell(row)); index >= 0 {
		return index
	}
	return batch.UnknownID(ids.Cell(row))
}

// eventStats has the distinct ids of some events, in any order.
type eventStats struct{ users, items dictionary.Dictionary }

func (s *eventStats) add(in *batchParser) {
	in.users.prefetch(&s.users, in.bad)
	in.items.prefetch(&s.items, in.bad)
	for row, bad := range in.bad {
		if !bad {
			s.users.Add(in.users.Cell(row))
			s.items.Add(in.items.Cell(row))
		}
	}
}

func (s *eventStats) merge(other *eventStats) {
	s.users.Merge(&other.users)
	s.items.Merge(&other.items)
}

// code leaves the ids unsorted. Most rows of a unit have a user of their own, so sorting would cost more than reading.
func (s *eventStats) code(c *stats.Codec) {
	for _, ids := range []*dictionary.Dictionary{&s.users, &s.items} {
		n := c.Len(ids.Len(), 2)
		for id := range n {
			if c.Decoding() {
				ids.Append(c.Bytes(nil))
			} else {
				c.Bytes(ids.Key(id))
			}
		}
	}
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
		weights = in.number(in.binding.weight).values
	}
	in.users.prefetch(e.Users, in.bad)
	in.items.prefetch(e.Items, in.bad)
	for row, bad := range in.bad {
		if bad {
			dst.AppendNoEvent()
			continue
		}
		weight := float32(1)
		if weights != nil {
			weight = float32(weights[row])
		}
		dst.AppendEvent(in.users.find(e.Users, row), in.items.find(e.Items, row), weight)
	}
}
