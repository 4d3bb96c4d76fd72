package survey

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/diagnostics/related"
	"parley/internal/feature/profile"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
)

// splitGap is a key of groups or of periods, on whose new values a model does worse than on random rows. Only the user
// knows which of the two it will meet, so the lower loss never chooses the split.
type splitGap struct {
	*related.Gap // nil if there is none
	columns      []*Column
	heldOut      bool // whole groups are held out
	guessed      bool // that is so without test data, although the model may as well be for known groups
	later        bool // the latest periods are held out
}

// findGap sets d.gap. New values are held out if the test data has them. Without test data, they are if a group's rows
// give their label away, and seem to have been collected together.
func (d *jobDraft) findGap() {
	s := d.survey
	if s.Sparse != nil || d.ratings != nil || !d.choosesSplit() || !d.validates() {
		return
	}
	columns := d.features()
	features, time := len(columns), d.splitTime()
	if i := slices.IndexFunc(d.inputs, (*Column).mayCountPeriods); i >= 0 && !slices.Contains(columns, d.inputs[i]) {
		columns = append(columns, d.inputs[i])
	}
	sample := s.relatedSample(columns)
	if len(columns) > features {
		sample.Columns[features].Counter = true
	}
	if time != nil {
		sample.SplitByTime(slices.Index(columns, time))
	}
	found := sample.Gap()
	if found == nil {
		return
	}
	key := pick(columns, found.Columns)
	// A split by dates keeps the rows of a race or a game together if they have one date.
	if time != nil && (found.Compete || len(key) > 1) && s.determines(key, time) {
		return
	}
	d.gap = splitGap{Gap: found, columns: key}
	if found.Drift || found.Leaks {
		d.gap.later = found.Drift && key[0].sample.Numbers != nil && s.test() != nil && d.predictsLater(key[0])
		return
	}
	repeats, sure := s.testRepeats(key...)
	expectsNew := found.GivesAway && (sure || found.Expect != related.KnownGroups) || sure && time == nil
	d.gap.heldOut = expectsNew && !repeats && (len(key) > 1 || d.maySplitBy(key[0]) && features+len(d.texts) > 1)
	d.gap.guessed = d.gap.heldOut && !sure && found.Expect != related.NewGroups
	if d.gap.heldOut && len(key) == 1 { // the parts of a longer key have known values in new groups too
		d.inputs = slices.DeleteFunc(d.inputs, func(other *Column) bool { return other == key[0] })
	}
}

// maySplitBy reports whether a column can be data.split.group. Missing values are one group, which must not fill the
// holdout. A warm start keeps its features.
func (d *jobDraft) maySplitBy(c *Column) bool {
	return 20*c.Missing <= c.Values && 7*c.Top[0].Rows <= c.Values && !slices.Contains(d.survey.continued, c.Name)
}

// mayCountPeriods reports whether a column numbers the rows, as the months of a single series do. It is no feature then,
// but the rows may drift with it. That excludes columns that are declared as ids or row numbers by their names.
func (c *Column) mayCountPeriods() bool {
	return c.typed.MayCountPeriods(c.typed.Type) && checkColumnName(c.Name) == ""
}

// relatedSample returns some columns in the sampled rows that have a label.
func (s *Survey) relatedSample(columns []*Column) *related.Sample {
	label := s.Label.Values
	rows := label.sample.Present()
	// The runs of an excerpt mostly have whole groups, so its own rows are the population.
	sample := &related.Sample{Classes: label.sample.Numbers == nil || label.Distinct == 2,
		Rate: float64(len(s.sampled)) / float64(s.typed.Sample.Seen)}
	if label.sample.Numbers == nil {
		sample.Labels = buffer.Map(rows, func(row int) float64 { return float64(valueKey(label.sample.Texts[row])) })
	} else {
		sample.Labels = pick(label.sample.Numbers, rows)
	}
	sample.Columns = parallel.Map(columns, cellWork*len(columns)*len(rows), func(c *Column) related.Column {
		column := related.Column{Categorical: c.sample.Numbers == nil}
		if column.Categorical {
			column.Cells = buffer.Map(rows, func(row int) uint32 { return valueKey(c.sample.Texts[row]) })
		} else {
			column.Numbers = pick(c.sample.Numbers, rows)
			column.Cells = buffer.Map(column.Numbers, numberKey)
		}
		if column.Categorical && c.Numbers != nil {
			column.Numbers = pick(profile.ReadCells(c.sample.Texts, cell.AsNumber).Numbers, rows)
		}
		return column
	})
	return sample
}

