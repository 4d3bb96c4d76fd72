package boost

// This file has the folds of a job that has dated rows, but no data.split. On random folds, trees would be rewarded for
// memorizing each day, which harms their predictions of later ones.

import (
	"slices"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

// timeline divides the training rows into folds by the feature that dates them. As under data.split.time, fold 1 has
// the latest rows and the last fold the earliest, with those that have no time.
type timeline struct {
	Column  string
	Feature int // indexes setup.Features
	// Cuts has the earliest time of each fold but the last, and so descends.
	Cuts []float32
}

// findTimeline returns the timeline of a job that leaves its number of trees and its validation rows open, or nil. The
// model is taken to be for later rows unless the test rows say otherwise.
func findTimeline(sample *choice.Sample, spans []feature.Span) (_ *timeline, err error) {
	const testRows = 1 << 14 // enough for a median
	j := sample.Job
	if j.Data.Split != nil || j.Data.NoSplit || j.Data.Rules.IsFrozen() || !isAuto(j, "model.trees") {
		return nil, nil
	}
	var test *batch.CSR
	if sample.SampleTest != nil && !sample.Train.Sparse {
		if test, err = sample.SampleTest(testRows); err != nil {
			return nil, err
		}
	}
	isLater := func(span feature.Span) bool {
		later := timesOf(test, span)
		return len(later) > 0 && coltype.AreLater(later.quantile, timesOf(sample.Rows, span).quantile)
	}
	for i, span := range spans {
		if span.Numeric && span.Time && datesRows(sample.Rows, span) {
			if test != nil && !isLater(span) {
				return nil, nil
			}
			return newTimeline(sample.Rows, spans, i), nil
		}
	}
	// A plain number counts as a time only if the test rows continue it, and the rows drift with it.
	if test == nil || sample.Expanded {
		return nil, nil
	}
	if !slices.ContainsFunc(spans, func(s feature.Span) bool { return s.Numeric && isLater(s) }) {
		return nil, nil // that is faster to find than a drift
	}
	drifting := selfcheck.DriftingColumn(j, sample.Sample, spans, sample.Train.Rows)
	i := slices.IndexFunc(spans, func(s feature.Span) bool { return s.Numeric && s.Column == drifting })
	if i < 0 || !isLater(spans[i]) {
		return nil, nil
	}
	return newTimeline(sample.Rows, spans, i), nil
}

// datesRows reports whether a feature of datetimes could be the timestamp of some rows.
func datesRows(rows *batch.CSR, span feature.Span) bool {
	times, weighted := timesOf(rows, span), 0
	for i := range rows.Rows() {
		if batch.Weight(rows.Weights, i) > 0 {
			weighted++
		}
	}
	return coltype.Datetimes{Name: span.Column, Values: int64(len(times)), Missing: int64(weighted - len(times)),
		Distinct:      int64(len(slices.Compact(slices.Clone(times)))),
		LowerQuartile: times.quantile(0.25), UpperQuartile: times.quantile(0.75), Latest: times.quantile(1)}.DatesRows()
}

// newTimeline cuts a sample into folds of about equal sizes, which keep equal times together. It returns nil if the
// sample has only one time.
func newTimeline(rows *batch.CSR, spans []feature.Span, i int) *timeline {
	t, times := &timeline{Column: spans[i].Column, Feature: i}, timesOf(rows, spans[i])
	for part := param.Parts - 1; part > 0 && len(times) > 0; part-- {
		if cut := times[len(times)*part/param.Parts]; cut > times[0] {
			t.Cuts = append(t.Cuts, cut)
		}
	}
	if t.Cuts = slices.Compact(t.Cuts); len(t.Cuts) == 0 {
		return nil
	}
	return t
}

// storeFolds sets the folds of some rows from the encoder's cells of the feature. Only these exist both for sparse rows
// and for coded blocks.
func (t *timeline) storeFolds(dst []uint8, cells []uint32) {
	for i, cell := range cells {
		fold := 0
		for fold < len(t.Cuts) && (cell == missingCell || cell < sortKey(t.Cuts[fold])) {
			fold++
		}
		dst[i] = uint8(1 + fold)
	}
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
