package survey

import (
	"context"
	"math"
	"slices"
	"sync"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/internal/diagnostics/related"
	"parley/internal/feature/fitting"
	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// An id with millions of values hardly recurs in the samples of a survey, even if each has several rows in the data.
// The number of pairs of equal values grows with the square of a sample. So a draft reads such columns once more, from
// more rows, and tests whether the labels of these pairs agree.

// needsIDTest reports whether a column has too many values for the samples to show what it is worth. One that looks
// unique is only tested if it is named like an id, since the runs of an excerpt can miss the repeats of a panel.
func (s *Survey) needsIDTest(c *Column) bool {
	recurs := c.Type == Category || c.Type == ID && s.IsSample() && coltype.IsIDName(c.Name)
	if !recurs || c.Distinct <= profile.MostValues || c.reading != cell.AsCategory || checkColumnName(c.Name) != "" {
		return false
	}
	cells := pick(c.sample.Texts, c.sample.Present())
	distinct := len(slices.Compact(slices.Sorted(slices.Values(cells))))
	return 5*distinct > 4*len(cells)
}

// testIDs sets Column.idLabels, and improves the estimates of the distinct values.
func (p Profiler) testIDs(ctx context.Context, s *Survey, options datashard.Options) error {
	const moreRows, mostColumns = 4, 8
	source, label := s.source, s.Label.Values
	source.Select = []string{label.Name}
	for i := range s.Columns {
		if c := &s.Columns[i]; s.needsIDTest(c) && len(source.Select) <= mostColumns {
			source.Select = append(source.Select, c.Name)
		}
	}
	if len(source.Select) == 1 {
		return nil
	}
	var labels []float64
	var observing sync.Mutex
	ids := map[string][]uint64{}
	again := Profiler{Progress: func(_ string, share float64) { p.Progress("testing the ids", share) }}
	again.Limit = excerpt.Limit{Rows: moreRows * DraftLimit.Rows, Cells: moreRows * DraftLimit.Cells,
		Bytes: moreRows * DraftLimit.Bytes}
	if s.IsSample() { // a quarter of the rows has enough pairs
		again.Limit.Rows = min(again.Limit.Rows, s.Rows*9/10)
	}
	again.observe = func(name string, cells *table.Column, first int64, skip []bool) {
		observing.Lock()
		defer observing.Unlock()
		if name == label.Name {
			labels = placeAt(labels, int(first), label.levels(cells, skip))
		} else {
			ids[name] = placeAt(ids[name], int(first), hashIDs(cells, first, skip))
		}
	}
	larger, err := again.Profile(ctx, source, options)
	if err != nil {
		return err
	}
	for _, name := range source.Select[1:] {
		c, other := s.column(name), larger.column(name)
		c.idLabels = related.GroupBy(ids[name]).Relate(labels, !label.isQuantity(), 1)
		if s.IsSample() && other != nil && other.Type == Category {
			c.Type, c.Distinct, c.typed.Content = Category, other.Distinct, coltype.Ordinary
		}
	}
	return nil
}

// isUselessID reports whether the test had enough pairs, and has found no agreement of their labels. To lose a useful
// id is worse than to keep a useless one, so little evidence is enough to keep it.
func (c *Column) isUselessID() bool {
	const standardErrors, largestError = 2.5, 0.03
	r := c.idLabels
	return 0 < r.StandardError && r.StandardError < largestError && r.Agreement < standardErrors*r.StandardError
}

// idGain returns selection.Space.IDGain. If the labels of an id have the correlation r, its effects are that share of
// their variance, and m rows reveal the part mr / (1 + (m-1)r) of an effect (the Spearman-Brown formula).
func (d *jobDraft) idGain() (most float64) {
	for _, c := range d.inputs {
		if r := c.idLabels.Agreement; r > 0 && d.isFeature(c) {
			m, beyondTrees := float64(c.Values)/float64(c.Distinct), 1-fitting.MaxTreeCategories/float64(c.Distinct)
			most = max(most, beyondTrees*r*m*r/(1+float64((m-1)*r)))
		}
	}
	return most
}

// placeAt copies values to a position of a list, which grows as needed.
func placeAt[T any](list []T, at int, values []T) []T {
	list = append(list, make([]T, max(0, at+len(values)-len(list)))...)
	copy(list[at:], values)
	return list
}

// hashIDs returns a hash of each cell of the rows from first on. Rows without a value get different ones.
func hashIDs(cells *table.Column, first int64, skip []bool) []uint64 {
	ids := make([]uint64, len(skip))
	for row, skipped := range skip {
		ids[row] = uint64(first) + uint64(row)
		if !skipped && !cells.IsMissing(row) {
			ids[row] = profile.HashCell(cells, row)
		}
	}
	return ids
}

// isQuantity reports whether a label has too many numbers to compare them as classes.
func (c *Column) isQuantity() bool { return c.isNumeric() && c.Distinct > screening.FewClasses }

// levels returns a number for each cell of a label, or NaN if it has no value. For a quantity, that is the number
// of quartiles below it, so that a few huge labels do not hide the agreement of all others.
func (c *Column) levels(cells *table.Column, skip []bool) (levels []float64) {
	var text []byte
	for row, skipped := range skip {
		level := math.NaN()
		switch {
		case skipped || cells.IsMissing(row):
		case !c.isQuantity():
			level = float64(profile.HashCell(cells, row))
		default:
			text = cells.AppendText(text[:0], row)
			if x, ok := c.reading.Number(text); ok {
				below, _ := slices.BinarySearch(c.Numbers.Quartiles[:], x)
				level = float64(below)
			}
		}
		levels = append(levels, level)
	}
	return levels
}

// hashBits gives a hashed model as many weights as the largest dictionary has.
const hashBits = 24

// needsHashing reports whether a categorical column is too large for a dictionary.
func (c *Column) needsHashing() bool {
	return c.Type == Category && !fitting.FitsDictionary(c.Distinct, c.Texts.Bytes)
}

// mayHash reports whether the model can have hashed features. With several outputs it would be too large.
func (d *jobDraft) mayHash() bool {
	m := &d.given.Model
	isLinear := !d.trees && !m.GAM && d.ratings == nil && (m.Kind == "" || m.About().IsConvex())
	return d.given.Data.Hash != nil || isLinear && d.outputs() == 1 && d.survey.continued == nil
}

// hashes reports whether the draft sets data.hash.
func (d *jobDraft) hashes() bool {
	needs := func(c *Column) bool { return c.needsHashing() && d.isFeature(c) }
	return d.given.Data.Hash == nil && d.given.Data.Features == nil && d.mayHash() && slices.ContainsFunc(d.inputs, needs)
}

// outputs returns the number of classes if there are more than two, and otherwise 1.
func (d *jobDraft) outputs() int64 {
	if d.goal.kind == "softmax" {
		return d.survey.Label.Values.Distinct
	}
	return 1
}
