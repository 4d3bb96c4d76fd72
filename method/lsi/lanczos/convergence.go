package lanczos

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file decides whether the job has converged. It has worker 0's decisions in stageMeasure, which
// Lanczos.decideRound calls: checkVectors in phase 1 and, if that is in doubt, checkSubspace in phase 2. They accept
// the result, refine it, or begin another cycle.
//
// The iteration only estimates residuals, and rounding errors can mislead its estimates. So these decisions rest on the
// vectors X as they would be saved, and on their measured products W = AᵀA·X.
//
// A is the data matrix. X has a column for each of the k topics, which approximates an eigenvector of AᵀA. Its
// eigenvalue is θ = σ², and σ₁ is the largest singular value. The ranges sum products of X and W over their rows, and
// worker 0 gets the totals in the two rounds (phases 1 and 2) after the pass that completes W. An epoch is one pass,
// and has PhaseRounds (3) rounds.
//
// A singular triplet is σ with its right vector v, which is a column of X at unit length, and its left vector
// u = A·v/σ. It is exact if Aᵀu = σv. The setting Tolerance is the largest accepted ‖Aᵀu - σv‖/σ₁, and Passes is the
// most passes that the job may take, including those that measure.
//
// A cycle is a Lanczos iteration from random directions, followed by this measurement. The action examine asks for the
// sums of checkSubspace. refine improves X within the span of X and W, and measures it again. relock also improves X,
// but then begins another cycle, in which its converged columns are locked: they stay fixed, and the iteration looks
// for the others. p.locked is their number, and p.precise says that this is not the first cycle.
//
// The control is what worker 0 remembers. Its counts are of leading topics:
//
//   - complete counts those among which the iteration cannot have missed a singular value, and verified those of them
//     that meet the tolerance. best is the most that any cycle has found, and failures counts the cycles since then.
//   - refined says that this cycle has refined X already. cut is the round in which the method was asked to finish
//     early, as by a time limit, or 0.

const (
	// unitRoundoff is the largest relative error of rounding to float32.
	unitRoundoff = 0x1p-24
	// ownScale keeps small singular values accurate. The tolerance is relative to σ₁, but at most to ownScale times a
	// topic's own singular value. A result is accepted at four times that, of which checkSubspace gives half to each of
	// its two errors. A singular value is off by less than half of its residual, so with the default tolerance by less
	// than 1e-4 of itself.
	ownScale = 32
	// underflow is the eigenvalue below which products lose digits in float32, whose smallest normal number is about
	// 1e-38.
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
		if !(value > underflow && residuals[i] <= (l.Tolerance+8*unitRoundoff)*residualUnit(value, values[0], scale)) {
			return i
		}
	}
	return len(values)
}

// rayleigh returns the Rayleigh quotient θ of each column x of X, and its residual ‖w - θ·x‖/‖x‖. It gets x·x, x·w and
// w·w of the columns, step elements apart.
func rayleigh(xx, xw, ww []float64, step int) (values, residuals []float64) {
	for i := 0; i < len(xx); i += step {
		// tiny is far below the square of any nonzero float32. It only avoids a division by 0.
		value := max(xw[i]/(xx[i]+tiny), 0)
		square := max(ww[i]/(xx[i]+tiny)-float64(value*value), 0)
		values, residuals = append(values, value), append(residuals, math.Sqrt(square))
	}
	return values, residuals
}

// singularValue is the measured result for one topic.
type singularValue struct {
	// Value is the singular value σ.
	Value float64
	// Residual is ‖Aᵀu - σv‖/σ₁ for its vectors u and v, and at most 1.
	Residual float64
}

