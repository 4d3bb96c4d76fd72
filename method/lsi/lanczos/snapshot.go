package lanczos

import (
	"errors"
	"runtime"
	"slices"

	"parley/internal/linalg"
	"parley/internal/storage/record"
	"parley/ps"
)

// This file saves and restores a rangeState. ps.Range calls Save and Load for checkpoints, and also Undo and LoadUndo
// when a range moves to another server with its previous version. The large matrices go into the State of a snapshot,
// which has Lanczos.Slots floats for each parameter, and all else into its Memory.
//
// The method finds the leading singular vectors of the data matrix A, which are called topics, as eigenvectors of AᵀA.
// Each pass multiplies the newest block of an orthonormal basis by AᵀA, and orthonormalizes the product to give the
// next block. The large matrices have a row for each column of A.
//
// A range has t.rows rows of each large matrix, with stride() parameters for each row. Which matrices exist depends on
// the stage of the method:
//
//   - In stageMean and stageIterate it has the Lanczos basis V (basis), and the product W (work) of Block columns. V
//     has room for Basis columns, and for extra more if convergence is slow. m of them are in use. The first locked
//     of those are converged vectors, and the last near are those against which W is orthogonalized first.
//   - In stageMeasure it has the resulting vectors X (vectors) and their product W, with Topics columns each. near then
//     counts the finished columns of W. In stageDone only X is left.
//   - In all stages it has the data's mean with model.center, and the earlier model with model.init.
//
// solverState is what worker 0 remembers between rounds, of which only the first range has the matrices. An attachment
// is the data that the range adds to its responses to the pulls of one version.

// memory lists the state that has no place in the State, which includes the extra columns of V, and the mean in full
// precision. docs/formats/range.md describes snapshots and handovers. It ends with extra, on which the sizes of the
// other fields depend.
func (t *rangeState) memory() record.Fields {
	s := &t.solverState
	extraBasis := make([]float32, t.rows*t.extra)
	if t.basis != nil {
		extraBasis = t.basis[t.rows*t.method.Basis:]
	}
	// precise says that workers push float64, and illConditioned that the next orthogonalization must compute in it.
	// empty marks the columns of the current block of V that hold no vector. smallness is at least 1/x² for the typical
	// entry x of any row or column of A. A singular value counts as 0 only if its square is far below 1/smallness.
	// s.fields lists what worker 0 remembers of its decisions, such as how many checks have found no progress.
	return record.Fields{t.shortMemory(), &t.locked, &t.precise, &t.illConditioned, s.empty, &s.smallness, s.fields(),
		t.mean, extraBasis, &t.extra}
}

// shortMemory is the start of memory, and all that the checkpoints of releases up to 0.5.0 have.
func (t *rangeState) shortMemory() record.Fields {
	fields := record.Fields{&t.stage, &t.m, &t.near}
	// measured has each topic's singular value and residual, as last measured.
	for i := range t.measured {
		fields = append(fields, &t.measured[i].Value, &t.measured[i].Residual)
	}
	// h, r and t are worker 0's small matrices. t is VᵀAᵀAV, whose eigenvectors give X. h has the coefficients with
	// which columns of V were first subtracted from W, and r is the Cholesky factor with which the rest was normalized.
	// Worker 0 needs both a round later, to compute the new columns of t. progress is the result of the last
	// convergence check, and schedules the next.
	if s := &t.solverState; t.isFirst {
		fields = append(fields, s.h, s.r, s.t, s.progress.fields())
	}
	return fields
}

// Save implements ps.State. The State has those of the earlier model, the mean, X, V and W that exist in the current
// stage, one after another, and then zeros.
func (t *rangeState) Save(s *ps.Snapshot) {
	s.Offsets = nil
	s.State = make([]float32, t.rows*t.method.stride()*t.method.Slots())
	rest := s.State
	basis := t.basis[:min(len(t.basis), t.rows*t.method.Basis)]
	for _, matrix := range [][]float32{t.earlier, linalg.Singles(t.mean), t.vectors, basis, t.work} {
		rest = rest[copyInSteps(rest[:len(matrix)], matrix):]
	}
	s.Memory = t.memory().Append(nil)
}

