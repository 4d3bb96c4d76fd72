package survey

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"parley/internal/linalg/buffer"
)

// This file has small functions on the values of sampled rows.

// standardized returns numbers with mean 0 and variance 1. NaN becomes 0, as in training.
func standardized(xs []float64) []float64 {
	mean, variance := stat.PopMeanVariance(slices.DeleteFunc(slices.Clone(xs), math.IsNaN), nil)
	out := make([]float64, len(xs))
	for i, x := range xs {
		if !math.IsNaN(x) && variance > 0 {
			out[i] = (x - mean) / math.Sqrt(variance)
		}
	}
	return out
}

// pick returns the values of some rows.
func pick[T any](values []T, rows []int) []T { return buffer.Gather([]T{}, values, rows) }
