package conformal

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
)

// SampleRows is about the most rows that are worth sampling. With so many, the coverage of a 90% interval has a standard
// error of 0.2 percentage points.
const SampleRows = 20_000

// Row is a held-out row with a finite prediction. Count is the number of equal rows that it stands for.
type Row struct {
	Prediction, Label float32
	Count             int64
}

// Fit returns the calibration for a sample of held-out rows, whatever their order, or nil if there are none. floor is
// as in Calibration, and is dropped if some label is below it.
func Fit(sample []Row, floor *float64) *Calibration {
	rows := singleRows(sample)
	if len(rows) == 0 {
		return nil
	}
	c := &Calibration{Rows: len(rows), Floor: floor}
	if floor != nil && slices.ContainsFunc(rows, func(r point) bool { return r.label < *floor }) {
		c.Floor = nil
	}
	for i := range rows {
		rows[i].prediction = c.clip(rows[i].prediction)
	}
	groups, before := divide(rows), rows[0]
	for _, group := range groups {
		c.Bins = append(c.Bins, c.newBin(group, before))
		before = group[len(group)-1]
	}
	all := c.residuals(rows)
	for i, group := range groups {
		c.Bins[i].Quantiles = quantiles(c.residuals(group), all)
	}
	return c
}

// point is a single row.
type point struct{ prediction, label float64 }

// singleRows sorts a sample by prediction, and repeats each row by its count. Large counts are reduced in proportion.
func singleRows(sample []Row) (rows []point) {
	sample = slices.SortedFunc(slices.Values(sample), func(a, b Row) int {
		return cmp.Or(cmp.Compare(a.Prediction, b.Prediction), cmp.Compare(a.Label, b.Label), cmp.Compare(a.Count, b.Count))
	})
	total, due := 0.0, 0.5
	for _, r := range sample {
		total += float64(r.Count)
	}
	share := min(1, 2*SampleRows/total)
	for _, r := range sample {
		for due += float64(share * float64(r.Count)); due >= 1; due-- {
			rows = append(rows, point{float64(r.Prediction), float64(r.Label)})
		}
	}
	return rows
}

// divide cuts sorted rows into bins of about equal size. Rows with equal predictions stay together.
func divide(rows []point) (groups [][]point) {
	// More bins follow the errors more closely, but the quantiles of each are noisier.
	const minRows, usualBins, manyRows = 80, 5, 4000
	bins, from := min(usualBins, len(rows)/minRows), 0
	if len(rows) >= manyRows {
		bins *= 2
	}
	for k := 1; k < bins; k++ {
		cut := k * len(rows) / bins
		for cut < len(rows) && rows[cut].prediction == rows[cut-1].prediction {
			cut++
		}
		if min(cut-from, len(rows)-cut) >= minRows/2 {
			groups, from = append(groups, rows[from:cut]), cut
		}
	}
	return append(groups, rows[from:])
}

// newBin describes the rows of a bin, except for their quantiles. The bin begins halfway from the row before it, since
// the predictions of a refitted model differ a little.
func (c *Calibration) newBin(rows []point, before point) Bin {
	const minScale = 1e-40 // residuals are divided by the scale, also those of a perfect model
	var predictions, errors, below, atFloor float64
	for _, r := range rows {
		predictions += r.prediction
		errors += math.Abs(r.label - r.prediction)
		if r.label < r.prediction {
			below++
		}
		if c.Floor != nil && r.label == *c.Floor {
			atFloor++
		}
	}
	n := float64(len(rows))
	return Bin{From: (before.prediction + rows[0].prediction) / 2, Center: predictions / n, Scale: max(errors/n, minScale),
		Below: below / n, AtFloor: atFloor / n}
}

// residuals returns the normalized residuals of rows in ascending order.
func (c *Calibration) residuals(rows []point) []float64 {
	sorted := buffer.Map(rows, func(r point) float64 { return (r.label - r.prediction) / c.scale(r.prediction) })
	slices.Sort(sorted)
	return sorted
}

// quantiles returns Bin.Quantiles for the residuals of a bin. Where these are too few for a tail, it is extended by the
// residuals of all bins.
func quantiles(own, all []float64) (values []float64) {
	step := 1 / float64(len(own)+1)
	for _, p := range probabilities {
		value := orderStatistic(own, p)
		if p < step {
			value = min(value, orderStatistic(all, p))
		} else if p > 1-step {
			value = max(value, orderStatistic(all, p))
		}
		values = append(values, value)
	}
	return values
}

// orderStatistic returns the value of rank p·(n+1) among n sorted ones. A new value from the same distribution is below
// it with the probability p.
func orderStatistic(sorted []float64, p float64) float64 {
	last := len(sorted) - 1
	at := min(max(float64(p*float64(len(sorted)+1))-1, 0), float64(last))
	i := int(at)
	return interpolate(sorted[i], sorted[min(i+1, last)], at-float64(i))
}
