package softmax

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/gram"
	"parley/internal/rows/batch"
)

// RowHessianSize implements trainer.HessianMultiplier.
func (m *Model) RowHessianSize() int { return len(m.labels) }

// RowHessians implements trainer.HessianMultiplier.
func (m *Model) RowHessians(rowHessians []float64, rows *batch.CSR, point []float32) {
	for i := range rows.Labels {
		p := rowHessians[i*len(m.labels):][:len(m.labels)]
		m.margins(p, rows, i, point)
		// Avoid m.class, which panics: rows that are not trained on may have any label.
		y, _ := slices.BinarySearch(m.labels, rows.Labels[i])
		m.loss.PrepareHessian(p, y)
	}
}

// Product implements trainer.HessianMultiplier.
func (m *Model) Product(rows *batch.CSR, keep func(i int) bool, rowHessians []float64, direction []float32, product []float64) (n int64) {
	classes := len(m.labels)
	q, bias := make([]float64, classes), len(product)-classes
	for i := range rows.Labels {
		if !keep(i) {
			continue
		}
		n++
		index, values, _ := m.margins(q, rows, i, direction)
		m.loss.HessianProduct(q, rowHessians[i*classes:][:classes], batch.Weight(rows.Weights, i))
		linalg.ScatterRows(product, index, values, q)
		for k, c := range q {
			product[bias+k] += c
		}
	}
	return n
}

// DampedHessian implements trainer.DampedHessian.
func (m *Model) DampedHessian(rows *batch.CSR, keep func(i int) bool, point []float32, damping float64, gradient []float64,
	hessian *gram.Sum) (n int64, loss float64) {
	classes := len(m.labels)
	d, width := len(point)/classes-1, (classes+3)&^3 // pad the classes to a multiple of 4 for the SIMD kernels
	weights, sums := make([]float32, (d+1)*width), make([]float64, (d+1)*width)
	for j := range d + 1 {
		copy(weights[j*width:], point[j*classes:][:classes])
	}
	margins, g, h := make([]float64, width), make([]float64, width), make([]float64, classes*(classes+1)/2)
	biases := linalg.Doubles(weights[d*width:])
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		n++
		copy(margins, biases)
		index, values, _ := rows.Known(i, d)
		linalg.AddRows(margins, index, values, weights)
		weight := batch.Weight(rows.Weights, i)
		l := m.loss.Derivatives(g[:classes], h, margins[:classes], m.class(label), weight, damping*gram.MeanSquare(values))
		loss += float64(weight * l)
		for k := range g {
			g[k] = float64(g[k] * weight)
			sums[d*width+k] += g[k]
		}
		linalg.ScatterRows(sums, index, values, g)
		hessian.Add(index, values, h...)
	}
	for j := range d + 1 {
		linalg.AddScaled(gradient[j*classes:][:classes], sums[j*width:][:classes], 1)
	}
	return n, loss
}

// Derive returns the loss of a row, and overwrites its margins with the gradient. It sets diagonal to the diagonal of
// the Hessian.
func (m *Model) Derive(margins, diagonal []float64, label float32) (loss float64) {
	class := m.class(label)
	loss = m.loss.Gradient(margins, class)
	copy(diagonal, margins)
	m.loss.HessianDiagonal(diagonal, class)
	return loss
}
