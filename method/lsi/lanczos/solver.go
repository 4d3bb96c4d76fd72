package lanczos

import (
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file has the settings of the method, the state that ranges and workers share, and decideRound, which worker 0
// calls in the rounds that read no data. Ranges cannot talk to each other. So each adds its partial sums to its
// response to worker 0's pull (an attachment), and worker 0 pushes the same decision back to all.

// Lanczos finds the largest singular values and right singular vectors of the matrix
// A of all rows, by thick-restart block Lanczos on AᵀA with full reorthogonalisation
// (Golub, Luk, Overton, "A block Lanczos method for computing the singular values and
// corresponding singular vectors of a matrix", 1981; Wu, Simon, "Thick-restart
// Lanczos method for large symmetric eigenvalue problems", 2000).
//
// The eigenvectors of AᵀA are the right singular vectors of A, and its eigenvalues are the squared singular values.
// The package comment says why each step is there.
//
// The ranges hold an orthonormal basis V, and W = AᵀA·P for the panel P, which is the last block of V. Both have a row
// for each column of the data. Worker 0 adds up the ranges' partial sums and decides what they do next. An epoch has
// PhaseRounds rounds, which are called its phases:
//
//	0  workers multiply the panel by AᵀA; ranges compute H = NᵀW for N, the last columns of V, and G = WᵀW
//	1  W ← (W - N·H)·S;                   ranges compute H' = VᵀW and G' = WᵀW
//	2  W ← (W - V·H')·S' is the next panel, unless the iteration ends here
//
// In exact arithmetic W is orthogonal to all of V except N: the last two blocks or, in the first epoch after a restart,
// all of V. So H' is small, and float32 is enough for its products.
//
// W is orthonormalized by the factors S and S' of two Gram matrices (orthogonal.go). A column of W that depends on the
// others leaves an empty column in V, and in the next epoch a random direction takes the place of its product.
//
// The iteration ends by estimated residuals (iterate.go). The next epochs measure the result: they multiply the Ritz
// vectors X, a few at a time. X has the best approximations to the wanted vectors within V, one for each topic. It
// comes from the eigenvectors of the small matrix T = VᵀAᵀAV. Only these products decide whether the job has converged
// (convergence.go).
//
// Iterating and measuring make one cycle, which is enough for most text. It is not if the values span a wider range
// than float32 resolves, or if one occurs more often than a block has columns. Then the converged vectors are locked:
// they become the first columns of V, and are projected out of every product. The next cycle starts from new random
// directions, and finds the remaining values at their own scale.
type Lanczos struct {
	// Topics is the number of singular values and vectors wanted.
	Topics int
	// Block is the number of columns in a panel.
	Block int
	// Basis is the most columns that V may have, unless convergence is slow. New sets it, to a multiple of Block.
	Basis int
	// Tolerance is the largest accepted residual ‖Aᵀu - σv‖/σ₁ of a singular triplet: a singular value σ with its right
	// vector v and its left vector u = A·v/σ. σ₁ is the largest value. So that small values are accurate too, the
	// iteration divides by ownScale·σ = 32·σ instead if that is less, and the final measurement by 128·σ.
	Tolerance float64
	// Passes is the most passes over the rows, including those that measure the result.
	Passes int
	// Together is the number of columns of X that one pass measures. All at once could dominate the memory.
	Together int
	// Seed is the seed of the first panel, and of later random directions.
	Seed uint64
	// Center says to center A, after an extra pass that finds its mean. See center.go.
	Center bool
	// Update says that A also includes the rows of an earlier model. See update.go.
	Update bool
	// Cut, unless it is 0, is the round from which the method finishes as soon as it can (run.cut.round).
	Cut int
}

// PhaseRounds is the number of rounds in an epoch. A round's phase is its number modulo PhaseRounds.
const PhaseRounds = 3

// stage says what the passes of the method are doing. Checkpoints store its values, so their order is fixed.
type stage int

const (
	stageIterate stage = iota // passes extend the basis
	stageMeasure              // passes multiply the Ritz vectors X, to measure their residuals
	stageDone                 // X is the result
	stageMean                 // with Center, this stage comes first and computes the column means
)

// position is how far the method has come. It is the same on all ranges.
type position struct {
	// stage is the current stage.
	stage stage
	// m is the number of columns of V in stageIterate, a multiple of Block. In stageMeasure it is Topics if X is to be
	// examined, and otherwise 0.
	m int
	// near is the number of last columns of V that form N in stageIterate. In stageMeasure it is the number of columns
	// of X that have been multiplied so far.
	near int
	// locked is the number of leading columns of V that are locked.
	locked int
	// extra is the number of columns that V may have beyond Basis. It is 0 unless convergence is slow (extraColumns).
	extra int
	// precise is set after the first cycle. Workers then push float64, since beside large locked values their products
	// are much larger than the sum. N is then all of V.
	precise bool
	// illConditioned says that phase 1 has left W far from orthonormal, so that phase 2 must compute in float64.
	illConditioned bool
}

// fields lists the position in the order in which it begins each attachment.
func (p *position) fields() record.Fields {
	return record.Fields{&p.stage, &p.m, &p.near, &p.locked, &p.extra, &p.precise, &p.illConditioned}
}

// preciseWords is the number of float32 words of a float64.
const preciseWords = 2

// productWords returns the number of float32 words in which a worker pushes an element of its product.
func (p *position) productWords() int {
	if p.precise {
		return preciseWords
	}
	return 1
}

// action is what worker 0 tells the ranges to do. After X has been measured, it accepts X if all residuals meet the
// tolerance and no singular value can be missing, or if no pass is left to find one. Otherwise it asks to examine X,
// and then chooses among the last three actions. Improving X replaces it by better vectors from the span of X and
// AᵀA·X.
type action int

const (
	extend  action = iota // the next panel joins the basis
	restart               // the best Ritz vectors become the basis, and the panel joins them
	finish                // the Ritz vectors are measured
	examine               // the ranges sum the products of all pairs of measured vectors
	refine                // X is improved, and measured again
	relock                // X is improved, and a new cycle begins with its first columns locked
	accept                // X is the result
)

// decision is the start of worker 0's contribution in phases 1 and 2.
type decision struct {
	// action is what the ranges do. It has no meaning in phase 1 of stageIterate.
	action action
	// illConditioned is the new position.illConditioned, in phase 1 of stageIterate.
	illConditioned bool
	// locked is the number of vectors that relock locks.
	locked int
	// extra is the new position.extra, in phase 2 of stageIterate.
	extra int
	// control is worker 0's new state, which the first range stores.
	control control
}

// fields lists the decision in the order of its message.
func (d *decision) fields() record.Fields {
	return record.Fields{&d.action, &d.illConditioned, &d.locked, &d.extra, d.control.fields()}
}

// control is what worker 0 remembers of its own decisions.
type control struct {
	// progress is the result of the last convergence check, and schedules the next.
	progress convergenceProgress
	// reported is the largest estimate of ‖Aᵀu - σv‖/σ₁ at the last check, for display.
	reported float64
	// stalls counts the checks of this cycle that found no progress, at the level of rounding errors.
	stalls int
	// complete is the number of leading topics among which the last cycle cannot have missed a singular value.
	complete int
	// refined says that X has been refined in this cycle.
	refined bool
	// best is the most leading topics that any cycle has left both complete and converged.
	best int
	// failures counts the consecutive cycles that have not raised best.
	failures int
	// cut is the round in which the method was asked to finish early, or 0.
	cut int
	// verified is the number of leading topics of the result that are complete and converged.
	verified int
	// obstacle says why the other topics are not: the passes have run out, or float32 cannot resolve their values.
	obstacle obstacle
}

// fields lists the control in the order in which messages and checkpoints have it.
func (c *control) fields() record.Fields {
	return record.Fields{c.progress.fields(), &c.reported, &c.stalls, &c.complete, &c.refined, &c.best, &c.failures,
		&c.cut, &c.verified, &c.obstacle}
}

// leafRows is the number of rows of the basis that are summed as one leaf of a linalg.TreeSum. Ranges start at
// multiples of it, so that sums do not depend on how the rows are divided among ranges. Changing it would change the
// order of these sums, and so the model's bits.
const leafRows = 256

// New returns the method with the given settings; Basis follows from the
// others. The error is Invalid.
func New(l Lanczos) (*Lanczos, error) {
	switch {
	case l.Topics < 1 || l.Topics > MaxTopics:
		return nil, param.Errorf(param.Invalid, "model.topics %d: must be between 1 and %d", l.Topics, MaxTopics)
	case l.Block < 1 || l.Block > MaxBlock:
		return nil, param.Errorf(param.Invalid, "model.block %d: must be between 1 and %d", l.Block, MaxBlock)
	case !(l.Tolerance > 0) || l.Tolerance >= 1:
		return nil, param.Errorf(param.Invalid, "model.tolerance %v: must be above 0 and below 1", l.Tolerance)
	case l.Together < 1:
		return nil, param.Errorf(param.Invalid, "%d topics measured per pass: must be at least 1", l.Together)
	case l.Passes < MinPasses:
		return nil, param.Errorf(param.Invalid, "model.passes %d: must be at least %d", l.Passes, MinPasses)
	}
	l.Basis = (2*l.Topics + 4*l.Block) / l.Block * l.Block // a larger basis would not save any passes on text
	return &l, nil
}

// Bounds of the settings.
const (
	// MinPasses allows one pass to start, one to build a basis, and one to measure.
	MinPasses = 3
	// MaxTopics is the same as lsi.MaxTopics. The size of T grows with the square of the topics, and one worker
	// decomposes it.
	MaxTopics = 2000
	// MaxBlock is the largest model.block that a job file allows.
	MaxBlock = 256
)

// stride returns the number of parameters of a row: the topics, and with Center the mean.
func (l *Lanczos) stride() int {
	if l.Center {
		return l.Topics + 1
	}
	return l.Topics
}

// Slots returns the number of floats per parameter, rounded up, that the earlier model, the mean, V (later X) and W
// take together. These are the matrices that a checkpoint of a range stores, and each has a row for every stride()
// parameters.
func (l *Lanczos) Slots() int {
	floats := l.stride() - l.Topics + l.Basis + l.Block
	if l.Update {
		floats += l.stride()
	}
	return (floats + l.stride() - 1) / l.stride()
}

// measuringPasses returns the epochs that it takes to measure X.
func (l *Lanczos) measuringPasses() int { return (l.Topics + l.Together - 1) / l.Together }

// panelWidth returns the number of columns in the panel that workers multiply next.
func (l *Lanczos) panelWidth(p position) int {
	switch p.stage {
	case stageMean:
		return 0
	case stageMeasure:
		return min(l.Together, l.Topics-p.near)
	}
	return l.Block
}

// sumCount returns the number of float64 values that are summed over all ranges for a round of the given phase.
// rangeState.addTerms computes them. Worker 0 has nothing to decide in a round without any.
func (l *Lanczos) sumCount(p position, phase int) int {
	b := l.Block
	switch {
	// An update adds E·D·Eᵀ to AᵀA, where E has stride() columns from the earlier model, and D is diagonal.
	case phase == 0 && l.Update:
		return l.stride() * (1 + l.panelWidth(p)) // the diagonal of D, and EᵀP
	case p.stage == stageIterate:
		return []int{0, (p.near + b) * b, (p.m + b) * b}[phase] // H and G, or H' and G'
	// Once all of X is multiplied, W is AᵀA·X. Phase 1 then sums x², x·w, w² and x³ over each topic's columns x and w.
	// The first three give the singular value and its residual, and the cubes choose the vector's sign. Phase 2 sums
	// XᵀX, XᵀW and WᵀW if X is to be examined, that is, tested for combinations of its columns that are better.
	case p.stage == stageMeasure && p.near >= l.Topics:
		return []int{0, 4 * l.Topics, 3 * p.m * p.m}[phase] // see rangeState.addMeasured
	}
	return 0
}

// decideRound returns worker 0's contribution in phases 1 and 2, from the ranges' attachments without their headers.
// Once in each pass it also returns the largest residual, which is 1 if it is unknown. size has the rows and columns of
// A. hurry asks the method to finish as soon as it has a vector for each topic. The error is Invalid.
func (l *Lanczos) decideRound(p position, round param.Round, attachments [][]float32, size shape, hurry bool) (
	answer record.Fields, residual float64, err error) {
	b := l.Block
	epoch := int(round) / PhaseRounds
	phase := int(round) % PhaseRounds
	// These passes decide nothing, and only report that the residual is unknown.
	if phase == 2 && (p.stage == stageMean || p.stage == stageMeasure && p.near < l.Topics) {
		return nil, 1, nil
	}
	if l.sumCount(p, phase) == 0 {
		return nil, 0, nil
	}
	totals, rest, err := mergeSums(l.sumCount(p, phase), attachments)
	if err != nil {
		return nil, 0, err
	}
	// The first range stores worker 0's memory of earlier rounds, and sends it after its sums. T follows only if
	// convergence is to be checked. Besides the control, the state has H and the Cholesky factor R of phase 1 in h and
	// r, and marks the panel's empty columns. sent lists those of its fields that this phase needs, and Cut fills them.
	state := &workerState{r: make([]float64, b*b), h: make([]float64, p.m*b), empty: make([]bool, b)}
	rest, err = state.sent(p, phase).Cut(rest)
	if err != nil {
		return nil, 0, param.Errorf(param.Invalid, "range 0: %w", err)
	}
	state.t = linalg.FromWords(nil, rest)
	var d decision
	var matrices record.Fields
	switch n := len(totals) - b*b; {
	// checkVectors judges each vector by itself, and has X examined only if that shows a fault that could be mended.
	case p.stage == stageMeasure && phase == 1:
		d = l.checkVectors(totals, epoch, &state.control)
		matrices = record.Fields{totals}
		triplets, _ := l.singularValues(totals)
		for _, t := range triplets {
			residual = max(residual, t.Residual)
		}
	case p.stage == stageMeasure:
		// checkSubspace judges the vectors together. For refine and relock, matrices says how to improve X.
		d, matrices, err = l.checkSubspace(p, totals, epoch, state, size)
	case phase == 1:
		// totals has H and then G. R is the Cholesky factor of G - HᵀH, and S is its inverse.
		r, s, illConditioned := firstFactor(totals[:n], totals[n:], b)
		d.illConditioned = illConditioned
		matrices = record.Fields{totals[:n], s, r}
	default:
		d, matrices, err = l.decideIteration(p, epoch, totals[:n], totals[n:], state, size)
		residual = state.reported
	}
	// hurry depends on the clock, so a worker that repeats this round may see another value. It therefore takes effect
	// only in the next round, as the first range has stored it, and all ranges get the same decision.
	if phase == 1 && state.cut == 0 && (hurry || l.Cut > 0 && int(round) >= l.Cut) {
		state.cut = int(round)
	}
	d.control = state.control
	return record.Fields{d.fields(), matrices}, residual, err
}
