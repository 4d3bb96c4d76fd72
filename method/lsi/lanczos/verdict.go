package lanczos

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file has worker 0's decisions in stageMeasure. They rest on the vectors X as they would be saved, and on their
// measured products W = AᵀA·X.

const (
	// rounding is the largest relative error of rounding to float32.
	rounding = 0x1p-24
	// The tolerance is relative to σ₁, but at most to ownScale times a topic's own singular value. A result is accepted
	// at four times that, of which judgeSubspace gives half to each of its two errors. A singular value is off by less
	// than half of its residual, so with the default tolerance by less than 1e-4 of itself.
	ownScale = 32
	// Eigenvalues below underflow lose digits in float32.
	underflow = 1e-36
)

// residualUnit returns the ‖AᵀA·x - θ·x‖ that corresponds to a tolerance of 1, for the eigenvalue θ = σ² beside the
// largest one. That is σ·min(σ₁, scale·σ), since this residual is σ times ‖Aᵀu - σv‖.
func residualUnit(value, largest, scale float64) float64 {
	return math.Sqrt(value * min(largest, scale*scale*value))
}

// converged returns how many leading eigenvalues have measured residuals within the tolerance. It allows for the few
// roundings that any saved vector has.
func (l *Lanczos) converged(values, residuals []float64, scale float64) int {
	for i, value := range values {
		if !(value > underflow && residuals[i] <= (l.Tolerance+8*rounding)*residualUnit(value, values[0], scale)) {
			return i
		}
	}
	return len(values)
}

// rayleigh returns the Rayleigh quotient θ of each column x of X, and its residual ‖w - θ·x‖/‖x‖. It gets x·x, x·w and
// w·w of the columns, step elements apart.
func rayleigh(xx, xw, ww []float64, step int) (values, residuals []float64) {
	for i := 0; i < len(xx); i += step {
		value := max(xw[i]/(xx[i]+tiny), 0)
		square := max(ww[i]/(xx[i]+tiny)-float64(value*value), 0)
		values, residuals = append(values, value), append(residuals, math.Sqrt(square))
	}
	return values, residuals
}

// singularValue is a singular value with the residual ‖Aᵀu - σv‖/σ₁ of its vectors.
type singularValue struct{ Value, Residual float64 }

// measured computes the singular values and residuals from the sums of x², x·w, w² and x³ over each column x of X and w
// of W. signs has -1 for each vector whose sum of cubes is negative, and otherwise 1. Multiplying by it makes the
// heaviest terms positive.
func (l *Lanczos) measured(totals []float64) (triplets []singularValue, signs []float32) {
	k := l.Topics
	signs = slices.Repeat([]float32{1}, k)
	values, residuals := rayleigh(totals[:k], totals[k:], totals[2*k:], 1)
	for i, value := range values {
		t := singularValue{math.Sqrt(value), min(1, residuals[i]/math.Sqrt(max(value*values[0], tiny)))}
		if i > 0 { // rounding must not put equal values out of order
			t.Value = min(t.Value, triplets[i-1].Value)
		}
		triplets = append(triplets, t)
		if totals[3*k+i] < 0 {
			signs[i] = -1
		}
	}
	return triplets, signs
}

// judgeVectors decides in phase 1, from the same sums as measured. If these show that all is well, or nothing could be
// done about it, the expensive sums of judgeSubspace are not needed.
func (l *Lanczos) judgeVectors(totals []float64, epoch int, c *control) decision {
	k := l.Topics
	values, residuals := rayleigh(totals[:k], totals[k:], totals[2*k:], 1)
	c.verified = min(c.complete, l.converged(values, residuals, 4*ownScale))
	switch {
	case c.verified == k:
		c.obstacle = noObstacle
	case c.complete < k && (c.cut > 0 || epoch+1 >= l.Passes):
		c.obstacle = tooFewPasses
	default:
		return decision{action: examine}
	}
	return decision{action: accept}
}

