package profile

import (
	"math"
	"slices"
	"strings"

	"parley/internal/parse/cell"
	"parley/internal/storage/partition"
)

// idleKeys returns the reason for each partition key that would only tie the model to the layout of its training data.
// unused has the other columns that are no features.
func (t *Typed) idleKeys(unused map[string]string) map[string]string {
	idle := map[string]string{}
	for i := range t.Columns {
		key := &t.Columns[i]
		if !key.IsKey || !key.IsInput || !key.IsOpen {
			continue
		}
		values := t.Sample.Column(i, t.testedRows(), cell.AsNumber)
		if t.isDateKey(key, values.Texts) {
			idle[key.Name] = "it is the date of the partitions, and new rows have later ones"
		} else if other := t.repeatedBy(i, values, unused); other != nil {
			idle[key.Name] = "it is a partition key that repeats the column " + oneLine(other.Name)
		}
	}
	return idle
}

// isDateKey reports whether a partition key has dates, such as 2026-03-04 or 20260304, or is a part of
// year=/month=/day=.
func (t *Typed) isDateKey(key *TypedColumn, values []string) bool {
	named := func(name string) bool {
		return slices.ContainsFunc(t.Columns, func(c TypedColumn) bool { return c.IsKey && strings.EqualFold(c.Name, name) })
	}
	switch name := strings.ToLower(key.Name); {
	case key.Reading.IsTime() && key.Reading != cell.TimeOfDay:
		return true
	case named("year") && named("month") && slices.Contains([]string{"year", "month", "day"}, name):
		return true
	}
	return key.Values() > 0 && !slices.ContainsFunc(values, func(v string) bool { return v != "" && !partition.IsTime(v) })
}

// repeatedBy returns the label or the feature that a partition key repeats in the tested rows, or nil. The key then has
// the same values under other names, or one part of a time.
func (t *Typed) repeatedBy(key int, values Cells, unused map[string]string) *TypedColumn {
	if len(countTexts(values.Texts)) < 2 {
		return nil
	}
	rows := t.testedRows()
	for i := range t.Columns[:key] {
		c := &t.Columns[i]
		if i != t.Label && !c.isFeature(unused) {
			continue
		}
		cells := t.cells(i, rows)
		if isOneToOne(values.Texts, cells.Texts) || c.Reading.IsTime() && hasTimePart(cells.Numbers, values.Numbers) {
			return c
		}
	}
	return nil
}

// isOneToOne reports whether each value of a column always comes with the same value of another one, and the reverse.
func isOneToOne(a, b []string) bool {
	forward, backward := map[string]string{}, map[string]bool{}
	for row, value := range a {
		if other, seen := forward[value]; seen && other != b[row] || !seen && backward[b[row]] {
			return false
		}
		forward[value], backward[b[row]] = b[row], true
	}
	return 2*len(forward) <= len(a) // any two columns of unique values would pass
}

// hasTimePart reports whether the year, month, day or hour of each time is the number of a key.
func hasTimePart(times, key []float64) bool {
	parts := []cell.TimePart{cell.Year, cell.Month, cell.Day, cell.Hour}
	return slices.ContainsFunc(parts, func(part cell.TimePart) bool {
		for row, seconds := range times {
			if !math.IsNaN(seconds) && float64(cell.UnixNano(int64(seconds)*1e9).Part(part)) != key[row] {
				return false
			}
		}
		return true
	})
}
