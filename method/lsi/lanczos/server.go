package lanczos

import (
	"sync"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps"
)

// This file has the servers' half of the method: the state of a range, and its course from round to round. ps.Range
// calls Attachment (attachment.go) for each pull, Accepts (contribution.go) for each push, and Apply with the sum of a
// round's contributions. Apply takes the steps of steps.go, and prepares the next attachment with the sums of sums.go.
//
// The method finds the leading eigenvectors of AᵀA, for the data matrix A. An epoch has three rounds, called phases. In
// phase 0 the workers compute W = AᵀA·P, where the panel P is the last Block columns of an orthonormal basis V. In
// phases 1 and 2, worker 0 adds up the ranges' partial sums, and pushes small matrices with which they make W the next
// block of V: first W ← (W - N·H)·S for the last columns N of V, and then W ← (W - V·H')·S'. An attachment is the data
// that a range adds to its response to a pull, and a word is a float32.
//
// H = NᵀW and H' = VᵀW are the coefficients of W along those columns, so each subtraction leaves the part of W that is
// orthogonal to them. S and S' are Block × Block, and make that part orthonormal. S is the inverse of R, the Cholesky
// factor of its Gram matrix WᵀW - HᵀH. The second step removes what rounding errors have left of the first.
//
// The embedded position says how far the method has come:
//
//   - stageMean comes first with Center, and finds the means of the data's columns.
//   - In stageIterate, V has m columns, of which the last near are N. An empty column is all zeros, because its product
//     depended on the others. When V is full, a restart keeps only its best combinations.
//   - In stageMeasure, the panels are columns of X, the approximate eigenvectors (Ritz vectors), one for each topic.
//     near of them have been multiplied so far. Then stageDone follows, or X is refined and measured again, or another
//     cycle of iteration begins. That keeps the converged vectors as the first locked columns of V, and sets precise,
//     under which workers push float64s.
//
// All these matrices have a row for each column of the data, and the model has stride() parameters (keys) for each: one
// for each of the Topics, and with Center one for the mean. Two more rows follow the last column, for the singular
// values σ and the residuals ‖Aᵀu - σv‖/σ₁, where u and v are a topic's singular vectors, and σ₁ is the largest σ.

// rangeState is the state of one range. It implements ps.State directly instead of using ps.DenseState, because worker
// 0 gets messages of its own, and panels are too large to copy. Row i of its matrices belongs to the keys from i·stride
// up to (i+1)·stride. Its attachment to a pull has:
//
//	always:        position.fields
//	in phase 0:    the range's rows of the mean, if any, and of the panel
//	for worker 0:  the length of the partial sums and the sums, if any, and from the first range forWorker0
//
// In phase 0 all workers push AᵀA·P, followed by a few float64s (hostWorkers.totals): their smallness, and in an update
// of an earlier model the sumCount totals of the ranges' sums. The other phases are only for worker 0, which pushes the
// result of Lanczos.decideRound.
type rangeState struct {
	// method has the settings.
	method *Lanczos
	// rows is the number of rows of the range's matrices.
	rows int
	// columns is how many leading rows belong to columns of the data. The rest stay 0.
	columns int
	// valuesRow is the row in which the model saves the singular values. It is out of bounds if another range has that.
	valuesRow int
	// firstRow is the index of the range's first row among those of all ranges.
	firstRow int
	// isFirst says that this is range 0, which also keeps worker 0's state.
	isFirst bool

	// position is how far the method has come: stage, m, near, locked and precise, as described above, and extra, the
	// number of columns that V may have beyond the setting Basis. That is 0 unless convergence is slow.
	position
	// basis is V, as consecutive blocks of rows × Block, of which m/Block are in use. It is nil from the end of a
	// cycle's iteration on, unless another cycle begins.
	basis []float32
	// work is W, which is rows × Block, or rows × Topics in stageMeasure.
	work []float32
	// release releases the contribution whose memory work uses. It is nil if work has memory of its own.
	release func()
	// vectors has the Ritz vectors X, rows × Topics. It is nil while the method iterates.
	vectors []float32
	// mean has the mean of each row's data column, and is nil without Center. The row of the singular values has the
	// total weight of the documents instead.
	mean []float64
	// earlier has the parameters E of an earlier model, rows × stride. It is nil without Update, under which a job
	// extends that model by new rows, and decomposes AᵀA + E·D·Eᵀ. The diagonal D has its squared singular values.
	earlier []float32
	// measured has the result of the last measurement for each topic.
	measured []singularValue
	// solverState is worker 0's state. Only the first range keeps all of it.
	solverState workerState
	// decision is what worker 0 has decided in this round.
	decision decision
	// pushed is the rest of worker 0's contribution to the round: the matrices for the decision.
	pushed []float64

	// tree is where partialSums adds up the leaves, which are runs of 256 rows. Their fixed order makes a sum
	// independent of the division into ranges. It and the next three fields are only reused memory.
	tree linalg.TreeSum
	// treeParts is the encoding of tree, which partialSums returns.
	treeParts []float64
	// sums has the encoded sums of groups of adjacent leaves.
	sums [maxPendingSums][]float64
	// scratch is a pool of *leafScratch.
	scratch sync.Pool

	// version is the number of rounds that have been applied, and so the number of the current round.
	version param.Version
	// attachments has the data that pulls return: element 0 for the current version, and element 1 for the previous
	// one, which a worker needs if it repeats a round after a failure.
	attachments [2]panelAttachment
}

