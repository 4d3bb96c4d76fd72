package linear

import (
	"parley/internal/linalg"
	"parley/internal/linalg/gram"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// This file has the sums over rows that full-batch optimizers, such as package newton, ask the workers for: the
// gradient, the Hessian or its diagonal, and Hessian-vector products. Package trainer calls them in each pass. They use
// m.smooth, which is the loss with its corner rounded if it has one, as the hinge and pinball losses do. They leave the
// penalty to the servers.
//
// Every vector has an element for each column, and then one for the bias. keep selects the rows that count, such as
// those outside a validation fold. With x a row's values followed by 1, and h the second derivative of its loss times
// its weight, the Hessian is the sum of h·x·xᵀ. A row's margin is x times the weights, and the derivatives of its loss
// are with respect to that. Columns beyond those of the model are unknown, and ignored.

// Accumulate implements trainer.GradientAccumulator. It adds the rows' gradients at weights to gradient, and returns
// their number and loss. It also adds the Hessian's diagonal to diagonal, and stores each row's h in rowHessians,
// unless these are nil.
func (m *Model) Accumulate(rows *batch.CSR, keep func(i int) bool, weights []float32,
	gradient, diagonal, rowHessians []float64) (n int64, loss float64) {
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
	m.eachDerived(rows, keep, weights, func(i int, margin, l, g, h float64) {
		n++
		loss += l
		// Known returns the row without its unknown columns.
		columns, values, _ := rows.Known(i, d)
		linalg.ScatterAxpy(gradient, columns, values, g)
		gradient[d] += g
		if visit != nil {
			visit(i, columns, values, margin, h)
		}
	})
	return n, loss
}

// eachDerived calls visit with each kept row in order: its margin, and its weighted loss with the first and the second
// derivative. It derives several rows at once, since the exponential function and the logarithm then take a tenth of
// the time.
func (m *Model) eachDerived(rows *batch.CSR, keep func(i int) bool, weights []float32,
	visit func(i int, margin, loss, gradient, hessian float64)) {
	eachGroup(rows, keep, weights, func(r *rowGroup) {
		n := r.size
		for k, i := range r.rows[:n] {
			r.labels[k] = rows.Labels[i]
		}
		r.gradients = r.margins
		objective.DeriveAll(m.smooth, r.losses[:n], r.gradients[:n], r.hessians[:n], r.labels[:n])
		for k, i := range r.rows[:n] {
			// The conversions keep the compiler from fusing a product with a sum, which would change the bits on some
			// processors.
			w := batch.Weight(rows.Weights, i)
			visit(i, r.margins[k], float64(w*r.losses[k]), float64(w*r.gradients[k]), float64(w*r.hessians[k]))
		}
	})
}

// RowHessianSize returns 1: a row's Hessian is a single number, the weighted second derivative of its loss.
func (m *Model) RowHessianSize() int { return 1 }

// RowHessians stores each row's weighted second derivative at a point in rowHessians.
func (m *Model) RowHessians(rowHessians []float64, rows *batch.CSR, point []float32) {
	all := func(int) bool { return true }
	m.eachDerived(rows, all, point, func(i int, _, _, _, h float64) { rowHessians[i] = h })
}

// Product implements trainer.HessianMultiplier. It adds the Hessian times direction to product, as the sum of
// h·(x·direction)·x, and returns the number of rows. rowHessians has each row's h.
func (m *Model) Product(rows *batch.CSR, keep func(i int) bool, rowHessians []float64, direction []float32,
	product []float64) (n int64) {
	d := len(product) - 1
	for i, c := range rowHessians {
		if !keep(i) {
			continue
		}
		n++
		// Known returns the row without its unknown columns.
		index, values, _ := rows.Known(i, d)
		c = float64(c * (linalg.GatherDot(index, values, direction) + float64(direction[d])))
		linalg.ScatterAxpy(product, index, values, c)
		product[d] += c
	}
	return n
}

// HasConstantHessian implements trainer.ConstantHessian.
func (m *Model) HasConstantHessian() bool { return objective.IsQuadratic(m.smooth) }

// DampedHessian implements trainer.DampedHessian. It is like Accumulate, but adds the whole Hessian to hessian. A row
// far from the decision boundary has next to no curvature, so a plain Newton step could throw it far across. If the
// loss is an objective.Barrier, one that is nearly linear on both sides of a corner, each row therefore gets further
// curvature, in proportion to damping and to the mean square of its values. That changes the steps, but neither the
// gradient nor the optimum.
func (m *Model) DampedHessian(rows *batch.CSR, keep func(i int) bool, point []float32, damping float64,
	gradient []float64, hessian *gram.Sum) (n int64, loss float64) {
	// barrier.Barrier gives the further curvature for a row's margin and label, at a damping of 1. It falls only as a
	// power of the distance from the corner: it is 1/(1+|margin|) for the logistic loss, and 1/((y·margin-1)² + 0.01)
	// for the hinge loss with the label y = ±1. MeanSquare counts the 1 of the bias as a value, and is capped at 2²⁰ so
	// that a huge row cannot make all steps vanish.
	barrier, damps := m.smooth.(objective.Barrier)
	return m.accumulate(rows, keep, point, gradient, func(i int, columns []uint32, values []float32, margin, h float64) {
		if damps && damping > 0 {
			h += float64(damping * gram.MeanSquare(values) * barrier.Barrier(margin, rows.Labels[i]) *
				batch.Weight(rows.Weights, i))
		}
		hessian.Add(columns, values, h)
	})
}
