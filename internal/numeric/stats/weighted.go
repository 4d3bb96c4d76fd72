package stats

import (
	"cmp"
	"math"
	"slices"
)

// Moments accumulates a weighted mean and variance. It is much smaller and faster than ExactMoments, but its rounding
// depends on the order of the values. Sums are relative to the first value, so that a large mean costs no digits.
type Moments struct {
	Count                       int64
	First, Weight, sum, squares float64
	Min, Max                    float64
}

// Add adds the value x with the weight w.
func (m *Moments) Add(x, w float64) {
	m.Count++
	if m.Count == 1 {
		m.First, m.Min, m.Max = x, x, x
	}
	d := x - m.First
	m.Weight += w
	m.sum += float64(w * d)
	m.squares += float64(float64(w*d) * d)
	if x < m.Min { // min and max, which care for NaN and -0, take several times as long
		m.Min = x
	} else if x > m.Max {
		m.Max = x
	}
}

// MeanDeviation returns the weighted mean and population standard deviation.
func (m *Moments) MeanDeviation() (mean, deviation float64) {
	shift := m.sum / m.Weight
	return m.First + shift, math.Sqrt(max(0, m.squares/m.Weight-float64(shift*shift)))
}

// RootMeanSquare returns the square root of the weighted mean of the squares.
func (m *Moments) RootMeanSquare() float64 {
	mean, deviation := m.MeanDeviation()
	return math.Sqrt(float64(mean*mean) + float64(deviation*deviation))
}

// Weighted is a value with a weight.
type Weighted struct{ Value, Weight float64 }

// WeightedQuantile returns the smallest value whose cumulative weight reaches a share of the total. It sorts all.
func WeightedQuantile(all []Weighted, share float64) float64 {
	slices.SortFunc(all, func(a, b Weighted) int {
		return cmp.Or(cmp.Compare(a.Value, b.Value), cmp.Compare(a.Weight, b.Weight))
	})
	rest := 0.0
	for _, x := range all {
		rest += x.Weight
	}
	rest = float64(rest * share)
	for _, x := range all {
		rest -= x.Weight
		if rest <= 0 {
			return x.Value
		}
	}
	return all[len(all)-1].Value
}