// workerState is what worker 0 needs from earlier rounds. The first range stores it, so that the worker can move to
// another trainer at any time.
type workerState struct {
	// h has the coefficients H of phase 1: capacity × Block, of which m rows are in use.
	h []float64
	// r is the Cholesky factor R of phase 1, Block × Block. In phase 2, worker 0 computes the new columns of T as
	// H + H'·R.
	r []float64
	// t is T = VᵀAᵀAV: capacity × capacity, of which m rows and columns are in use. Worker 0 gets only those in use,
	// and only for a convergence check.
	t []float64
	// empty says which columns of the panel are empty. Every range keeps this.
	empty []bool
	// smallness is large if some row or column of the data has tiny entries. Each worker finds the row or column of
	// its data whose nonzeros have the least geometric mean x, and this is the sum of their 1/x², which unlike a minimum
	// can be pushed. It helps worker 0 to tell singular values of 0 from small ones.
	smallness float64
	// control is what worker 0 remembers of its decisions, such as when to check convergence next. Its method fields
	// lists it for encoding.
	control

	// largest is the largest diagonal element of T that is not locked. Like vectors, it is derived from T in each
	// round, and does not include the panel's columns.
	largest float64
	// vectors is the number of columns of V that are not empty.
	vectors int
}

// NewState implements ps.FullBatch.
func (l *Lanczos) NewState(spec ps.Spec) ps.State {
	k := l.stride()
	t := &rangeState{method: l, rows: spec.Span.Len() / k, firstRow: int(spec.Span.Lo) / k, isFirst: spec.Span.Lo == 0}
	// Penalized is the number of keys that belong to the data's columns, in all ranges together.
	t.valuesRow = int(spec.Penalized)/k - t.firstRow
	t.columns = min(max(0, t.valuesRow), t.rows)
	t.basis = make([]float32, t.rows*l.Basis)
	ps.AdviseHugePages(t.basis)
	t.measured = make([]singularValue, l.Topics)
	t.scratch.New = func() any { return new(leafScratch) }
	if l.Center {
		t.stage = stageMean
		t.mean = make([]float64, t.rows)
	}
	if l.Update {
		t.earlier = make([]float32, spec.Span.Len())
	}
	if t.isFirst {
		t.solverState = workerState{h: make([]float64, l.Basis*l.Block), r: make([]float64, l.Block*l.Block),
			t: make([]float64, l.Basis*l.Basis)}
	}
	t.solverState.empty = make([]bool, l.Block)
	t.attachments[0] = t.attachment(nil)
	return t
}

// capacity returns the most columns that V may have.
func (t *rangeState) capacity() int { return t.method.Basis + t.extra }

// enlarge raises position.extra, and makes room for the further columns.
func (t *rangeState) enlarge(extra int) {
	if extra == t.extra {
		return
	}
	s := &t.solverState
	old := t.capacity()
	n := t.method.Basis + extra
	basis := make([]float32, t.rows*n)
	copyInSteps(basis, t.basis)
	t.extra = extra
	t.basis = basis
	if t.isFirst {
		larger := make([]float64, n*n)
		for i := range old {
			copy(larger[i*n:], s.t[i*old:][:old])
		}
		s.t = larger
		s.h = append(s.h, make([]float64, (n-old)*t.method.Block)...)
	}
}

// block returns rows lo to hi-1 of a block of the basis.
func (t *rangeState) block(i, lo, hi int) []float32 {
	b := t.method.Block
	return t.basis[(i*t.rows+lo)*b : (i*t.rows+hi)*b]
}

// initialPanel returns the random panel that the method begins with.
func (t *rangeState) initialPanel() []float32 {
	b := t.method.Block
	panel := make([]float32, t.rows*b)
	for column := range b {
		t.randomize(panel, column)
	}
	return panel
}

// randomize sets a column of a block to a random direction, which depends only on the seed and the round. Each element
// is a hash of its global position, scaled to [-1, 1), so it is the same however the rows are divided among ranges.
func (t *rangeState) randomize(block []float32, column int) {
	b := t.method.Block
	seed := linalg.Mix(t.method.Seed + uint64(t.version)<<40)
	for i := column; i < t.columns*b; i += b {
		block[i] = float32(int32(linalg.Mix(seed^uint64(t.firstRow*b+i))>>32)) * 0x1p-31
	}
}

// Apply implements ps.State. It takes the sum of a round's contributions, takes the step of the round's phase, and
// makes the attachment of the next version.
func (t *rangeState) Apply(sum *ps.Push) {
	t.add(sum)
	// No pull can ask for the version before the previous one, so the memory of its sums is reused.
	old := t.attachments[1].sums
	t.attachments[1] = t.attachments[0]
	switch {
	case t.stage == stageDone || t.phase() == 0 || t.stage == stageMeasure && t.near < t.method.Topics:
		// There is nothing to do beyond what add has done.
	case t.stage == stageMean:
		if t.phase() == 2 {
			t.stage = stageIterate
		}
	case t.stage == stageMeasure:
		// Phase 1 stores the singular values and residuals of X. Phase 2 ends the method, or improves X.
		t.measure()
	case t.phase() == 1:
		// This is W ← (W - N·H)·S.
		t.project()
	default:
		// This makes (W - V·H')·S' the next block of V, and so the next panel, unless X replaces the basis.
		t.applyDecision()
	}
	t.version = param.Version(sum.Round + 1)
	t.attachments[0] = t.attachment(old)
}

// phase returns the phase of the current round.
func (t *rangeState) phase() int { return int(t.version % PhaseRounds) }
