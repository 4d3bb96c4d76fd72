package linear

import (
	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/metric"
)

// Evaluate adds the rows for which keep holds to a summary. weights are those of
// d columns, then the bias; nonzeros in columns beyond d are ignored, and
// counted as Unknown.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	margins := make([]float64, 0, rows.Rows())
	labels := make([]float32, 0, rows.Rows())
	var importance, exposure []float32 // of the kept rows, nil for ones
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		margin, unknown := marginOf(rows, i, weights)
		margin = linalg.WithExposure(margin, rows.Exposure, i)
		into.Unknown += int64(unknown)
		margins, labels = append(margins, margin), append(labels, label)
		if rows.Weights != nil {
			importance = append(importance, rows.Weights[i])
		}
		if rows.Exposure != nil {
			exposure = append(exposure, rows.Exposure[i])
		}
	}
	m.loss.observe(into, margins, labels, importance, exposure)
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
	fused, _ := m.smooth.(curvedLoss)
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		margin, unknown := marginOf(rows, i, weights)
		margin = linalg.WithExposure(margin, rows.Exposure, i)
		var l, slope, curvature float64
		if fused != nil {
			l, slope, curvature = fused.curved(margin, label)
		} else if l, slope = m.smooth.at(margin, label); bend != nil {
			curvature = m.smooth.curvature(margin, label)
		}
		weight := 1.0
		if rows.Weights != nil {
			weight = float64(rows.Weights[i])
			l, slope = float64(l*weight), float64(slope*weight)
		}
		n, loss = n+1, loss+l
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]-uint32(unknown)
		linalg.ScatterAxpy(gradient, rows.Columns[lo:hi], rows.Values[lo:hi], slope)
		gradient[d] += slope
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
		curves[i] = m.curvature(rows, i, margin)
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

// curvature returns the second derivative of row i's loss at a margin, times the row's
// weight.
func (m *Model) curvature(rows *batch.CSR, i int, margin float64) float64 {
	c := m.smooth.curvature(linalg.WithExposure(margin, rows.Exposure, i), rows.Labels[i])
	if rows.Weights != nil {
		c = float64(c * float64(rows.Weights[i]))
	}
	return c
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
		dst = append(dst, float32(m.loss.mean(linalg.WithExposure(margin, rows.Exposure, i))))
	}
	return dst
}

// marginOf returns a row's margin and the number of its unknown columns, which
// are the last ones.
func marginOf(rows *batch.CSR, i int, weights []float32) (margin float64, unknown int) {
	d := len(weights) - 1
	index, values, unknown := rows.Known(i, d)
	return linalg.GatherDot(index, values, weights) + float64(weights[d]), unknown
}
