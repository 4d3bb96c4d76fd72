package lanczos

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file has worker 0's decision at the end of each epoch of the Lanczos iteration, in phase 2 of stageIterate. It
// either extends the basis V by a block, restarts with the best vectors because V is full, or finishes because they
// seem to have converged. The eigenvalues of the small matrix T = VᵀAᵀAV approximate those of AᵀA, and tell how far the
// iteration is (ritz.go). Lanczos.decideRound calls decideIteration.
//
// A is the data matrix, and the method wants an eigenvector of AᵀA for each topic. V is orthonormal, and has p.m
// columns in blocks of b = Block, up to Basis + p.extra. An epoch is one pass, which computes W = AᵀA·P for the last
// block P, the panel. Phase 1 has replaced W by (W - V·H)·R⁻¹, and state.h and state.r have H and R. Phase 2 repeats
// that with H' = VᵀW and G' = WᵀW, which give the factor R' and the matrix S' that orthonormalizes the next panel.
//
//   - A Ritz pair is an eigenvalue θ of T with the combination x of V's columns that its eigenvector gives. Its
//     residual is ‖AᵀA·x - θ·x‖. A check computes these pairs. A ritzPairs.combination has their coefficients and
//     values.
//   - A column of V is empty if its product depended on the others. state.vectors counts the columns that are not, and
//     state.largest is the largest diagonal element of T outside the locked columns.
//   - A cycle is an iteration from random directions, followed by passes that measure its result. One cycle resolves
//     singular values up to a ratio of maxCycleRatio (500), since the rounding errors of a float32 basis are relative
//     to its largest eigenvalue. In later cycles p.precise is set, and the first p.locked columns of V are vectors that
//     have converged. The other columns that are not empty are active.
//   - The leading topics are complete as far as no larger eigenvalue can be missing among them. control.best is the
//     most that earlier cycles have left complete and converged.
//   - control.cut is above 0 once the method has been asked to finish early, as by a time limit.

// decideIteration returns the next action, with H', S' and the panel's columns of T. For restart and finish, a
// ritzPairs.combination follows. h and g are H' and G' (see Lanczos). It updates the control of the state.
func (l *Lanczos) decideIteration(p position, epoch int, h, g []float64, state *workerState, size shape) (
	decision, record.Fields, error) {
	b := l.Block
	m := p.m
	// rank is the number of columns of the next panel that are not empty. With 0, the Krylov space is exhausted.
	r, s, rank := secondFactor(h, g, b)
	// The first epoch only orthonormalizes the product of the random panel, which begins the basis.
	if m == 0 {
		state.progress.residual = 1
		state.reported = 1
		return decision{action: extend}, record.Fields{s}, nil
	}
	// Phase 1 has subtracted V·H and multiplied by the inverse of its factor R. So the panel's columns of T are
	// H + H'·R, and the factor of the next panel is R'·R.
	r = product(r, state.r, b)
	columns := product(h, state.r, b)
	linalg.AddScaled(columns, state.h, 1)
	diagonal := columns[(m-b)*b:] // the panel's block on the diagonal of T
	newest := 0.0                 // the largest Rayleigh quotient in the panel
	// state.empty marks the panel's empty columns. tiny is a positive number below the square of any float32.
	for j, empty := range state.empty {
		if empty { // this column of W was a random direction, and not a product
			clearColumn(r, j, b)
			clearColumn(columns, j, b)
			continue
		}
		diagonal[j*b+j] = max(diagonal[j*b+j], tiny) // 0 marks an empty column
		newest = max(newest, diagonal[j*b+j])
		state.vectors++
	}
	symmetrize(diagonal, b)
	next := extend
	var ritz []float64
	var err error
	if l.checkIsDue(p, epoch, &state.control) {
		// The basis grows only at a check. The ranges get the new size with the decision.
		p.extra = l.extraColumns(epoch, size)
		l.extendT(state.t, m, m, columns)
		next, ritz, err = l.check(p, epoch, r, state)
	}
	// The first check usually waits until the basis is full. It comes sooner if the spectrum is far too wide for one
	// cycle, that is four times maxCycleRatio in singular values, or if few topics are left to find. T has squared
	// singular values, hence the 16. Few are left if the active columns are twice those topics plus two blocks. And
	// there is always a check when the Krylov space is exhausted.
	tooWide := newest > 0 && state.largest > 16*maxCycleRatio*maxCycleRatio*newest
	fewLeft := p.locked > 0 && state.vectors-p.locked >= 2*(l.Topics-p.locked+b)
	if state.vectors+rank >= l.Topics && (rank == 0 || state.progress.next == 0 && (tooWide || fewLeft)) {
		state.progress.next = epoch + 1
	}
	return decision{action: next, extra: p.extra}, record.Fields{h, s, columns, ritz}, err
}

