package softmax

import (
	"parley/internal/linalg"
	"parley/internal/rows/batch"
)

// Hessian adds the upper triangle of the undamped Hessian row by row. Tests use it as a reference.
func (m *Model) Hessian(rows *batch.CSR, keep func(i int) bool, point []float32, gradient, hessian []float64) (n int64, loss float64) {
	n, loss = m.Accumulate(rows, keep, point, gradient, nil, nil)
	classes := len(m.labels)
	p, q, scaled := make([]float64, classes), make([]float64, classes), make([]float64, classes)
	var columns []uint32
	var values []float32
	for i := range rows.Labels {
		if !keep(i) {
			continue
		}
		index, x, _ := m.margins(p, rows, i, point)
		m.loss.PrepareHessian(p, m.class(rows.Labels[i]))
		columns, values = append(columns[:0], index...), append(values[:0], x...)
		columns, values = append(columns, uint32(len(point)/classes-1)), append(values, 1) // the bias
		for k := range classes {
			clear(q)
			q[k] = 1
			m.loss.HessianProduct(q, p, batch.Weight(rows.Weights, i))
			for j, column := range columns {
				key := int(column)*classes + k
				for l, c := range q {
					scaled[l] = float64(c * float64(values[j]))
				}
				linalg.ScatterRows(hessian[key*len(point):][:len(point)], columns[j:], values[j:], scaled)
			}
		}
	}
	return n, loss
}
