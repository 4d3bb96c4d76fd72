package linear

import (
	"parley/internal/linalg"
	"parley/internal/linalg/gram"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// Accumulate implements trainer.GradientAccumulator.
func (m *Model) Accumulate(rows *batch.CSR, keep func(i int) bool, weights []float32, gradient, diagonal, rowHessians []float64) (n int64, loss float64) {
	if diagonal == nil && rowHessians == nil {
		return m.accumulate(rows, keep, weights, gradient, nil)
	}
	return m.accumulate(rows, keep, weights, gradient, func(i int, columns []uint32, values []float32, _, h float64) {
		if rowHessians != nil {
			rowHessians[i] = h
		}
		if diagonal == nil {
			return
		}
		linalg.ScatterSquares(diagonal, columns, values, h)
		diagonal[len(diagonal)-1] += h
	})
}

// accumulate adds the rows' gradients to gradient, and returns their number and loss. Unless visit is nil, it calls it
// with each row, its margin and its weighted second derivative.
func (m *Model) accumulate(rows *batch.CSR, keep func(i int) bool, weights []float32, gradient []float64,
	visit func(i int, columns []uint32, values []float32, margin, h float64)) (n int64, loss float64) {
	d := len(weights) - 1
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		margin, unknown := marginOf(rows, i, weights)
		l, g, h := m.smooth.Derivatives(margin, label)
		weight := 1.0
		if rows.Weights != nil {
			weight = float64(rows.Weights[i])
			l, g = float64(l*weight), float64(g*weight)
		}
		n++
		loss += l
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]-uint32(unknown)
		linalg.ScatterAxpy(gradient, rows.Columns[lo:hi], rows.Values[lo:hi], g)
		gradient[d] += g
		if visit != nil {
			visit(i, rows.Columns[lo:hi], rows.Values[lo:hi], margin, float64(h*weight))
		}
	}
	return n, loss
}

// RowHessianSize returns 1: a row's Hessian is a single number, the weighted second derivative of its loss.
func (m *Model) RowHessianSize() int { return 1 }

// RowHessians stores each row's weighted second derivative at a point in rowHessians.
func (m *Model) RowHessians(rowHessians []float64, rows *batch.CSR, point []float32) {
	for i := range rows.Labels {
		margin, _ := marginOf(rows, i, point)
		rowHessians[i] = objective.Hessian(m.smooth, margin, rows.Labels[i]) * batch.Weight(rows.Weights, i)
	}
}

// Product implements trainer.HessianMultiplier.
func (m *Model) Product(rows *batch.CSR, keep func(i int) bool, rowHessians []float64, direction []float32, product []float64) (n int64) {
	d := len(product) - 1
	for i, c := range rowHessians {
		if !keep(i) {
			continue
		}
		n++
		index, values, _ := rows.Known(i, d)
		c = float64(c * (linalg.GatherDot(index, values, direction) + float64(direction[d])))
		linalg.ScatterAxpy(product, index, values, c)
		product[d] += c
	}
	return n
}

// DampedHessian implements trainer.DampedHessian.
func (m *Model) DampedHessian(rows *batch.CSR, keep func(i int) bool, point []float32, damping float64, gradient []float64,
	hessian *gram.Sum) (n int64, loss float64) {
	corner, damps := m.smooth.(objective.Barrier)
	return m.accumulate(rows, keep, point, gradient, func(i int, columns []uint32, values []float32, margin, h float64) {
		if damps && damping > 0 {
			h += float64(damping * gram.MeanSquare(values) * corner.Barrier(margin, rows.Labels[i]) * batch.Weight(rows.Weights, i))
		}
		hessian.Add(columns, values, h)
	})
}
