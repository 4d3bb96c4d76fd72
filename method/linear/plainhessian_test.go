package linear

import (
	"parley/internal/linalg"
	"parley/internal/rows/batch"
)

// Hessian adds the upper triangle of the undamped Hessian row by row. Tests use it as a reference.
func (m *Model) Hessian(rows *batch.CSR, keep func(i int) bool, point []float32, gradient, hessian []float64) (n int64, loss float64) {
	d := len(point) - 1
	return m.accumulate(rows, keep, point, gradient, func(_ int, columns []uint32, values []float32, _, h float64) {
		linalg.ScatterOuter(hessian, d+1, columns, values, h)
		for j, column := range columns {
			hessian[int(column)*(d+1)+d] += float64(h * float64(values[j]))
		}
		hessian[d*(d+1)+d] += h
	})
}
