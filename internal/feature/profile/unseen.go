package profile

import (
	"cmp"
	"math"

	"parley/internal/linalg"
)

// EstimateDistinct estimates the distinct values of the whole data from an excerpt of so many rows, in which the column
// has the given numbers of distinct values and of cells. It counts the runs of each value instead of its rows, since a
// value that fills one place of a sorted file says nothing about the others.
func (v *Values) EstimateDistinct(distinct, cells, rows int64, scale float64) int64 {
	all := math.Round(float64(cells) * scale)
	var f [mostRuns + 1]float64
	recurs := false
	for i := range v.entries {
		f[v.entries[i].runs]++
		recurs = recurs || v.entries[i].rows > 1
	}
	if !recurs {
		return int64(all)
	}
	// A full table lacks the values whose runs all came late.
	late := 1 - float64(v.lastInsert+1)/float64(rows)
	for k, missed := 1, late; k < len(f) && v.uncounted != nil; k++ {
		f[k] /= 1 - missed
		missed = float64(missed * late)
	}
	return int64(min(all, float64(distinct)+unseenValues(f[1], f[2], f[3], scale-1)))
}

// unseenValues estimates how many new values t further samples would have, if f1, f2 and f3 values occur once, twice
// and three times in one. In Fisher's model of species the frequencies have a gamma distribution, which includes
// Zipf's law: (k+1) f(k+1) / f(k) = (k+a) p. If they are even, p is 0, and Chao's estimator for a finite population
// applies.
func unseenValues(f1, f2, f3, t float64) float64 {
	if f1 == 0 {
		return 0
	}
	ratio := 2 * f2 / f1
	p := min(1, 3*f3/max(1, f2)-ratio)
	if p <= 0 {
		return f1 / (ratio + 1/t)
	}
	a := cmp.Or(ratio/p-1, 1e-6)
	return f1 * (1 - float64(linalg.Exp(float64(-a*linalg.Log(1+float64(p*t)))))) / (a * p)
}