// copyInSteps is copy for a basis. Go cannot preempt a copy, so a garbage collection that begins during a long one
// stops all other goroutines until it ends, and the node would miss its heartbeats. So it copies 4 MiB at a time, and
// yields in between.
func copyInSteps(dst, src []float32) (n int) {
	for step := range slices.Chunk(src[:min(len(src), len(dst))], 1<<20) {
		if n > 0 {
			runtime.Gosched()
		}
		n += copy(dst[n:], step)
	}
	return n
}

// errPosition is the error for a snapshot whose position cannot be that of this job.
var errPosition = errors.New("its stage or the size of its basis is invalid")

// loadMemory decodes a memory or a shortMemory, which it tells apart by their length. Of a memory it first reads the
// last field, extra, and enlarges the basis to match.
func (t *rangeState) loadMemory(words []float32) error {
	// Each number of a record takes two float32 words.
	if short := t.shortMemory(); len(words) <= 2*short.Len() {
		return short.Decode(words)
	}
	var extra int
	err := record.Fields{&extra}.Decode(words[len(words)-2:])
	if err != nil || extra < 0 || extra > maxExtraColumns {
		return errPosition
	}
	t.enlarge(extra)
	return t.memory().Decode(words)
}

// Load implements ps.State. It is the inverse of Save, for a state from NewState.
func (t *rangeState) Load(s *ps.Snapshot) error {
	l := t.method
	state := s.State[copy(t.earlier, s.State):]
	linalg.AppendDoubles(t.mean[:0], state[:len(t.mean)]) // a shortMemory lacks the mean in float64
	state = state[len(t.mean):]
	if err := t.loadMemory(s.Memory); err != nil {
		return err
	}
	// The counts come from a file, so they are checked before they serve as indices. capacity is Basis plus extra.
	// Among the stages, stageIterate has the lowest number and stageMean the highest, although that one runs first.
	nearFits := t.near <= t.m || t.stage != stageIterate && t.near <= l.Topics
	sizesFit := min(t.m, t.near, t.locked) >= 0 && t.m <= t.capacity() && t.locked <= l.Topics
	if t.stage < stageIterate || t.stage > stageMean || !sizesFit || !nearFits {
		return errPosition
	}
	if t.stage == stageIterate || t.stage == stageMean {
		n := copyInSteps(t.basis[:t.rows*l.Basis], state)
		t.work = slices.Clone(state[n:][:t.rows*l.Block])
	} else {
		t.basis = nil
		t.vectors = slices.Clone(state[:t.rows*l.Topics])
	}
	if t.stage == stageMeasure {
		t.work = slices.Clone(state[len(t.vectors):][:len(t.vectors)])
	}
	t.version = s.Version
	// Element 0 is the attachment of the current version, which follows from the state. Element 1 is that of the
	// previous one.
	t.attachments[0] = t.attachment(nil)
	return nil
}

// Undo returns what another server needs to respond to pulls of the previous version, and changes nothing. That is the
// previous version's attachment, preceded by the length of its head and panel, which all workers get. The head has the
// method's position, such as its stage, and the panel the range's rows of the vectors that workers multiply. The rest,
// the range's partial sums, is for worker 0 only.
func (t *rangeState) Undo() []float32 {
	a := t.attachments[1]
	common := len(a.head) + len(a.panel)
	return slices.Concat(record.Fields{&common}.Append(nil), a.head, a.panel, a.sums)
}

// LoadUndo implements ps.State. It restores the previous version's attachment from a result of Undo, and reports
// whether that is well formed.
func (t *rangeState) LoadUndo(undo []float32) bool {
	var common int
	values, err := record.Fields{&common}.Cut(slices.Clone(undo))
	if err != nil || common < 0 || common > len(values) {
		return false
	}
	// The head and the panel are sent one after the other, so they need not be told apart again.
	t.attachments[1] = panelAttachment{head: values[:common], sums: values[common:]}
	return true
}
