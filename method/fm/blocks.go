package fm

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// AccumulateBlocks adds the negative gradient and the diagonal Hessian block of some columns to sums, for methods that
// solve for each column separately. A row's margin is linear in one column's weight and factors, with the derivatives
//
//	h = x·(1, Σ over the other columns i of v_i·x_i)
//
// So it sums descent·h and hessian·h·hᵀ, where descent is the negative derivative of the loss and hessian is the bound
// of objective.Bounded. If a row has several of the columns, they are all updated at once. To keep that combined step
// from overshooting, hessian is multiplied by their number, and the products of their factors are bounded by their
// squares.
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
		descent, hessian := -gradient, bounded.HessianBound(margin)
		if rows.Weights != nil {
			w := float64(rows.Weights[i])
			l, descent, hessian = float64(l*w), float64(descent*w), float64(hessian*w)
		}
		loss += l
		if bias != param.NoPlace {
			sums[int(bias)*width] += descent
			sums[int(bias)*width+stride] += hessian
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
			linalg.AddCurvature(at, stride, x, twice, descent, float64(hessian*together))
			if together > 1 { // bound the interaction between the factors of columns that move together
				own := float64(math.Abs(descent) * float64(float64(x*x)*(together-1)))
				for f := range factors {
					at[2*stride+1+f] += own
				}
			}
		}
	}
	return n, loss
}
