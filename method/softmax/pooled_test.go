package softmax

import (
	"testing"

	"parley/internal/rows/batch"
)

func TestPoolDiagonal(t *testing.T) {
	m, err := New(Settings{Labels: []float32{0, 1, 2}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	m.PoolDiagonal()
	rows, diagonal := &batch.CSR{Offsets: []uint32{0, 0}, Labels: []float32{0}}, make([]float64, 3)
	m.Accumulate(rows, func(int) bool { return true }, []float32{0, 0, -9}, make([]float64, 3), diagonal, nil)
	if diagonal[2] != diagonal[0] || diagonal[2] < 0.1 {
		t.Errorf("the rare class has another curvature than the others: %v", diagonal)
	}
}