// clearColumn sets a column of a row-major matrix to 0.
func clearColumn(a []float64, column, width int) {
	for i := column; i < len(a); i += width {
		a[i] = 0
	}
}

// check decomposes T and chooses the next action. It also returns the ritzPairs.combination that the action needs. The
// method finishes if the estimates have converged, if its passes are used up, or if it was asked to. The error is
// Invalid.
func (l *Lanczos) check(p position, epoch int, r []float64, state *workerState) (action, []float64, error) {
	full := l.isBasisFull(p)
	end := l.isLastEpoch(epoch) || state.cut > 0
	if state.vectors < l.Topics && l.isLastEpoch(epoch) {
		return finish, nil, param.Errorf(param.Invalid,
			"model.passes %d: they have found only %d vectors for %d topics, "+
				"since many singular values are equal or 0: raise it, or lower model.topics",
			l.Passes, state.vectors, l.Topics)
	}
	// s.values and s.residuals are those of the active pairs, by descending value, and s.locked has the values of the
	// locked ones. The last argument says that the vectors will surely be needed, for a restart or for the result.
	s := newRitzPairs(p, state.t, r, l.Block, full || end)
	if state.vectors >= l.Topics {
		// A cycle that has yet to multiply its random directions has shown nothing, unless there are none left.
		begun := len(s.active) > 0 || state.progress.next > 0
		converged := begun && l.estimate(p, epoch, s, &state.control)
		if converged || end {
			return finish, s.combination(s.descending(), l.Topics), nil
		}
	}
	if full {
		return restart, s.combination(s.all(), l.restartSize(p)), nil
	}
	return extend, nil, nil
}

// estimate records the estimated residuals, and reports whether the cycle has reached its goal or cannot come closer.
// It also records how many topics are complete, and schedules the next check.
func (l *Lanczos) estimate(p position, epoch int, s *ritzPairs, c *control) (ended bool) {
	pairs := s.descending()
	tolerance := l.Tolerance
	first := pairs[0].value
	last := pairs[l.Topics-1].value
	if p.precise {
		tolerance /= 4 // a margin, so that the measurement does not miss again
	}
	// Only the first needed active pairs have to converge in this cycle. complete assumes that they do. Usually these
	// are all active pairs among the topics. goal leaves some to a later cycle if their values span too wide a range,
	// if a restart cannot keep them all, or if they follow a value that has about as many copies as a block can find.
	needed, complete := l.goal(p, s, last)
	worst := 0.0
	onlyRounding := true
	c.reported = 0
	for i, residual := range s.residuals[:needed] {
		value := max(s.values[i], last)
		top := max(s.values[0], last)
		// With σ = √value, a Ritz residual is σ times the residual ‖Aᵀu - σv‖ of the singular triplet, to which the
		// tolerance applies. That is relative to the largest singular value, but at most to ownScale (32) times the
		// pair's own, so that small values are accurate too. So residualUnit, the Ritz residual that a tolerance of 1
		// would allow, is σ·min(√top, 32·σ).
		relative := residual / residualUnit(value, top, ownScale)
		worst = max(worst, relative)
		c.reported = max(c.reported, min(1, residual/math.Sqrt(value*first)))
		// A pair has not converged if its residual exceeds both the tolerance and what rounding explains. unitRoundoff
		// is the relative rounding error of float32, 2⁻²⁴. A locked vector is off by such an error, which leaves its
		// square times the vector's eigenvalue in the products.
		if relative > tolerance && residual > unitRoundoff*(top+float64(16*unitRoundoff*first)) {
			onlyRounding = false
			// This value may still rise by its residual. So only the active pairs before it, and the locked values of
			// at least that size, which countFrom counts, are known to lead.
			complete = min(complete, i+countFrom(s.locked, s.values[i]+residual))
		}
	}
	// A check has stalled if all that is left could be rounding errors, and has fallen by less than a tenth. The third
	// such check ends the cycle.
	stalled := onlyRounding && c.progress.epoch > 0 && worst > 0.9*c.progress.residual
	c.complete = max(complete, min(c.best, p.locked)) // what earlier cycles have shown still holds
	c.progress = c.progress.afterCheck(epoch, worst, tolerance)
	if stalled {
		c.stalls++
		c.progress.next = epoch + 2
	}
	return worst <= tolerance || stalled && c.stalls >= 3
}

