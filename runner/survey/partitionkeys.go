package survey

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/parse/cell"
	"parley/internal/storage/partition"
)

// findIdleKeys sets d.idleKeys to the partition keys that would only tie the model to the layout of its training data.
// If there is nothing else to learn from, they stay.
func (d *jobDraft) findIdleKeys() {
	s := d.survey
	d.idleKeys = map[string]string{}
	for i := len(s.Columns) - s.folders; i < len(s.Columns); i++ {
		key := &s.Columns[i]
		if s.continued != nil || d.given.Data.Read[key.Name] != "" || !slices.Contains(d.inputs, key) {
			continue
		}
		if s.isDateKey(key) {
			d.idleKeys[key.Name] = "it is the date of the partitions, and new rows have later ones"
		} else if other := d.repeatedBy(key); other != nil {
			d.idleKeys[key.Name] = fmt.Sprintf("it is a partition key that repeats the column %s", oneLine(other.Name))
		}
	}
	if len(d.idleKeys) > 0 && len(d.texts) == 0 && !d.hasFeature() {
		clear(d.idleKeys)
	}
}

// isDateKey reports whether a partition key has dates, such as 2026-03-04 or 20260304, or is a part of
// year=/month=/day=.
func (s *Survey) isDateKey(key *Column) bool {
	named := func(name string) bool {
		return slices.ContainsFunc(s.Columns[len(s.Columns)-s.folders:], func(c Column) bool {
			return strings.EqualFold(c.Name, name)
		})
	}
	switch name := strings.ToLower(key.Name); {
	case key.Type == Time && !key.dateless:
		return true
	case named("year") && named("month") && slices.Contains([]string{"year", "month", "day"}, name):
		return true
	}
	values := key.sampledValues()
	return len(values) > 0 && !slices.ContainsFunc(values, func(v string) bool { return !partition.IsTime(v) })
}

// repeatedBy returns the label or the feature that a partition key repeats in the sampled rows, or nil. The key then
// has the same values under other names, or one part of a time.
func (d *jobDraft) repeatedBy(key *Column) *Column {
	s := d.survey
	if len(key.sampledValues()) < 2 {
		return nil
	}
	for i := range s.Columns[:key.position] {
		c := &s.Columns[i]
		isLabel := s.Label != nil && c == s.Label.Values
		if len(c.sample.cells) != len(key.sample.cells) || !isLabel && !slices.Contains(d.inputs, c) {
			continue
		}
		if (isOneToOne(key.sample.cells, c.sample.cells) || c.hasTimePart(key)) && (isLabel || d.isFeature(c)) {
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

// hasTimePart reports whether c is a time whose year, month, day or hour is the value of a key.
func (c *Column) hasTimePart(key *Column) bool {
	if c.Type != Time || c.sample.numbers == nil {
		return false
	}
	numbers := newSample(key.sample.cells, cell.AsNumber).numbers
	parts := []cell.TimePart{cell.Year, cell.Month, cell.Day, cell.Hour}
	return slices.ContainsFunc(parts, func(part cell.TimePart) bool {
		for row, seconds := range c.sample.numbers {
			if seconds >= milliseconds {
				seconds /= 1000
			}
			if !math.IsNaN(seconds) && float64(cell.UnixNano(int64(seconds)*1e9).Part(part)) != numbers[row] {
				return false
			}
		}
		return true
	})
}