// judgeSubspace decides in phase 2, from XᵀX, XᵀW and WᵀW. For refine and relock it also returns subspace.improvement.
//
// Rounding to float32 mixes a little of the leading vectors into the others, and AᵀA magnifies that until it dominates
// their residuals, although it hardly changes their values. So residuals are judged without their part within X, and
// that part by how far it has moved the value. The error is Invalid.
func (l *Lanczos) judgeSubspace(p position, totals []float64, epoch int, state *workerState, size shape) (
	decision, record.Fields, error) {
	k, c := l.Topics, &state.control
	xx, xw, ww := totals[:k*k], totals[k*k:2*k*k], totals[2*k*k:]
	s := newSubspace(xx, xw, ww, k)
	// A rank counts only if a cycle has searched beyond it, from new random directions.
	if rank := size.rank(s.values, state.smallness); rank < k && p.precise && rank <= p.locked && !l.Update {
		return decision{}, nil, param.Errorf(param.Invalid,
			"model.topics %d: the data has only %d nonzero singular values: set it to %d or less", k, rank, max(rank, 1))
	}
	saved, plain := rayleigh(xx, xw, ww, k+1)
	errors := make([]float64, k)
	for i := range k {
		errors[i] = max(s.residuals[i], math.Abs(saved[i]-s.values[i]))
	}
	c.verified = min(c.complete, l.converged(s.values, errors, 2*ownScale))
	found := min(c.complete, l.converged(s.values, s.residuals, 2*ownScale))
	lockable := l.converged(s.values, s.residuals, ownScale)
	if !c.refined {
		c.failures++
	}
	if found > c.best {
		c.best, c.failures = found, 0
	}
	// A cycle that ends too soon would leave worse vectors than these. It needs two passes for each block of them.
	passesLeft := l.Passes - epoch - 1 - l.measuring()
	cycleFits := c.cut == 0 && passesLeft >= 2*((k-lockable)/l.Block+2)
	worthCycle := found < k && c.failures < 2
	mixed := c.verified < k || l.converged(saved, plain, math.MaxFloat32) < k
	switch {
	case worthCycle && cycleFits:
		c.progress, c.stalls, c.refined, c.complete = convergenceProgress{residual: 1}, 0, false, found
		return decision{action: relock, locked: lockable}, s.improvement(lockable), nil
	case mixed && !c.refined && c.cut == 0 && passesLeft >= 0:
		c.refined = true
		return decision{action: refine}, s.improvement(lockable), nil
	case c.verified == k:
		c.obstacle = noObstacle
	case worthCycle || !c.refined:
		c.obstacle = tooFewPasses
	default:
		c.obstacle = tooLittlePrecision
	}
	return decision{action: accept}, nil, nil
}

// subspace is the Rayleigh-Ritz decomposition of AᵀA within the span of X.
type subspace struct {
	k      int
	values []float64 // the Ritz values, in descending order
	z      []float64 // X·Z has the orthonormal Ritz vectors
	// The deflated residuals of the Ritz vectors are the columns of W·Z - X·inside, which are orthogonal to X. gram is
	// their Gram matrix, and residuals has their lengths.
	inside, gram, residuals []float64
}

func newSubspace(xx, xw, ww []float64, k int) *subspace {
	s := &subspace{k: k}
	_, orthonormal, _ := linalg.Cholesky(xx, k, 0)
	// Of xᵢ·wⱼ and xⱼ·wᵢ, the one with the shorter w has the smaller rounding error, and is in the upper triangle.
	s.values, s.z = gradedEigen(mirror(xw, k), orthonormal, k)
	within := inBasis(xw, s.z, k)
	s.inside, s.gram = product(s.z, within, k), inBasis(ww, s.z, k)
	linalg.AddMulTransposed(s.gram, negated(within), k, k, within, k)
	for i := range k {
		// The difference cannot show a residual that is below the rounding error of w.
		least := rounding * rounding / 4 * ww[i*k+i]
		s.residuals = append(s.residuals, math.Sqrt(max(s.gram[i*k+i], least)))
	}
	return s
}

// improvement returns the k×k matrices B and C for which X·B + W·C is a better X, and the Ritz values.
//
// The columns are the Ritz vectors, of which the first n get a step of the power method: x + residual/θ. That shrinks
// their errors along much smaller singular vectors to a single rounding. Otherwise those errors, times the large θ,
// would stay in the products of the next cycle.
func (s *subspace) improvement(n int) record.Fields {
	k := s.k
	ofX, ofW, gram := slices.Clone(s.z), make([]float64, k*k), identity(k)
	for i := range k {
		for j, value := range s.values[:n] {
			ofX[i*k+j] -= s.inside[i*k+j] / value
			ofW[i*k+j] = s.z[i*k+j] / value
			if i < n {
				gram[i*k+j] += s.gram[i*k+j] / value / s.values[i]
			}
		}
	}
	_, orthonormal, _ := linalg.Cholesky(gram, k, 0)
	return record.Fields{product(ofX, orthonormal, k), product(ofW, orthonormal, k), s.values}
}

// obstacle says why a result has not converged.
type obstacle int

const (
	noObstacle obstacle = iota
	tooFewPasses
	tooLittlePrecision
)

// Outcome implements ps.OutcomeReporter.
func (t *rangeState) Outcome() (o param.Outcome) {
	c, l := &t.solverState.control, t.method
	if t.stage != stageDone || !t.first {
		return o
	}
	o.Cut = param.Round(c.cut)
	which := fmt.Sprintf("%d of %d singular triplets have not converged to the tolerance after %d passes",
		l.Topics-c.verified, l.Topics, t.version/PhaseRounds)
	switch {
	case c.obstacle == tooFewPasses && c.cut > 0:
		o.NotConverged = which + ": raise run.time_limit"
	case c.obstacle == tooFewPasses:
		o.NotConverged = which + ": raise model.passes or model.tolerance"
	case c.obstacle == tooLittlePrecision && c.verified == 0:
		o.NotConverged = which + ", since the data varies too little for float32: rescale it, and leave out constant columns"
	case c.obstacle == tooLittlePrecision:
		o.NotConverged = fmt.Sprintf("%s. Their values are 0, or too small for float32 beside the largest, %.3g: "+
			"set model.topics to %d, or bring the columns and rows to similar scales", which, t.measured[0].Value, c.verified)
	}
	return o
}
