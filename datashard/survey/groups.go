package survey

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/diagnostics/related"
	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
)

// splitGap is a column of groups or of periods, on whose new values a model does worse than on random rows. Only the
// user knows which of the two it will meet, so the lower loss never chooses the split.
type splitGap struct {
	*related.Gap // nil if there is none
	column       *Column
	heldOut      bool // whole groups are held out
	later        bool // the latest periods are held out
}

// findGap sets d.gap. New values are held out if the test data has them, or if a group's rows give their label away.
func (d *jobDraft) findGap() {
	s := d.survey
	if s.Sparse != nil || d.ratings != nil || !d.choosesSplit() || !d.validates() {
		return
	}
	columns := slices.DeleteFunc(slices.Clone(d.inputs), func(c *Column) bool { return !d.isFeature(c) })
	found := s.relatedSample(columns).Gap()
	if i := slices.IndexFunc(d.inputs, (*Column).mayCountPeriods); found == nil && i >= 0 {
		columns = slices.Insert(columns, 0, d.inputs[i])
		found = s.relatedSample(columns).Gap()
	}
	if found == nil {
		return
	}
	c, time := columns[found.Column], d.splitTime()
	// A split by dates deals with drift, and keeps the rows of a race together if they have one date.
	if time != nil && (found.Drift || found.Compete && c.determines(time)) {
		return
	}
	d.gap = splitGap{Gap: found, column: c}
	if found.Drift {
		d.gap.later = s.test != nil && c.sample.numbers != nil && d.predictsLater(c)
		return
	}
	repeats, sure := s.testRepeats(c)
	// Missing values are one group, which must not fill the holdout. A warm start keeps its features.
	maySplit := 20*c.Missing <= c.Values && 7*c.Top[0].Rows <= c.Values && !slices.Contains(s.continued, c.Name) &&
		len(columns)+len(d.texts) > 1
	if d.gap.heldOut = maySplit && !repeats && (found.GivesAway || sure && time == nil); d.gap.heldOut {
		d.inputs = slices.DeleteFunc(d.inputs, func(other *Column) bool { return other == c })
	}
}

// mayCountPeriods reports whether a column numbers the rows, as the months of a single series do. It is no feature then,
// but the rows may drift with it. That excludes columns that are declared as ids or row numbers by their names.
func (c *Column) mayCountPeriods() bool {
	return c.Type == ID && c.sample.numbers != nil && checkColumnName(c.Name) == "" &&
		!coltype.IsIDName(c.Name, feature.Rules) && !rowNumberName.MatchString(plainName(c.Name))
}

// relatedSample returns some columns in the sampled rows that have a label.
func (s *Survey) relatedSample(columns []*Column) *related.Sample {
	label := s.Label.Values
	rows := label.sample.present()
	slices.SortFunc(rows, func(a, b int) int { return cmp.Compare(s.sampled[a], s.sampled[b]) })
	// The runs of an excerpt mostly have whole groups, so its own rows are the population.
	sample := &related.Sample{Classes: label.sample.numbers == nil || label.Distinct == 2,
		Rate: float64(len(s.sampled)) / float64(s.hashed.seen)}
	if label.sample.numbers == nil {
		sample.Labels = buffer.Map(rows, func(row int) float64 { return float64(valueKey(label.sample.cells[row])) })
	} else {
		sample.Labels = pick(label.sample.numbers, rows)
	}
	for _, c := range columns {
		cells := pick(c.sample.cells, rows)
		column := related.Column{Cells: buffer.Map(cells, valueKey), Categorical: c.sample.numbers == nil}
		if !column.Categorical {
			column.Numbers = pick(c.sample.numbers, rows)
		} else if c.Numbers != nil {
			column.Numbers = pick(newSample(c.sample.cells, cell.AsNumber).numbers, rows)
		}
		sample.Columns = append(sample.Columns, column)
	}
	return sample
}

// valueKey returns a hash of a sampled cell, or 0 if it is missing. Spellings of a number, such as 7 and 7.0, are equal.
func valueKey(text string) uint32 {
	if x, ok := decimal.Float64([]byte(text)); ok && math.Abs(x) < 1<<53 {
		return uint32(scramble(math.Float64bits(x))>>32) | 1
	} else if text != "" {
		return uint32(hashOf([]byte(text))>>32) | 1
	}
	return 0
}

// determines reports whether rows with equal values in one column have equal values in another.
func (c *Column) determines(other *Column) bool {
	values := buffer.Map(other.sample.cells, func(text string) float64 { return float64(valueKey(text)) })
	return related.GroupBy(buffer.Map(c.sample.cells, valueKey)).Relate(values, true, 1).Agreement > 0.999
}

// note says what the user must know about the gap, or is empty if there is none.
func (g splitGap) note() string {
	if g.Gap == nil {
		return ""
	}
	cause, value := g.Cause(oneLine(g.column.Name)), scalar(g.column.Name)
	cause = strings.ToUpper(cause[:1]) + cause[1:]
	switch {
	case g.later:
		return cause + ", and the test rows are later."
	case g.Drift:
		return fmt.Sprintf("%s. Validation uses random rows. For later ones, add data.split.time=%s.", cause, value)
	case g.heldOut:
		return cause + ", so whole groups of them are held out (data.split.group), and the column is not a feature. " +
			"If the model will meet the same ones again, add data.split=null."
	}
	return fmt.Sprintf("%s. Validation uses known values. For new ones, add data.split.group=%s.", cause, value)
}
