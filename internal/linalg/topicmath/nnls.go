package topicmath

import (
	"slices"

	"parley/internal/linalg"
)

// Lanes is the number of problems that a LeastSquares solves at once.
const Lanes = 64

// LeastSquares solves non-negative least squares problems that share a Gram matrix G:
//
//	minimize ½ xᵀ(G + l2·I)x - bᵀx over x ≥ 0
//
// It is immutable.
type LeastSquares struct {
	gram    []float32 // with zeros on the diagonal
	inverse []float32 // of the diagonal, or 0
}

// NewLeastSquares returns a solver for a symmetric n×n Gram matrix and the L2 strength l2. An unknown whose diagonal
// element plus l2 is 0 is set to 0.
func NewLeastSquares(gram []float64, n int, l2 float64) *LeastSquares {
	s := &LeastSquares{gram: linalg.Singles(gram[:n*n]), inverse: make([]float32, n)}
	for k := range n {
		if d := gram[k*n+k] + float64(l2); d > 1e-30 {
			s.inverse[k] = float32(1 / d)
		}
		s.gram[k*n+k] = 0
	}
	return s
}

// Sweep is a pass of coordinate descent over Lanes problems. Element k of problem i is at k*Lanes+i of x
// and b. It returns the largest change, and the largest element of x.
func (s *LeastSquares) Sweep(x, b []float32) (change, largest float32) {
	n := len(s.inverse)
	if len(x) != n*Lanes || len(b) != len(x) {
		panic(badLength)
	}
	if useSIMD {
		var lanes [2][8]float32
		sweepSIMD(&x[0], &b[0], &s.gram[0], &s.inverse[0], n, n, &lanes)
		return slices.Max(lanes[0][:]), slices.Max(lanes[1][:])
	}
	for k := range n {
		var sums [Lanes]float32
		for j, g := range s.gram[k*n : (k+1)*n] {
			for i, other := range x[j*Lanes : (j+1)*Lanes] {
				sums[i] += float32(g * other)
			}
		}
		for i, sum := range sums {
			at := k*Lanes + i
			next := float32((b[at] - sum) * s.inverse[k])
			if !(next > 0) {
				next = 0
			}
			change, largest, x[at] = max(change, next-x[at], x[at]-next), max(largest, next), next
		}
	}
	return change, largest
}

// Solve calls Sweep until the largest change is at most tolerance times the largest element of x, but at most sweeps
// times.
func (s *LeastSquares) Solve(x, b []float32, tolerance float32, sweeps int) {
	for range sweeps {
		if change, largest := s.Sweep(x, b); change <= tolerance*largest {
			return
		}
	}
}
