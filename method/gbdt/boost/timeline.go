package boost

// This file is for jobs that have dated rows, but no data.split. Random validation rows reward trees for memorizing each
// day, which helps with rows of the same period, and harms later ones. So two numbers of trees are chosen: one on the
// latest rows, and one on random rows. The trees beyond the first number do not apply to later rows.

import (
	"slices"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
)

// timeline describes the feature that dates the training rows.
type timeline struct {
	Column  string
	Feature int // indexes setup.Features
	// The latest fifth of the rows begins at Cut, and ends at End.
	Cut, End float32
	// OnlyLater says that the model is not for rows of the training period, so that no random rows validate.
	OnlyLater bool
}

// latestFold has the latest rows of a timeline. The other rows are in the other folds, at random.
const latestFold = param.Parts

// findTimeline returns the timeline of a job that leaves its number of trees and its validation rows open. It returns
// nil if the rows are not dated, or if the test rows show that the model is not for later ones.
func findTimeline(sample *choice.Sample, spans []feature.Span) (*timeline, error) {
	const testRows = 1 << 14 // enough for a median
	j := sample.Job
	if j.Data.Split != nil || j.Data.NoSplit || j.Data.Rules.IsFrozen() || !isAuto(j, "model.trees") {
		return nil, nil
	}
	var test *batch.CSR
	if sample.SampleTest != nil && !sample.Train.Sparse {
		var err error
		if test, err = sample.SampleTest(testRows); err != nil {
			return nil, err
		}
	}
	i, times := datingFeature(sample.Rows, spans)
	if i < 0 && test != nil && !sample.Expanded {
		i, times = driftingFeature(sample, test, spans)
	}
	if i < 0 || test != nil && !timesOf(test, spans[i]).follow(times) {
		return nil, nil
	}
	// Trees that end at some time would break a constraint on it.
	return newTimeline(spans[i].Column, i, times, test != nil || spans[i].Monotone != 0), nil
}

// datingFeature returns the first feature of datetimes that could be the timestamp of some rows, with its values, or -1.
func datingFeature(rows *batch.CSR, spans []feature.Span) (int, sortedTimes) {
	weighted := 0
	for i := range rows.Rows() {
		if batch.Weight(rows.Weights, i) > 0 {
			weighted++
		}
	}
	for i, span := range spans {
		if !span.Numeric || !span.Time {
			continue
		}
		times := timesOf(rows, span)
		column := coltype.Datetimes{Name: span.Column, Values: int64(len(times)), Missing: int64(weighted - len(times)),
			Distinct:      int64(len(slices.Compact(slices.Clone(times)))),
			LowerQuartile: times.quantile(0.25), UpperQuartile: times.quantile(0.75), Latest: times.quantile(1)}
		if column.DatesRows() {
			return i, times
		}
	}
	return -1, nil
}

// driftingFeature returns the plain number that the training rows drift with, and its values, or -1.
func driftingFeature(sample *choice.Sample, test *batch.CSR, spans []feature.Span) (int, sortedTimes) {
	// Such a number counts as a time only if the test rows continue it, which is faster to rule out than a drift.
	continued := func(s feature.Span) bool { return s.Numeric && timesOf(test, s).follow(timesOf(sample.Rows, s)) }
	if !slices.ContainsFunc(spans, continued) {
		return -1, nil
	}
	drifting := selfcheck.DriftingColumn(sample.Job, sample.Sample, spans, sample.Train.Rows)
	i := slices.IndexFunc(spans, func(s feature.Span) bool { return s.Numeric && s.Column == drifting })
	if i < 0 {
		return -1, nil
	}
	return i, timesOf(sample.Rows, spans[i])
}

// newTimeline returns the timeline of a feature with the sampled times, or nil if nearly all of them are equal.
func newTimeline(column string, feature int, times sortedTimes, onlyLater bool) *timeline {
	cut := float32(times.quantile(1 - 1.0/param.Parts))
	if len(times) == 0 || cut == times[0] {
		return nil
	}
	return &timeline{Column: column, Feature: feature, Cut: cut, End: times[len(times)-1], OnlyLater: onlyLater}
}

// markLatest sets the folds of some rows to latestFold or 0, by the encoder's cells of the feature. Only these exist
// both for sparse rows and for coded blocks.
func (t *timeline) markLatest(folds []uint8, cells []uint32) {
	for i, cell := range cells {
		folds[i] = 0
		if cell != missingCell && cell >= sortKey(t.Cut) {
			folds[i] = latestFold
		}
	}
}

// confine returns a tree that adds nothing to the rows after End, and otherwise equals the given one.
func (t *timeline) confine(tree gbdt.Tree) gbdt.Tree {
	const later = 1 // the position of the new leaf. It counts one row, since no node may be empty.
	confined := gbdt.Tree{
		{Left: later + 1, Right: later, Feature: int32(t.Feature), Threshold: t.End, MissingLeft: true,
			Rows: tree[0].Rows + 1},
		{Rows: 1},
	}
	for _, n := range tree {
		if !n.IsLeaf() {
			n.Left += later + 1
			n.Right += later + 1
		}
		confined = append(confined, n)
	}
	return confined
}

// numberAt returns the number that row i has in the feature with the input columns from first to end, unless it is
// missing. Rows do not store a 0.
func numberAt(rows *batch.CSR, i int, first, end uint32) (x float32, ok bool) {
	for at := rows.Offsets[i]; at < rows.Offsets[i+1]; at++ {
		if column := rows.Columns[at]; column == first {
			x = rows.Values[at]
		} else if first < column && column < end {
			return 0, false
		}
	}
	return x, true
}

// sortedTimes are the values of a numeric feature, in ascending order.
type sortedTimes []float32

// timesOf returns the values of a feature in the sampled rows that have a weight.
func timesOf(rows *batch.CSR, span feature.Span) (times sortedTimes) {
	for i := range rows.Rows() {
		if time, ok := numberAt(rows, i, span.First, span.End); ok && batch.Weight(rows.Weights, i) > 0 {
			times = append(times, time)
		}
	}
	slices.Sort(times)
	return times
}

// quantile returns 0 if there are no times.
func (t sortedTimes) quantile(share float64) float64 {
	if len(t) == 0 {
		return 0
	}
	return float64(t[min(len(t)-1, int(share*float64(len(t))))])
}

// follow reports whether the times are later than the earlier ones, on the whole.
func (t sortedTimes) follow(earlier sortedTimes) bool {
	return len(t) > 0 && coltype.AreLater(t.quantile, earlier.quantile)
}
