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
	if sorted == nil && c.discrete() {
		return term{levels: c.values}
	} else if sorted == nil {
		return term{levels: GroupBy(c.Cells)}
	}
	slices.Sort(sorted)
	edges := buffer.Map(buffer.Sequence[int](bins), func(i int) float64 { return sorted[i*len(sorted)/bins] })
	// Outliers are clipped, since one of them would decide the slope.
	least, median, most := sorted[len(sorted)/100], sorted[len(sorted)/2], sorted[len(sorted)-1-len(sorted)/100]
	keys, line := make([]int32, len(c.Numbers)), make([]float64, len(c.Numbers))
	for row, x := range c.Numbers {
		if !math.IsNaN(x) {
			keys[row], line[row] = 1+below(edges, x), min(max(x, least), most)-median
		}
	}
	return term{regroup(keys, bins+2), line}
}

// below counts the edges that are less than a number. For the usual few, that is faster than a binary search, whose
// branches are hard to predict.
func below(edges []float64, x float64) (n int32) {
	for _, edge := range edges {
		n += int32(math.Float64bits(edge-x) >> 63)
	}
	return n
}

// foldTerm is a term in the rows of one fold: first those that it is fitted to, and then those that it predicts.
type foldTerm struct {
	levels   []int32
	weights  []float64 // by level, the factor that turns the sum of its residuals into its effect
	line     []float64 // centered in the training rows
	variance float64   // the sum of the squares of the line in the training rows, or 0 if there is no line
	sums     []float64 // by level
}

// set makes f a term in some rows, of which so many are for training. It keeps the buffers of f.
func (f *foldTerm) set(t term, rows []int, training int) {
	const priorRows = 8 // an effect is shrunk as if its level had so many more rows with the residual 0
	f.levels = buffer.Gather(f.levels, t.levels.of, rows)
	f.weights, f.sums = buffer.Zeros(f.weights, len(t.levels.sizes)), buffer.Resize(f.sums, len(t.levels.sizes))
	for _, level := range f.levels[:training] {
		f.weights[level]++
	}
	for level, count := range f.weights {
		f.weights[level] = 1 / (count + priorRows)
	}
	f.variance = 0
	if t.line == nil {
		return
	}
	f.line = buffer.Gather(f.line, t.line, rows)
	mean := linalg.Sum(f.line[:training]) / float64(training)
	for i := range f.line {
		f.line[i] -= mean
	}
	variance := linalg.Dot(f.line[:training], f.line[:training])
	if variance > 1e-9*mean*mean*float64(training) { // else only rounding errors vary
		f.variance = variance
	}
}

// fit subtracts from all residuals what the term explains in those of the training rows.
func (f *foldTerm) fit(residuals []float64, training int) {
	if f.variance > 0 {
		slope := linalg.Dot(f.line[:training], residuals[:training]) / f.variance
		for i, x := range f.line {
			residuals[i] -= float64(slope * x)
		}
	}
	sums := f.sums
	clear(sums)
	for i, level := range f.levels[:training] {
		sums[level] += residuals[i]
	}
	for level, weight := range f.weights {
		sums[level] *= weight
	}
	for i, level := range f.levels {
		residuals[i] -= sums[level]
	}
}

// validate fits a model to the rows of the other folds for each fold from 0 to folds-1. For each target, it returns the
// residuals of the rows that the model has not seen. Rows of further folds are always trained on, and those of negative
// ones never. Both keep the residual 0.
func validate(terms []term, targets [][]float64, foldOf []int, folds int) [][]float64 {
	const sweeps, mostRows = 2, 5000
	unseen := buffer.Map(targets, func(target []float64) []float64 { return make([]float64, len(target)) })
	model := make([]foldTerm, len(terms))
	rows := make([]int, 0, len(foldOf))
	var residuals []float64
	for fold := range folds {
		rows = rows[:0]
		for row := 0; row < len(foldOf); row += 1 + len(foldOf)/mostRows {
			if foldOf[row] != fold && foldOf[row] >= 0 {
				rows = append(rows, row)
			}
		}
		training := len(rows)
		for row, of := range foldOf {
			if of == fold {
				rows = append(rows, row)
			}
		}
		for i, t := range terms {
			model[i].set(t, rows, training)
		}
		for output, target := range targets {
			residuals = buffer.Gather(residuals, target, rows)
			mean := meanOf(target, rows[:training])
			for i := range residuals {
				residuals[i] -= mean
			}
			for i := range sweeps * len(model) {
				model[i%len(model)].fit(residuals, training)
			}
			for i := training; i < len(rows); i++ {
				unseen[output][rows[i]] = residuals[i]
			}
		}
	}
	return unseen
}

func meanOf(values []float64, rows []int) float64 {
	sum := 0.0
	for _, row := range rows {
		sum += values[row]
	}
	return sum / float64(max(1, len(rows)))
}
