package linear

import (
	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/metric"
	"parley/internal/objective"
)

// Evaluate adds the rows for which keep holds to a summary. weights are those of
// d columns, then the bias; nonzeros in columns beyond d are ignored, and
// counted as Unknown.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	scored := objective.NewScored(rows.Rows())
	for i := range rows.Labels {
		if keep(i) {
			margin, unknown := marginOf(rows, i, weights)
			into.Unknown += int64(unknown)
			scored.Add(rows, i, margin)
		}
	}
	m.loss.Observe(into, scored)
}

// Accumulate adds the gradient of the sum of the losses of the rows for which keep
// holds, each times its weight: to column j the sum over the rows i, in their order,
// of weight_i · loss'(margin_i) · x_ij in float64. To the diagonal of the Hessian,
// unless it is nil, it adds the sum of weight_i · curvature(margin_i) · x_ij². All
// have d columns, then the bias; nonzeros in columns beyond d are ignored. Curves are set
// as by Curve, of these rows alone, unless they are nil. It returns how many rows there were,
// and the sum of their losses.
func (m *Model) Accumulate(rows *batch.CSR, keep func(i int) bool, weights []float32, gradient, diagonal, curves []float64) (n int64, loss float64) {
	if diagonal == nil && curves == nil {
		return m.accumulate(rows, keep, weights, gradient, nil)
	}
	return m.accumulate(rows, keep, weights, gradient, func(i int, columns []uint32, values []float32, curvature float64) {
		if curves != nil {
			curves[i] = curvature
		}
		if diagonal == nil {
			return
		}
		linalg.ScatterSquares(diagonal, columns, values, curvature)
		diagonal[len(diagonal)-1] += curvature
	})
}

// accumulate is Accumulate that hands each row over with its curvature.
func (m *Model) accumulate(rows *batch.CSR, keep func(i int) bool, weights []float32, gradient []float64, bend func(i int, columns []uint32, values []float32, curvature float64)) (n int64, loss float64) {
	d := len(weights) - 1
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		margin, unknown := marginOf(rows, i, weights)
		l, g, curvature := m.smooth.Derivatives(margin, label)
		weight := 1.0
		if rows.Weights != nil {
			weight = float64(rows.Weights[i])
			l, g = float64(l*weight), float64(g*weight)
		}
		n, loss = n+1, loss+l
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]-uint32(unknown)
		linalg.ScatterAxpy(gradient, rows.Columns[lo:hi], rows.Values[lo:hi], g)
		gradient[d] += g
		if bend != nil {
			bend(i, rows.Columns[lo:hi], rows.Values[lo:hi], float64(curvature*weight))
		}
	}
	return n, loss
}

// Curves is 1: the second derivative of the row's loss at its margin, times its weight.
func (m *Model) Curves() int { return 1 }

// Curve sets the curves of all rows at a point.
func (m *Model) Curve(curves []float64, rows *batch.CSR, point []float32) {
	for i := range rows.Labels {
		margin, _ := marginOf(rows, i, point)
		curves[i] = m.smooth.Hessian(margin, rows.Labels[i]) * batch.Weight(rows.Weights, i)
	}
}

// Product adds the Hessian of the sum of the losses at the point that the curves are of,
// times a direction: with q_i the product of row i and the direction, to column j the sum
// over the rows i of curve_i · q_i · x_ij. It returns how many rows there were.
func (m *Model) Product(rows *batch.CSR, keep func(i int) bool, curves []float64, direction []float32, product []float64) (n int64) {
	d := len(product) - 1
	for i, c := range curves {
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

// Hessian is Accumulate with the Hessian in place of its diagonal, column by column, from
// the diagonal on.
func (m *Model) Hessian(rows *batch.CSR, keep func(i int) bool, point []float32, gradient, hessian []float64) (n int64, loss float64) {
	d := len(point) - 1
	return m.accumulate(rows, keep, point, gradient, func(_ int, columns []uint32, values []float32, curvature float64) {
		linalg.ScatterOuter(hessian, d+1, columns, values, curvature)
		for j, column := range columns {
			hessian[int(column)*(d+1)+d] += float64(curvature * float64(values[j]))
		}
		hessian[d*(d+1)+d] += curvature
	})
}

// Predict appends a prediction a row to dst: the probability of the positive
// class, of hinge the margin, or the mean. Weights are as in Evaluate.
func (m *Model) Predict(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	for i := range rows.Rows() {
		margin, _ := marginOf(rows, i, weights)
		dst = append(dst, float32(m.loss.Link.Inverse(margin)))
	}
	return dst
}

// marginOf returns a row's margin and the number of its unknown columns, which
// are the last ones.
func marginOf(rows *batch.CSR, i int, weights []float32) (margin float64, unknown int) {
	d := len(weights) - 1
	index, values, unknown := rows.Known(i, d)
	margin = linalg.GatherDot(index, values, weights) + float64(weights[d])
	return linalg.WithExposure(margin, rows.Exposure, i), unknown
}
