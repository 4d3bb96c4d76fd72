package fm

import (
	"math"

	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/objective"
	"parley/internal/param"
)

// AccumulateBlocks adds what rows say of the parameters of some columns, as methods need it that
// solve for each column by itself. The margin of a row is linear in the parameters of one
// of its columns. It has the derivatives
//
//	h = x·(1, Σ over the other columns i of v_i·x_i)
//
// there, so the sums of slope·h and of curve·h·hᵀ are all that there is to know. Here slope is that
// towards a smaller loss. If a row has several of the columns, they move at the same time. Then
// curve counts for each of them as often as there are such columns, and the products of their own
// factors are bounded by the squares of these: so the steps of all together are not too long.
//
// For two classes the curve is that of the quadratic bound of the logistic loss that touches
// it at the margin (Jaakkola, Jordan, "Bayesian parameter estimation via variational methods", 2000).
func (m *Model) AccumulateBlocks(rows *batch.CSR, keep func(i int) bool, point []float32, places []uint32, sums []float64) (n int64, loss float64) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	width, d := 1+m.settings.Rank, len(places)-1
	stride := len(sums) / param.Blocks(width).Pushed(0)
	twice := make([]float64, 2*m.settings.Rank)
	bias := places[d]
	bounded := m.smooth.(objective.Bounded)
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		n++
		margin, unknown := m.margin(s, rows, i, point)
		l, gradient := m.smooth.Gradient(margin, label)
		slope, curve := -gradient, bounded.HessianBound(margin)
		if rows.Weights != nil {
			w := float64(rows.Weights[i])
			l, slope, curve = float64(l*w), float64(slope*w), float64(curve*w)
		}
		loss += l
		if bias != param.NoPlace {
			sums[int(bias)*width] += slope
			sums[int(bias)*width+stride] += curve
		}
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]-uint32(unknown)
		together := 0.0
		for _, c := range rows.Columns[lo:hi] {
			if places[c] != param.NoPlace {
				together++
			}
		}
		if together == 0 {
			continue
		}
		for j, c := range rows.Columns[lo:hi] {
			if places[c] == param.NoPlace {
				continue
			}
			x := float64(rows.Values[int(lo)+j])
			factors, others := point[int(c)*width+1:][:len(twice)/2], s.sums[:len(twice)/2]
			again := twice[len(factors):][:len(factors)]
			for f, v := range factors {
				h := float64(x * (float64(others[f]) - float64(x*float64(v))))
				twice[f], again[f] = h, h
			}
			at := sums[int(places[c])*width:]
			linalg.AddCurvature(at, stride, x, twice, slope, float64(curve*together))
			if together > 1 { // the products of the columns' own factors change too
				own := float64(math.Abs(slope) * float64(float64(x*x)*(together-1)))
				for f := range factors {
					at[2*stride+1+f] += own
				}
			}
		}
	}
	return n, loss
}
