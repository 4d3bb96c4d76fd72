package als

import (
	"slices"

	"parley/internal/linalg"
)

// Objective has the settings of the loss
//
//	Σ_u Σ_i (1 + Alpha·g(r_ui))·(p_ui − x_u·y_i)² + L2·(Σ_u ‖x_u‖² + Σ_i ‖y_i‖²)
//
// where r_ui is the summed weight of the events of user u and item i, and p_ui is 1 if there are any, else 0.
type Objective struct {
	L2         float64 `json:"l2"`
	Alpha      float64 `json:"alpha"`
	Confidence string  `json:"confidence"` // the name of the function g: Linear, Log or Binary
}

// These are the confidence functions g(r) that an Objective can name. All have g(0) = 0.
const (
	Linear = "linear" // r
	Log    = "log"    // ln(1 + r)
	Binary = "binary" // 1
)

// Extra returns Alpha·g(weight) for a positive weight: the confidence beyond that of a pair without events.
func (o Objective) Extra(weight float32) float64 {
	switch o.Confidence {
	case Binary:
		return o.Alpha
	case Log:
		return float64(o.Alpha * linalg.Log1p(float64(weight)))
	}
	return float64(o.Alpha * float64(weight))
}

// Solver computes the factors of a user that minimize the loss, given those of the items.
type Solver struct {
	objective Objective
	factors   []float32
	rank      int
	gram      []float64 // YᵀY, the Gram matrix of the item factors
}

// solveBlock is the number of items whose outer products are summed at once.
const solveBlock = 64

// NewSolver returns a solver for item factors of the shape [items, rank]. It keeps a reference to factors.
func NewSolver(o Objective, factors []float32, rank int) *Solver {
	s := &Solver{objective: o, factors: factors, rank: rank, gram: make([]float64, rank*rank)}
	var doubles []float64
	for block := range slices.Chunk(factors, solveBlock*rank) {
		doubles = linalg.AppendDoubles(doubles[:0], block)
		linalg.AddMulTransposed(s.gram, block, rank, rank, doubles, rank)
	}
	return s
}

// Solve sets dst to the factors of a user, given the user's distinct items and the summed event weight of each. It
// solves the normal equations (YᵀCY + L2·I)·x = YᵀCp, with the confidences on the diagonal of C (Hu, Koren and
// Volinsky, equation 4).
func (s *Solver) Solve(dst []float32, items []uint32, weights []float32) {
	s.SolveCorrected(dst, items, weights, nil)
}

// SolveCorrected is Solve for events that include a History. It adds the correction, which may be nil, to the
// right-hand side.
func (s *Solver) SolveCorrected(dst []float32, items []uint32, weights []float32, correction []float64) {
	k := s.rank
	matrix, x := slices.Clone(s.gram), make([]float64, k)
	copy(x, correction)
	rows, scaled := make([]float64, 0, solveBlock*k), make([]float64, solveBlock*k)
	for i, item := range items {
		at, extra := len(rows), s.objective.Extra(weights[i])
		rows = linalg.AppendDoubles(rows, s.factors[int(item)*k:][:k])
		linalg.AddScaled(x, rows[at:], 1+extra)
		linalg.AddScaled(scaled[at:at+k], rows[at:], extra)
		if len(rows) == len(scaled) || i == len(items)-1 {
			linalg.AddMulTransposed(matrix, rows, k, k, scaled[:len(rows)], k)
			rows = rows[:0]
			clear(scaled)
		}
	}
	for i := range k {
		matrix[i*k+i] += s.objective.L2
	}
	factor := linalg.LowerTriangle(matrix, k)
	factor.Factor(1e-14)
	factor.Forward(x)
	factor.Backward(x)
	linalg.Round(dst, x)
}
