package lanczos

import (
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
)

// This file has the servers' half of the method: the state of a range, what it sends to workers, and what it accepts
// from them. ps.Range calls Attachment for each pull, Accepts for each push, and Apply with the sum of a round's
// contributions. Apply takes the steps of steps.go, and prepares the next attachment with the sums of sums.go.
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

// sent returns the fields that worker 0 pulls in a phase. When convergence is checked, T follows them.
func (s *workerState) sent(p position, phase int) record.Fields {
	if p.stage == stageIterate && phase == 2 {
		return record.Fields{s.fields(), &s.largest, &s.vectors, s.empty, s.r, s.h[:p.m*len(s.empty)]}
	}
	return record.Fields{s.fields(), &s.smallness}
}

// panelAttachment is the response to pulls of one version.
type panelAttachment struct {
	// head has the position and, in phase 0, the mean.
	head []float32
	// panel has the range's rows of the panel in phase 0. It may alias the basis, whose block stays intact for one more
	// version.
	panel []float32
	// sums has the partial sums and the workerState, which only worker 0 gets.
	sums []float32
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

// attachment returns the attachment of the current version. It reuses the memory of sums.
func (t *rangeState) attachment(sums []float32) (attachment panelAttachment) {
	attachment.head = t.position.fields().Append(nil)
	if t.stage == stageDone {
		return attachment
	}
	if t.phase() == 0 {
		attachment.head = linalg.AppendWords(attachment.head, t.mean)
		attachment.panel = t.panel()
	}
	// sumCount is the number of sums over all ranges, such as dot products of columns, that this round needs. The range
	// attaches its share of them for worker 0.
	if t.method.sumCount(t.position, t.phase()) > 0 {
		parts := t.partialSums(attachment.panel)
		attachment.sums = record.Fields{new(len(parts)), parts}.Append(sums[:0])
		if t.isFirst && t.phase() > 0 {
			attachment.sums = t.forWorker0().Append(attachment.sums)
		}
	}
	return attachment
}

// panel returns what workers multiply in this epoch.
func (t *rangeState) panel() []float32 {
	switch {
	case t.stage == stageMean:
		return nil
	case t.stage == stageMeasure:
		return t.nextVectors()
	case t.m == 0:
		return t.initialPanel()
	}
	return t.block(t.m/t.method.Block-1, 0, t.rows)
}

// nextVectors returns the columns of X that are multiplied next.
func (t *rangeState) nextVectors() []float32 {
	k := t.method.Topics
	n := t.method.panelWidth(t.position)
	panel := make([]float32, 0, t.rows*n)
	for row := range t.rows {
		panel = append(panel, t.vectors[row*k+t.near:][:n]...)
	}
	return panel
}

// forWorker0 returns the part of the workerState that worker 0 needs in this round.
func (t *rangeState) forWorker0() record.Fields {
	s := &t.solverState
	n := t.capacity()
	s.largest = 0
	s.vectors = t.locked
	for i := t.locked; i < t.m; i++ {
		// An empty column has 0 on the diagonal of T.
		if x := s.t[i*n+i]; x > 0 {
			s.largest = max(s.largest, x)
			s.vectors++
		}
	}
	fields := s.sent(t.position, t.phase())
	epoch := int(t.version) / PhaseRounds
	// A convergence check needs the eigenvectors of T. It is due as scheduled, and at the latest when V is full.
	if t.stage == stageIterate && t.phase() == 2 && t.method.checkIsDue(t.position, epoch, &s.control) {
		for i := range t.m {
			fields = append(fields, s.t[i*n:][:t.m])
		}
	}
	return fields
}

// Attachment implements ps.State. It returns the pieces of the response to a worker's pull, for the current or the
// previous version.
func (t *rangeState) Attachment(w param.Worker, previous bool) [][]float32 {
	attachment := t.attachments[0]
	if previous {
		attachment = t.attachments[1]
	}
	if w == 0 {
		return [][]float32{attachment.head, attachment.panel, attachment.sums}
	}
	return [][]float32{attachment.head, attachment.panel}
}

// Accepts implements ps.State. It reports whether a contribution has the length that the round needs, and whether
// worker 0's decision is valid. A float64 takes two words. In stageMean a worker pushes a sum for each row of the
// range, and the total weight of the data, in place of a product. sumCount is the number of sums over all ranges in a
// phase, and without any, worker 0 has nothing to decide.
func (t *rangeState) Accepts(p *ps.Push) bool {
	switch {
	case len(p.Offsets) > 0:
		return false
	case t.stage == stageDone:
		return len(p.Change) == 0
	// Besides the rows, the 2 counts the total weight and the smallness.
	case t.phase() == 0 && t.stage == stageMean:
		return len(p.Change) == 2*(t.rows+2+t.method.sumCount(t.position, 0))
	case t.phase() == 0:
		// panelWidth is Block while the method iterates. productWords is 1, or 2 if precise. The 1 below is the
		// smallness.
		product := t.rows * t.method.panelWidth(t.position) * t.productWords()
		return len(p.Change) == product+2*(1+t.method.sumCount(t.position, 0))
	case t.method.sumCount(t.position, t.phase()) == 0:
		return len(p.Change) == 0
	}
	return t.decodeDecision(p.Change)
}

// Floats returns the part of a contribution that is summed as float32s: the products of phase 0 in the first cycle. All
// else is float64s.
func (t *rangeState) Floats(p *ps.Push) []float32 {
	if t.phase() == 0 && t.stage != stageDone && !t.precise {
		return p.Change[:t.rows*t.method.panelWidth(t.position)]
	}
	return nil
}

// decodeDecision sets decision and pushed from worker 0's contribution, and reports whether that is well formed.
func (t *rangeState) decodeDecision(words []float32) bool {
	words, err := t.decision.fields().Cut(words)
	t.pushed = linalg.FromWords(t.pushed[:0], words)
	return err == nil && len(words) == 2*t.decisionLength() &&
		linalg.FiniteScalar(t.decision.control.progress.residual) &&
		!slices.ContainsFunc(t.pushed, func(x float64) bool { return !linalg.FiniteScalar(x) })
}

// decisionLength returns the number of float64s that must follow worker 0's decision in this round, or -1 if the
// decision is invalid. In stageIterate, the action extend only appends a block to V. restart shrinks V to its best n
// Ritz vectors, and finish makes them X. Both also need the m×n coefficients of these, and a row of their eigenvalues.
// In stageMeasure, accept takes X as the result. refine and relock need two k×k matrices that improve X, and its k
// eigenvalues. After refine X is measured again, and after relock a new cycle begins with d.locked of its columns.
func (t *rangeState) decisionLength() int {
	b := t.method.Block
	k := t.method.Topics
	m := t.m
	n := 2*m*b + b*b // H', S' and the panel's columns of T
	switch d := &t.decision; {
	case t.stage == stageMeasure && t.phase() == 1:
		return 4 * k // the sums for Lanczos.singularValues
	case t.stage == stageMeasure && d.action == accept:
		return 0
	case t.stage == stageMeasure && (d.action == refine || d.action == relock) && 0 <= d.locked && d.locked <= k:
		return (2*k + 1) * k // subspace.improvement
	case t.stage == stageMeasure: // any other action is invalid
	case t.phase() == 1:
		return t.near*b + 2*b*b // H, S and R
	case d.extra < t.extra || d.extra > maxExtraColumns: // invalid
	case d.action == extend:
		return n
	case d.action == restart:
		return n + (m+1)*t.method.restartSize(t.position)
	case d.action == finish:
		return n + (m+1)*k
	}
	return -1
}

// add takes the sum of a round's contributions. In phase 0 that is the column sums of stageMean or the product W, and
// otherwise it is worker 0's decision.
func (t *rangeState) add(p *ps.Push) {
	defer p.Release()
	switch {
	case t.stage == stageDone:
	case t.phase() > 0:
		if len(p.Change) > 0 && t.decodeDecision(p.Change) && t.isFirst {
			t.solverState.control = t.decision.control
		}
	case t.stage == stageMean:
		t.setMean(linalg.FromWords(nil, p.Change))
	case t.stage == stageMeasure:
		t.storeProduct(t.roundedProduct(p.Change))
	default: // W takes over the memory of the contribution
		t.releaseWork()
		t.work = t.roundedProduct(p.Change)
		t.release = p.Done
		p.Done = nil
		// The product of an empty column is 0. A random direction takes its place, so that the basis can go on growing.
		for column, empty := range t.solverState.empty {
			if empty {
				t.randomize(t.work, column)
			}
		}
	}
}

// roundedProduct returns AᵀA·P in float32, from the sum of the contributions to phase 0, which it may overwrite. In an
// update it adds the product of P with the rows that the earlier model stands for (update.go), before it rounds.
func (t *rangeState) roundedProduct(words []float32) []float32 {
	n := t.method.panelWidth(t.position)
	rounded := words[:t.rows*n]
	totals := linalg.FromWords(nil, words[t.rows*n*t.productWords():])
	t.solverState.smallness = max(t.solverState.smallness, totals[0])
	if t.precise {
		rounded = make([]float32, t.rows*n)
	} else if !t.method.Update {
		return rounded
	}
	// In an update, earlier is D·EᵀP, and AddMul below adds E times that. s.w has a leaf's rows of the product in
	// float64.
	earlier := t.earlierCoefficients(totals[1:])
	t.eachLeaf(func(s *leafScratch, lo, hi int) {
		if hi = min(hi, t.columns); lo >= hi {
			return
		}
		if t.precise {
			s.w = linalg.FromWords(s.w[:0], words[2*lo*n:2*hi*n])
		} else {
			s.w = linalg.AppendDoubles(s.w[:0], words[lo*n:hi*n])
		}
		if stride := t.method.stride(); t.method.Update {
			linalg.AddMul(s.w, t.earlier[lo*stride:hi*stride], stride, stride, earlier, n)
		}
		linalg.Round(rounded[lo*n:hi*n], s.w)
	})
	return rounded
}

// storeProduct takes the next columns of W.
func (t *rangeState) storeProduct(columns []float32) {
	k := t.method.Topics
	n := t.method.panelWidth(t.position)
	if t.work == nil {
		t.work = make([]float32, t.rows*k)
	}
	for row := range t.rows {
		copy(t.work[row*k+t.near:], columns[row*n:(row+1)*n])
	}
	t.near += n
}

// releaseWork gives the memory of W back.
func (t *rangeState) releaseWork() {
	if t.release != nil {
		t.release()
	}
	t.work = nil
	t.release = nil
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

// Read sets dst to some of the Weights, for evaluations. Pulls name no parameters, so the version is the current one.
func (t *rangeState) Read(dst []float32, offsets []uint32, _ bool) {
	var row []float32
	first := 0 // the offset of row
	stride := t.method.stride()
	for i, offset := range offsets {
		if int(offset) >= first+len(row) {
			first = int(offset) / stride * stride
			row = t.appendRow(row[:0], first/stride)
		}
		dst[i] = row[int(offset)-first]
	}
}

// Weights appends the model's parameters to dst: X, followed by a row of singular values and a row of residuals. The
// mean, if any, is a further column. They are 0 until X is found.
func (t *rangeState) Weights(dst []float32) []float32 {
	dst = append(make([]float32, 0, len(dst)+t.rows*t.method.stride()), dst...) // make can be preempted
	for row := range t.rows {
		dst = t.appendRow(dst, row)
	}
	return dst
}

// appendRow appends one row of the Weights.
func (t *rangeState) appendRow(dst []float32, row int) []float32 {
	switch k := t.method.Topics; {
	case t.vectors == nil:
		return append(dst, make([]float32, t.method.stride())...)
	case row < t.columns:
		dst = append(dst, t.vectors[row*k:][:k]...)
	case row == t.valuesRow:
		for _, x := range t.measured {
			dst = append(dst, float32(x.Value))
		}
	default:
		for _, x := range t.measured {
			dst = append(dst, float32(x.Residual))
		}
	}
	if t.method.Center {
		dst = append(dst, float32(t.mean[row]))
	}
	return dst
}
