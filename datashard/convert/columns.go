package convert

import (
	"context"
	"math"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// columns infers the output types in one pass over all cells, and a second one if there are datetimes.
func (c *conversion) columns(ctx context.Context) ([]outputColumn, error) {
	schema := c.rows.Schema()
	names := schema.Columns()
	all, columns := make([]columnStats, len(names)), make([]outputColumn, len(names))
	for i := range all {
		all[i].known, all[i].profile.Locale = map[string]*int64{}, coltype.Locale(c.manifest.Locale)
	}
	if err := c.eachCells(ctx, func(b *table.Batch) error {
		for i := range all {
			all[i].add(&b.Columns[i], b.Rows)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	for i, name := range names {
		all[i].finish()
		columns[i] = all[i].decide(name, cell.Reading(schema.Kinds()[name]), schema.Types()[name])
		columns[i].field.Categorical = schema.IsCategorical(name)
		if zone := schema.Zone(name); isLocal(zone) {
			columns[i].zone = zone
		}
	}
	if !c.to.isTyped() || !slices.ContainsFunc(columns, outputColumn.isTime) {
		return columns, nil
	}
	return columns, c.readTimes(ctx, columns)
}

func (c outputColumn) isTime() bool { return c.field.Kind == table.Time }

// timeStats summarizes the datetime cells of a column.
type timeStats struct {
	zones [offset + 1]bool
	hours bool // some have a time of day
	text  bool // some cells are not datetimes, or are too precise
	far   bool // as in outputColumn
}

// readTimes infers the types of datetime columns. Those with a UTC offset stay text, which keeps the local hour.
func (c *conversion) readTimes(ctx context.Context, columns []outputColumn) error {
	all := make([]timeStats, len(columns))
	if err := c.eachCells(ctx, func(b *table.Batch) error {
		for i := range columns {
			if columns[i].isTime() && !all[i].text {
				all[i].add(&b.Columns[i], b.Rows, columns[i].reading)
			}
		}
		return nil
	}); err != nil {
		return err
	}
	for i := range columns {
		if column := &columns[i]; column.isTime() {
			column.setTimeType(&all[i])
		}
	}
	return nil
}

func (t *timeStats) add(c *table.Column, rows int, r cell.Reading) {
	for row := range rows {
		if c.IsMissing(row) {
			continue
		}
		at, ok := parseTimeCell(c.Cell(row), r)
		if !ok && cell.SpellsMissing(c.Cell(row)) {
			continue
		}
		if !ok || at.fine {
			t.text = true
			return
		}
		t.far = t.far || at.micros > math.MaxInt64/1000 || at.micros < math.MinInt64/1000
		t.hours = t.hours || at.hours
		t.zones[at.zone] = true
	}
}

func (c *outputColumn) setTimeType(t *timeStats) {
	c.far = t.far
	switch {
	case t.text || t.zones[offset] || t.zones[utc] && t.zones[noZone]:
		*c = textColumn(c.field.Name, cell.Undecided)
	case c.field.Type != "": // declared by the input file
	case !t.hours:
		c.field.Type = columnar.Day
	case t.zones[utc]:
		c.field.Type = columnar.UTCTime
	default:
		c.field.Type = columnar.LocalTime
	}
}
