package als

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// History is what a model knows of the training events of one user.
type History struct {
	Items   []uint32  // distinct and ascending
	Weights []float32 // the summed weight of the events of each
	// Correction is nil if the weights are the true ones. Otherwise Solver.SolveCorrected needs it.
	Correction []float64
}

// History returns the training events of a user. The caller must not change them. s is the model's solver.
func (m *Model) History(user int, s *Solver) History {
	h := History{Items: m.seenBy(user)}
	if m.Weights != nil {
		h.Weights = m.Weights[m.Offsets[user]:m.Offsets[user+1]]
		return h
	}
	weight := float32(1)
	if m.LacksWeights && m.Objective.Confidence != Binary {
		weight, h.Correction = s.inferWeight(m.User(user).Vector, h.Items)
	}
	h.Weights = slices.Repeat([]float32{weight}, len(h.Items))
	return h
}

// inferWeight estimates a common weight for the items of a user, from the factors x that training has solved for them.
//
// With the extra confidence e for each item, the normal equations of Solve are u = e·v, where u = (YᵀY + L2·I)·x − Σ
// y_i and v = Σ (1 − x·y_i)·y_i. Least squares gives e. What remains of the equations is due to the differences among
// the true weights, and is the correction: with it, the estimate gives x again. So only the effect of further events is
// approximate, and that of the old ones is kept.
func (s *Solver) inferWeight(factors []float32, items []uint32) (weight float32, correction []float64) {
	k := s.rank
	x := linalg.Doubles(factors)
	u := make([]float64, k)
	for i := range u {
		u[i] = linalg.Dot(s.gram[i*k:][:k], x) + float64(s.objective.L2*x[i])
	}
	v := make([]float64, k)
	var y []float64
	for _, item := range items {
		y = linalg.AppendDoubles(y[:0], s.factors[int(item)*k:][:k])
		linalg.AddScaled(u, y, -1)
		linalg.AddScaled(v, y, 1-linalg.Dot(x, y))
	}
	weight = 1
	if extra := linalg.Dot(u, v) / linalg.Dot(v, v); extra > 0 && linalg.FiniteScalar(extra) {
		weight = s.objective.weightOf(extra)
	}
	linalg.AddScaled(u, v, -s.objective.Extra(weight))
	return weight, u
}

// weightOf is the inverse of Extra, for the confidence functions Linear and Log.
func (o Objective) weightOf(extra float64) float32 {
	const largestLog = 88 // e⁸⁸ is just within the range of float32
	weight := extra / o.Alpha
	if o.Confidence == Log {
		weight = linalg.Exp(min(weight, largestLog)) - 1
	}
	return float32(min(weight, math.MaxFloat32))
}
