package ps

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/ps/optim"
)

// This file has the interfaces between a Range and the store of its parameters, the choice of that store, and
// columnLayout, with which stores copy columns out of and into flat arrays.
//
// A column is a group of neighbouring parameters (keys), and is named by its offset in the range. Each key has several
// floats (slots), of which slot 0 is the weight. Slot-major values have slot 0 of all their keys first, then slot 1,
// and so on.
//
// The span is all keys of the range. An undo record has the values that the last round overwrote, so that the previous
// version can still be pulled.

// parameterStore holds the weights and optimizer state of a range. Values are slot-major, and column offsets
// ascend.
type parameterStore interface {
	// read fills dst with as many leading slots of some columns as fit.
	read(dst []float32, offsets []uint32)
	// weights appends slot 0 of all keys.
	weights(dst []float32) []float32
	// setWeights sets slot 0 of all keys, in a new store.
	setWeights(w []float32)
	// save copies the state to a snapshot.
	save(s *Snapshot)
	// load restores the state from a valid snapshot.
	load(s *Snapshot)
}

// roundParameters is a parameter store for synchronous rounds. It has the current version, the undo record
// for the previous one, and the sum of the contributions to the next.
type roundParameters interface {
	parameterStore
	// add adds a contribution and eventually releases it. Calls come in worker order. Under a full-batch method there
	// is one call, with the total.
	add(p *Push)
	// apply computes the next version from the sum. Keys below penalized are regularized.
	apply(round optim.RoundInfo, penalized int)
	// readPrevious is like read, for the previous version.
	readPrevious(dst []float32, offsets []uint32)
	// sum returns a copy of the sum so far. Its Values have spare capacity for one number per column, since the update
	// for a replica appends the counts: how many workers have touched each column, by which some rules divide.
	sum() PartialSum
	// undo returns a copy of the undo record.
	undo() *UndoRecord
	// resume restores the results of sum and undo. undo may be nil, and sum must not change until the next version.
	resume(sum *PartialSum, undo *UndoRecord)
}

// newRoundParameters returns the store that suits the method: sparseParameters for a lazy update rule, which leaves
// alone the keys that a round does not touch, unless rounds touch most keys anyway (Spec.Dense).
func newRoundParameters(spec Spec) roundParameters {
	if method := spec.FullBatch(); method != nil {
		return &fullBatchParameters{state: method.NewState(spec)}
	}
	rule := spec.rule()
	if !rule.Lazy() || spec.Dense {
		t := newDenseParameters(spec.layout(), rule)
		// The factors multiply the L1 and L2 strengths for each key. draw sets slot 0 to the initial weights.
		t.factors = spec.factors().all()
		spec.draw(t.state[:t.n], 0)
		return t
	}
	t := newSparseParameters(spec.layout(), newRowStore(spec, rule.Slots()), rule)
	// The store keeps contributions as they came, and adds them up early only if they have more than pendingLimit keys.
	// That limit is normally 2²⁰. With up to FewWorkers (8) workers it never does, since a partial sum would take more
	// memory than they do.
	if spec.Workers <= FewWorkers {
		t.pendingLimit = math.MaxInt
	}
	// If the job asks for it, the tracker keeps rare columns out of the store, and expires those no longer updated.
	t.admission = newAdmissionTracker(spec)
	t.factors = spec.factors()
	return t
}

// resize returns a slice of n elements with unspecified contents, in the memory of s if that is large enough.
func resize[T uint32 | uint64 | float32](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}

// consecutive reports whether ascending offsets have no gaps.
func consecutive(offsets []uint32) bool {
	m := len(offsets)
	return m > 0 && int(offsets[m-1]-offsets[0])+1 == m
}

// columnLayout maps the columns of a span to positions in a slot-major array.
type columnLayout struct {
	n     int // the number of keys in the span, which is the length of a slot
	width int // the number of keys in a column
}

func (l columnLayout) columns() int { return l.n / l.width }

// gather fills dst with the leading slots of the given columns of a span's state.
func (l columnLayout) gather(dst, state []float32, offsets []uint32) {
	w := l.width
	run := consecutive(offsets)
	m := len(offsets) * w
	for s := 0; s*m < len(dst); s++ {
		to, from := dst[s*m:(s+1)*m], state[s*l.n:(s+1)*l.n]
		switch {
		case run:
			copy(to, from[int(offsets[0])*w:])
		case w == 1:
			for i, o := range offsets { // twice as fast as appending
				to[i] = from[o]
			}
		default:
			linalg.Table{Data: from, Width: w}.Gather(to, offsets)
		}
	}
}

// fetchColumns is the least number of columns that are worth fetching at once, so that their cache misses overlap.
// sparseParameters works through long lists of columns in pieces of at least this many.
const fetchColumns = 64

// scatter sets the leading slots of the given columns of a span's state.
func (l columnLayout) scatter(state []float32, offsets []uint32, src []float32) {
	w := l.width
	run := consecutive(offsets)
	m := len(offsets) * w
	for s := 0; s*m < len(src); s++ {
		to, from := state[s*l.n:(s+1)*l.n], src[s*m:(s+1)*m]
		switch {
		case run:
			copy(to[int(offsets[0])*w:], from)
		case w == 1:
			for i, o := range offsets {
				to[o] = from[i]
			}
		default:
			linalg.Table{Data: to, Width: w}.Put(offsets, from)
		}
	}
}

// scatterAdd adds slot-major changes of the given columns to a span's state.
func (l columnLayout) scatterAdd(state []float32, offsets []uint32, change []float32) {
	w := l.width
	run := consecutive(offsets)
	m := len(offsets) * w
	for s := 0; s*m < len(change); s++ {
		to, from := state[s*l.n:(s+1)*l.n], change[s*m:(s+1)*m]
		switch {
		case run:
			linalg.AddTo(to[int(offsets[0])*w:][:m], from)
		case w == 1:
			linalg.ScatterAdd(to, offsets, from)
		default:
			linalg.Table{Data: to, Width: w}.Add(offsets, from)
		}
	}
}

// countsByKey repeats the count of each column for all its keys. It reuses dst.
func countsByKey(dst, counts []uint32, width int) []uint32 {
	if width == 1 {
		return counts
	}
	dst = resize(dst, len(counts)*width)
	for i, c := range counts {
		keys := dst[i*width : (i+1)*width]
		buffer.Fill(keys, c)
	}
	return dst
}
