package lanczos

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file has worker 0's decisions in phase 2 of stageIterate.

// decide returns the next action, with H', S' and the panel's columns of T = VᵀAᵀAV. For restart and finish, a
// ritzPairs.combination follows. h and g are H' and G' (see Lanczos). It updates the control of the state.
func (l *Lanczos) decide(p position, epoch int, h, g []float64, state *workerState, size shape) (
	decision, record.Fields, error) {
	b, m := l.Block, p.m
	r, s, rank := secondFactor(h, g, b)
	if m == 0 {
		state.progress.residual, state.reported = 1, 1
		return decision{action: extend}, record.Fields{s}, nil
	}
	// Undo the scaling of phase 1.
	r, columns := product(r, state.r, b), product(h, state.r, b)
	linalg.AddScaled(columns, state.h, 1)
	diagonal, newest := columns[(m-b)*b:], 0.0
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
	next, ritz, err := extend, []float64(nil), error(nil)
	if l.checkIsDue(p, epoch, &state.control) {
		p.extra = l.extraColumns(epoch, size)
		l.grow(state.t, m, m, columns)
		next, ritz, err = l.check(p, epoch, r, state)
	}
	// The first check usually waits until the basis is full. It comes sooner if the spectrum is far too wide for one
	// cycle, or if few topics are left to find. And there is always one when the Krylov space is exhausted.
	tooWide := newest > 0 && state.largest > 16*reach*reach*newest
	fewLeft := p.locked > 0 && state.vectors-p.locked >= 2*(l.Topics-p.locked+b)
	if state.vectors+rank >= l.Topics && (rank == 0 || state.progress.next == 0 && (tooWide || fewLeft)) {
		state.progress.next = epoch + 1
	}
	return decision{action: next, extra: p.extra}, record.Fields{h, s, columns, ritz}, err
}

func clearColumn(a []float64, column, width int) {
	for i := column; i < len(a); i += width {
		a[i] = 0
	}
}

// check decomposes T and chooses the next action. It also returns the ritzPairs.combination that the action needs.
func (l *Lanczos) check(p position, epoch int, r []float64, state *workerState) (action, []float64, error) {
	full, end := l.full(p), l.last(epoch) || state.cut > 0
	if state.vectors < l.Topics && l.last(epoch) {
		return finish, nil, param.Errorf(param.Invalid, "model.passes %d: they have found only %d vectors for %d topics, "+
			"since many singular values are equal or 0: raise it, or lower model.topics", l.Passes, state.vectors, l.Topics)
	}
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
func (l *Lanczos) estimate(p position, epoch int, s *ritzPairs, c *control) (ended bool) {
	pairs, tolerance := s.descending(), l.Tolerance
	first, last := pairs[0].value, pairs[l.Topics-1].value
	if p.precise {
		tolerance /= 4 // a margin, so that the measurement does not miss again
	}
	needed, complete := l.goal(p, s, last)
	worst, onlyRounding := 0.0, true
	c.reported = 0
	for i, residual := range s.residuals[:needed] {
		value, top := max(s.values[i], last), max(s.values[0], last)
		relative := residual / residualUnit(value, top, ownScale)
		worst, c.reported = max(worst, relative), max(c.reported, min(1, residual/math.Sqrt(value*first)))
		// A locked vector is off by a rounding error, which leaves the square of that of its eigenvalue in the products.
		if relative > tolerance && residual > rounding*(top+float64(16*rounding*first)) {
			onlyRounding = false
			complete = min(complete, i+countFrom(s.locked, s.values[i]+residual))
		}
	}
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
	epoch    int     // the epoch of the last check, or 0
	residual float64 // the largest residual at the last check, or 1
	next     int     // the epoch of the next check, or 0
}

func (p *convergenceProgress) fields() record.Fields {
	return record.Fields{&p.epoch, &p.residual, &p.next}
}

// checkIsDue reports whether worker 0 checks for convergence in phase 2 of an epoch.
func (l *Lanczos) checkIsDue(p position, epoch int, c *control) bool {
	due := c.progress.next > 0 && epoch >= c.progress.next || c.cut > 0 && p.m >= l.Topics
	return p.m > 0 && (due || l.full(p) || l.last(epoch))
}

// full reports whether the basis has no room for another block.
func (l *Lanczos) full(p position) bool { return p.m+l.Block > l.Basis+p.extra }

// These bound the extraColumns, and their elements on all ranges together.
const (
	maxExtraColumns = 512
	maxExtraFloats  = 8 << 20
)

// extraColumns returns by how much the basis is enlarged. That happens once a job has taken clearly more passes than
// text would. The usual cause is a cluster of close values, which hardly converges until a restart can keep all of it.
func (l *Lanczos) extraColumns(epoch int, size shape) int {
	if epoch < l.amplePasses() {
		return 0
	}
	return int(min(maxExtraColumns, maxExtraFloats/size.columns)) / l.Block * l.Block
}

// amplePasses returns clearly more passes than the iteration takes on text.
func (l *Lanczos) amplePasses() int { return 30 + 2*l.Basis/l.Block }

// last reports whether the iteration must end with this epoch, because all remaining passes are needed for measuring.
func (l *Lanczos) last(epoch int) bool { return epoch+1+l.measuring() >= l.Passes }

// longestSkip bounds the epochs between convergence checks. Restarts also check.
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

// grow sets the last block of columns of the m×m matrix T, and mirrors it to the last rows. width is the row stride.
func (l *Lanczos) grow(t []float64, width, m int, columns []float64) {
	b := l.Block
	for i := range m {
		for j := range b {
			t[i*width+m-b+j], t[(m-b+j)*width+i] = columns[i*b+j], columns[i*b+j]
		}
	}
}

// restartSize returns the number of vectors that a restart keeps, including the locked ones. More of them speed up
// convergence, but make restarts more frequent. If all topics are locked, there must still be room for others.
func (l *Lanczos) restartSize(p position) int {
	spare := (l.Basis + p.extra - l.Topics) / 4
	if p.locked > 0 || p.extra > 0 {
		spare *= 2
	}
	return (l.Topics + spare) / l.Block * l.Block
}