// valueKey returns a hash of a sampled cell, or 0 if it is missing. Spellings of a number, such as 7 and 7.0, are equal.
func valueKey(text string) uint32 {
	if x, ok := decimal.Float64([]byte(text)); ok && math.Abs(x) < 1<<53 {
		return numberKey(x)
	} else if text != "" {
		return uint32(profile.HashText([]byte(text))>>32) | 1
	}
	return 0
}

// numberKey is valueKey for a cell that has been read as a number.
func numberKey(x float64) uint32 {
	if math.IsNaN(x) {
		return 0
	}
	return uint32(linalg.Mix(math.Float64bits(x))>>32) | 1
}

// rowKeys returns a hash of the cells that each sampled row has in the columns of these names.
func (s *Survey) rowKeys(columns ...*Column) []uint64 {
	keys := make([]uint64, len(s.sampled))
	for _, c := range columns {
		for row, text := range s.column(c.Name).sample.Texts {
			keys[row] = linalg.Mix(keys[row] + uint64(valueKey(text)))
		}
	}
	return keys
}

// determines reports whether rows with equal values in the columns of a key have equal values in others.
func (s *Survey) determines(key []*Column, others ...*Column) bool {
	return related.GroupBy(s.rowKeys(key...)).Determines(related.GroupBy(s.rowKeys(others...)))
}

// names returns the names of the key for a message.
func (g splitGap) names() []string { return buffer.Map(namesOf(g.columns), oneLine) }

// values returns them as an override must spell them.
func (g splitGap) values() []string { return buffer.Map(namesOf(g.columns), scalar) }

// heldOutAdvice says what the draft has done about groups that it holds out, and how to undo that.
func (g splitGap) heldOutAdvice() string {
	how := "(data.split.group), and the column is not a feature"
	if len(g.columns) > 1 {
		how = "(data.split.copies), and the model is chosen for new ones"
	}
	return "so whole groups of them are held out " + how
}

// note says what the user must know about the gap, or is empty if there is none.
func (g splitGap) note() string {
	if g.Gap == nil || g.Leaks { // no split helps against a leak
		return ""
	}
	cause, override := g.Cause(g.names()), g.Override(g.values())
	cause = strings.ToUpper(cause[:1]) + cause[1:]
	switch {
	case g.later:
		return cause + ", and the test rows are later."
	case g.Drift:
		return fmt.Sprintf("%s. Validation uses random rows. For later ones, add %s.", cause, override)
	case g.heldOut:
		return cause + ", " + g.heldOutAdvice() + ". If the model will meet the same ones again, add data.split=null."
	}
	return fmt.Sprintf("%s. Validation uses known values. For new ones, add %s.", cause, override)
}

// warnings returns what the report must say about the gap, if either use of the model is plausible.
func (g splitGap) warnings(hasHoldout bool) []param.Warning {
	switch {
	case g.guessed:
		return []param.Warning{param.Warningf(related.RelatedRows, "%s, %s: if the model will meet the same ones again, "+
			"it does far better with data.split=null", g.Cause(g.names()), g.heldOutAdvice())}
	case g.Gap != nil && g.Matters && !g.heldOut && (hasHoldout || g.Leaks):
		return []param.Warning{g.Warning(g.names(), g.values())}
	}
	return nil
}