// convergenceProgress is the result of worker 0's last convergence check. Eigendecompositions are expensive,
// so checks are scheduled for when convergence may be near.
type convergenceProgress struct {
	// epoch is the epoch of the last check, or 0 before the first one of a cycle.
	epoch int
	// residual is the largest relative residual at the last check, or 1 before the first.
	residual float64
	// next is the epoch of the next check, or 0 if none is scheduled.
	next int
}

// fields lists the progress in the order of its record, which is a part of checkpoints.
func (p *convergenceProgress) fields() record.Fields {
	return record.Fields{&p.epoch, &p.residual, &p.next}
}

// checkIsDue reports whether worker 0 checks for convergence in phase 2 of an epoch. It does so as scheduled, when it
// was asked to finish, when the basis is full, and in the last epoch. The first range calls it too, since it sends T
// only for a check.
func (l *Lanczos) checkIsDue(p position, epoch int, c *control) bool {
	due := c.progress.next > 0 && epoch >= c.progress.next || c.cut > 0 && p.m >= l.Topics
	return p.m > 0 && (due || l.isBasisFull(p) || l.isLastEpoch(epoch))
}

// isBasisFull reports whether the basis has no room for another block.
func (l *Lanczos) isBasisFull(p position) bool { return p.m+l.Block > l.Basis+p.extra }

// These bound the extraColumns.
const (
	// maxExtraColumns bounds their number, since worker 0 alone decomposes T, in a time that is cubic in its size.
	maxExtraColumns = 512
	// maxExtraFloats bounds their elements on all ranges together, to 32 MiB.
	maxExtraFloats = 8 << 20
)

// extraColumns returns by how much the basis is enlarged. That happens once a job has taken clearly more passes than
// text would. The usual cause is a cluster of close values, which hardly converges until a restart can keep all of it.
// size is the shape of A, so a column of V has size.columns elements.
func (l *Lanczos) extraColumns(epoch int, size shape) int {
	if epoch < l.amplePasses() {
		return 0
	}
	return int(min(maxExtraColumns, maxExtraFloats/size.columns)) / l.Block * l.Block
}

// amplePasses returns clearly more passes than the iteration takes on text. That is 30 more than it takes to fill the
// basis twice.
func (l *Lanczos) amplePasses() int { return 30 + 2*l.Basis/l.Block }

// isLastEpoch reports whether the iteration must end with this epoch, because all remaining passes are needed for
// measuring.
func (l *Lanczos) isLastEpoch(epoch int) bool { return epoch+1+l.measuringPasses() >= l.Passes }

// longestSkip bounds the epochs between convergence checks. Restarts also check. A longer gap would save
// eigendecompositions, but could waste as many passes after convergence.
const longestSkip = 32

// afterCheck schedules the next check, by extrapolating the residual geometrically to the tolerance. Convergence tends
// to accelerate, so if many epochs are predicted it skips only about a quarter of them.
func (p convergenceProgress) afterCheck(epoch int, residual, tolerance float64) convergenceProgress {
	next := convergenceProgress{epoch, residual, epoch + longestSkip}
	if p.epoch > 0 && residual < p.residual && residual > 0 {
		slope := linalg.Log(p.residual/residual) / float64(epoch-p.epoch)
		left := linalg.Log(residual/tolerance) / slope
		next.next = epoch + int(min(max(1, math.Ceil(min(left, 2+float64(left*0.25)))), longestSkip))
	}
	return next
}

// extendT sets the last block of columns of the m×m matrix T, and mirrors it to the last rows. width is the row stride.
func (l *Lanczos) extendT(t []float64, width, m int, columns []float64) {
	b := l.Block
	for i := range m {
		for j := range b {
			t[i*width+m-b+j] = columns[i*b+j]
			t[(m-b+j)*width+i] = columns[i*b+j]
		}
	}
}

// restartSize returns the number of vectors that a restart keeps, including the locked ones. More of them speed up
// convergence, but make restarts more frequent. If all topics are locked, there must still be room for others. Beside
// the topics, it keeps a quarter of the other columns, or half in a later cycle or an enlarged basis. The result is a
// whole number of blocks.
func (l *Lanczos) restartSize(p position) int {
	spare := (l.Basis + p.extra - l.Topics) / 4
	if p.locked > 0 || p.extra > 0 {
		spare *= 2
	}
	return (l.Topics + spare) / l.Block * l.Block
}
