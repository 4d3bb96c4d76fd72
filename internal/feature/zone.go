package feature

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/zone"
	"parley/internal/rows/table"
)

// Datetime features follow the local clock. So that an instant gives the same features in whatever zone it is written,
// a Transform keeps each column's zone in the training data, and converts to it.

// localize converts the datetimes of a column to the time zone in its schema, if any. Those whose UTC offset then fits
// none of the training data's zones are converted to the first of these zones.
func (t *DatetimeCells) localize(c *table.Column, training []*time.Location) {
	var own *time.Location
	if c.Zone != "" {
		own = zone.Load(c.Zone)
	}
	for row, state := range t.States {
		m := &t.Values[row]
		switch {
		case state != CellPresent:
			continue
		case c.Zone == table.WallClock:
			m.Notation = cell.WallClock
		case own != nil:
			*m = m.In(own)
		}
		if m.Notation != cell.WallClock && len(training) > 0 && !slices.ContainsFunc(training, m.IsIn) {
			*m = m.In(training[0])
		}
	}
}

// LoadZones returns the zones of some names, nil for those that are not known.
func LoadZones(names []string) []*time.Location { return buffer.Map(names, zone.Load) }

// checkZones reports a zone that is not known.
func (r *Config) checkZones() error {
	for _, column := range sortedKeys(r.Zones) {
		if i := slices.Index(LoadZones(r.Zones[column]), nil); i >= 0 {
			return fmt.Errorf("time zone %q of column %s is not known", r.Zones[column][i], column)
		}
	}
	return nil
}