// singularValues computes the singular values and residuals from the sums of x², x·w, w² and x³ over each column x of X
// and w of W. signs has -1 for each vector whose sum of cubes is negative, and otherwise 1. Multiplying by it makes the
// heaviest terms positive.
func (l *Lanczos) singularValues(totals []float64) (triplets []singularValue, signs []float32) {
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

// checkVectors decides in phase 1, from the same sums as singularValues. If these show that all is well, or nothing
// could be done about it, the expensive sums of checkSubspace are not needed.
func (l *Lanczos) checkVectors(totals []float64, epoch int, c *control) decision {
	k := l.Topics
	values, residuals := rayleigh(totals[:k], totals[k:], totals[2*k:], 1)
	c.verified = min(c.complete, l.converged(values, residuals, 4*ownScale))
	switch {
	case c.verified == k:
		c.obstacle = noObstacle
	// Only another cycle could find the missing topics, and there is no time or no pass left for one.
	case c.complete < k && (c.cut > 0 || epoch+1 >= l.Passes):
		c.obstacle = tooFewPasses
	default:
		return decision{action: examine}
	}
	return decision{action: accept}
}

// checkSubspace decides in phase 2, from XᵀX, XᵀW and WᵀW. For refine and relock it also returns subspace.improvement.
//
// Rounding to float32 mixes a little of the leading vectors into the others, and AᵀA magnifies that until it dominates
// their residuals, although it hardly changes their values. So residuals are judged without their part within X, and
// that part by how far it has moved the value. The error is Invalid.
func (l *Lanczos) checkSubspace(p position, totals []float64, epoch int, state *workerState, size shape) (
	decision, record.Fields, error) {
	k := l.Topics
	c := &state.control
	xx := totals[:k*k]
	xw := totals[k*k : 2*k*k]
	ww := totals[2*k*k:]
	s := newSubspace(xx, xw, ww, k)
	// size.rank is the number of values that are not clearly 0. It counts only if a cycle has searched beyond it, from
	// new random directions. smallness is large if some row or column has tiny entries, whose small singular values
	// could be mistaken for 0. A job that updates an earlier model with new rows (Update) is never refused.
	if rank := size.rank(s.values, state.smallness); rank < k && p.precise && rank <= p.locked && !l.Update {
		return decision{}, nil, param.Errorf(param.Invalid,
			"model.topics %d: the data has only %d nonzero singular values: set it to %d or less",
			k, rank, max(rank, 1))
	}
	// These are the values and the residuals of the columns of X themselves, from the diagonals of the three matrices.
	saved, plain := rayleigh(xx, xw, ww, k+1)
	errors := make([]float64, k)
	for i := range k {
		errors[i] = max(s.residuals[i], math.Abs(saved[i]-s.values[i]))
	}
	c.verified = min(c.complete, l.converged(s.values, errors, 2*ownScale))
	// found counts the topics that would be verified if X were replaced by the Ritz vectors. A vector is locked only if
	// it meets a tighter bound, since its error stays in all later cycles.
	found := min(c.complete, l.converged(s.values, s.residuals, 2*ownScale))
	lockable := l.converged(s.values, s.residuals, ownScale)
	// A cycle gets here a second time after refine, but counts only once.
	if !c.refined {
		c.failures++
	}
	if found > c.best {
		c.best = found
		c.failures = 0
	}
	// A cycle that ends too soon would leave worse vectors than these. It needs two passes for each block of them,
	// where Block is the number of vectors that one pass multiplies. measuringPasses are reserved for computing W once
	// more.
	passesLeft := l.Passes - epoch - 1 - l.measuringPasses()
	cycleFits := c.cut == 0 && passesLeft >= 2*((k-lockable)/l.Block+2)
	// Two cycles in a row without progress show that more would not help.
	worthCycle := found < k && c.failures < 2
	// mixed says that the columns of X miss the tolerance as they are, so that the Ritz vectors may be better. The huge
	// scale makes that tolerance relative to σ₁ alone.
	mixed := c.verified < k || l.converged(saved, plain, math.MaxFloat32) < k
	switch {
	case worthCycle && cycleFits:
		// progress and stalls are the iteration's record of its own convergence checks, which the new cycle begins
		// afresh.
		c.progress = convergenceProgress{residual: 1}
		c.stalls = 0
		c.refined = false
		c.complete = found
		return decision{action: relock, locked: lockable}, s.improvement(lockable), nil
	case mixed && !c.refined && c.cut == 0 && passesLeft >= 0:
		c.refined = true
		return decision{action: refine}, s.improvement(lockable), nil
	case c.verified == k:
		c.obstacle = noObstacle
	// A further cycle or a refinement might have helped, but did not fit.
	case worthCycle || !c.refined:
		c.obstacle = tooFewPasses
	default:
		c.obstacle = tooLittlePrecision
	}
	return decision{action: accept}, nil, nil
}

// subspace is the Rayleigh-Ritz decomposition of AᵀA within the span of X. Its Ritz values and vectors are the best
// approximations to eigenvalues and eigenvectors that combinations of X's columns give.
type subspace struct {
	// k is the number of columns of X. The matrices below are k×k.
	k int
	// values has the Ritz values, in descending order.
	values []float64
	// z is the matrix Z for which X·Z has the orthonormal Ritz vectors.
	z []float64
	// inside has the coefficients of the part of W·Z that lies in the span of X. The columns of W·Z - X·inside are
	// orthogonal to X, and are called the deflated residuals.
	inside []float64
	// gram is the Gram matrix of the deflated residuals.
	gram []float64
	// residuals has their lengths.
	residuals []float64
}

// newSubspace computes the decomposition from the k×k matrices XᵀX, XᵀW and WᵀW.
func newSubspace(xx, xw, ww []float64, k int) *subspace {
	s := &subspace{k: k}
	// This is the inverse of the Cholesky factor of XᵀX, so X times it has orthonormal columns.
	_, orthonormal, _ := linalg.Cholesky(xx, k, 0)
	// Of xᵢ·wⱼ and xⱼ·wᵢ, the one with the shorter w has the smaller rounding error, and is in the upper triangle.
	// mirror copies that triangle to the lower one. gradedEigen solves the eigenproblem in the orthonormal basis, and
	// keeps small eigenvalues accurate beside large ones.
	s.values, s.z = gradedEigen(mirror(xw, k), orthonormal, k)
	// inBasis(M, Z) is Zᵀ·M·Z. By Pythagoras, gram is the Gram matrix of W·Z minus that of its part within X.
	within := inBasis(xw, s.z, k)
	s.inside = product(s.z, within, k)
	s.gram = inBasis(ww, s.z, k)
	linalg.AddMulTransposed(s.gram, negated(within), k, k, within, k)
	for i := range k {
		// The difference cannot show a residual that is below the rounding error of w.
		least := unitRoundoff * unitRoundoff / 4 * ww[i*k+i]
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
	ofX := slices.Clone(s.z)
	ofW := make([]float64, k*k)
	gram := identity(k)
	for i := range k {
		for j, value := range s.values[:n] {
			ofX[i*k+j] -= s.inside[i*k+j] / value
			ofW[i*k+j] = s.z[i*k+j] / value
			if i < n {
				gram[i*k+j] += s.gram[i*k+j] / value / s.values[i]
			}
		}
	}
	// gram is now the Gram matrix of the improved columns. The inverse of its Cholesky factor makes them orthonormal.
	_, orthonormal, _ := linalg.Cholesky(gram, k, 0)
	return record.Fields{product(ofX, orthonormal, k), product(ofW, orthonormal, k), s.values}
}

// obstacle says why a result has not converged.
type obstacle int

const (
	noObstacle         obstacle = iota // the result has converged
	tooFewPasses                       // model.passes or the time limit has ended the method
	tooLittlePrecision                 // more passes would not help, since float32 cannot resolve the remaining values
)

// Outcome implements ps.OutcomeReporter. The first range reports whether the job was cut short, and what to do if it
// has not converged.
func (t *rangeState) Outcome() (o param.Outcome) {
	c := &t.solverState.control
	l := t.method
	if t.stage != stageDone || !t.isFirst {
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
		o.NotConverged = which + ", since the data varies too little for float32: " +
			"rescale it, and leave out constant columns"
	case c.obstacle == tooLittlePrecision:
		o.NotConverged = fmt.Sprintf("%s. Their values are 0, or too small for float32 beside the largest, %.3g: "+
			"set model.topics to %d, or bring the columns and rows to similar scales",
			which, t.measured[0].Value, c.verified)
	}
	return o
}
