package nmf

import (
	"slices"

	"parley/internal/linalg"
)

// ExactGram returns AᵀA in float64 arithmetic, for a row-major matrix A with k columns.
func ExactGram(a []float32, k int) []float64 {
	gram := make([]float64, k*k)
	addExactGram(gram, a, k)
	return gram
}

// addExactGram adds ExactGram to gram. Its chunks divide trainer.ScanAlignment, so a scan gives the same bits.
func addExactGram(gram []float64, a []float32, k int) {
	for some := range slices.Chunk(a, 64*k) {
		linalg.AddMulTransposed(gram, some, k, k, linalg.Doubles(some), k)
	}
}

// ExactSolver minimizes ½·xᵀ(Gram + L2·I)x - bᵀx over x ≥ 0 in float64. It is an active set method: a sweep of coordinate
// descent finds elements that should be positive, and Newton steps solve for those together. Coordinate descent alone is
// cheaper, but hardly moves if topics are nearly parallel. It is not safe for concurrent use.
type ExactSolver struct {
	Gram []float64
	L2   float64

	free, factored []int // the positive elements, and those that factor is for
	factor, step   []float64
}

// Solve improves x until it is the minimum.
func (s *ExactSolver) Solve(x, b []float64) {
	for sweep := range len(x) + 1 {
		grown := sweep == 0
		for i, old := range x {
			x[i] = 0
			if curvature := s.Gram[i*len(x)+i] + s.L2; curvature > 0 {
				x[i] = max(0, s.descent(x, b, i)/curvature)
			}
			grown = grown || old == 0 && x[i] > 0
		}
		if !grown {
			return
		}
		for blocked := true; blocked; {
			blocked = s.newtonStep(x, b)
		}
	}
}

// descent returns element i of the negative gradient.
func (s *ExactSolver) descent(x, b []float64, i int) float64 {
	return b[i] - linalg.Dot(s.Gram[i*len(x):][:len(x)], x) - float64(s.L2*x[i])
}

// newtonStep moves the positive elements of x towards their optimum, and reports whether it had to stop because one has
// reached 0.
func (s *ExactSolver) newtonStep(x, b []float64) (blocked bool) {
	s.free, s.step = s.free[:0], s.step[:0]
	for i := range x {
		if x[i] > 0 {
			s.free, s.step = append(s.free, i), append(s.step, s.descent(x, b, i))
		}
	}
	if !slices.Equal(s.free, s.factored) {
		s.factorize(len(x))
	}
	linalg.SolveFactor(s.factor, s.step)
	linalg.SolveTransposed(s.factor, s.step)
	length, first := 1.0, -1
	for r, i := range s.free {
		if x[i] < -length*s.step[r] {
			length, first = -x[i]/s.step[r], i
		}
	}
	for r, i := range s.free {
		x[i] = max(0, x[i]+float64(length*s.step[r]))
	}
	if first >= 0 {
		x[first] = 0
	}
	return first >= 0
}

// factorize computes the Cholesky factor of the free elements' Hessian. k is the number of all elements.
func (s *ExactSolver) factorize(k int) {
	s.factored, s.factor = append(s.factored[:0], s.free...), s.factor[:0]
	leastPivots := make([]float64, len(s.free))
	for r, i := range s.free {
		for _, j := range s.free {
			s.factor = append(s.factor, s.Gram[i*k+j])
		}
		s.factor[r*len(s.free)+r] += s.L2
		leastPivots[r] = 1e-14 * s.Gram[i*k+i]
	}
	linalg.Factor(s.factor, len(s.free), leastPivots)
}
