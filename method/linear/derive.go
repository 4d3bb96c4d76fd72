package linear

import (
	"parley/internal/batch"
	"parley/internal/linalg"
)

// At returns the loss of a row at a margin, and the first and second derivative that Newton's method uses.
func (m *Model) At(margin float64, label float32) (loss, slope, curvature float64) {
	switch l := m.smooth.(type) { // the commonest losses are inlined
	case squared:
		loss, slope = l.at(margin, label)
		return loss, slope, 1
	case logistic:
		return l.curved(margin, label)
	case curvedLoss:
		return l.curved(margin, label)
	}
	loss, slope = m.smooth.at(margin, label)
	return loss, slope, m.smooth.curvature(margin, label)
}

// Offset returns the part of row i's margin that no parameter affects.
func Offset(rows *batch.CSR, i int) float64 { return linalg.WithExposure(0, rows.Exposure, i) }
