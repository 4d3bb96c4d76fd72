package related

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// This file has the simple model whose scores a Gap compares. It is additive, and fitted by backfitting with the
// squared loss, which takes a few milliseconds.

// A term is what a column adds to a prediction: an effect for each category or bin, and for numbers also a line.
type term struct {
	levels *Groups
	line   []float64 // by row, about 0 for a typical number; nil for categories
}

// newTerm returns the term of a column. Numbers get up to so many quantile bins, and one more if they are missing.
func newTerm(c Column, bins int) term {
	const sampled = 500
	var sorted []float64
	for row := 0; row < len(c.Numbers); row += 1 + len(c.Numbers)/sampled {
		if x := c.Numbers[row]; linalg.FiniteScalar(x) {
			sorted = append(sorted, x)
		}
	}
	if sorted == nil {
		return term{levels: GroupBy(c.Cells)}
	}
	slices.Sort(sorted)
	edges := buffer.Map(buffer.Sequence[int](bins), func(i int) float64 { return sorted[i*len(sorted)/bins] })
	// Outliers are clipped, since one of them would decide the slope.
	least, median, most := sorted[len(sorted)/100], sorted[len(sorted)/2], sorted[len(sorted)-1-len(sorted)/100]
	keys, line := make([]uint32, len(c.Numbers)), make([]float64, len(c.Numbers))
	for row, x := range c.Numbers {
		if !math.IsNaN(x) {
			bin, _ := slices.BinarySearch(edges, x)
			keys[row], line[row] = uint32(1+bin), min(max(x, least), most)-median
		}
	}
	return term{GroupBy(keys), line}
}

// fit subtracts from the residuals of all rows what the term explains in the training rows.
func (t term) fit(residuals []float64, training []int) {
	const priorRows = 8 // an effect is shrunk as if its level had so many more rows with the residual 0
	if t.line != nil {
		var x, xx, xy float64
		for _, row := range training {
			x, xx, xy = x+t.line[row], xx+float64(t.line[row]*t.line[row]), xy+float64(t.line[row]*residuals[row])
		}
		mean := x / float64(len(training))
		if variance := xx - float64(mean*x); variance > 1e-9*xx {
			slope := (xy - float64(meanOf(residuals, training)*x)) / variance
			for row := range residuals {
				residuals[row] -= float64(slope * (t.line[row] - mean))
			}
		}
	}
	sums, rows := make([]float64, len(t.levels.sizes)), make([]float64, len(t.levels.sizes))
	for _, row := range training {
		sums[t.levels.of[row]] += residuals[row]
		rows[t.levels.of[row]]++
	}
	for row, level := range t.levels.of {
		residuals[row] -= sums[level] / (rows[level] + priorRows)
	}
}

// validate fits a model to the rows of the other folds for each fold from 0 to folds-1, and returns the residuals of
// the rows that it has not seen. Rows of further folds are always trained on, and keep the residual 0.
func validate(terms []term, target []float64, foldOf []int, folds int) []float64 {
	const sweeps, mostRows = 2, 5000
	unseen := make([]float64, len(target))
	for fold := range folds {
		var training []int
		for row := 0; row < len(target); row += 1 + len(target)/mostRows {
			if foldOf[row] != fold {
				training = append(training, row)
			}
		}
		mean := meanOf(target, training)
		residuals := buffer.Map(target, func(y float64) float64 { return y - mean })
		for _, t := range slices.Repeat(terms, sweeps) {
			t.fit(residuals, training)
		}
		for row, x := range residuals {
			if foldOf[row] == fold {
				unseen[row] = x
			}
		}
	}
	return unseen
}

func meanOf(values []float64, rows []int) float64 {
	return linalg.Sum(buffer.Gather(nil, values, rows)) / float64(max(1, len(rows)))
}
