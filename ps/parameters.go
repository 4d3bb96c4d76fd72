package ps

import (
	"math"

	"parley/internal/linalg"
	"parley/ps/optim"
)

// parameterStore holds the weights and optimizer state of a range. Values are slot-major, and column offsets
// ascend.
type parameterStore interface {
	// read fills dst with the leading slots of some columns, as many as it has room
	// for.
	read(dst []float32, offsets []uint32)
	// weights appends slot 0 of all keys; setWeights sets it where nothing
	// is held yet.
	weights(dst []float32) []float32
	setWeights(w []float32)
	// save copies the state to a snapshot, and load restores it from a valid one.
	save(s *Snapshot)
	load(s *Snapshot)
}

// roundParameters is a parameter store for synchronous rounds. It has the current version, the undo record
// for the previous one, and the sum of the contributions to the next.
type roundParameters interface {
	parameterStore
	// add adds a contribution of the round; the order of calls is that of workers. A
	// full-batch method's is the sum of all.
	// The contribution is released when it is of no use any more.
	add(p *Push)
	// apply makes the next version of the sum. Keys below penalized are subject to
	// l2.
	apply(round optim.RoundInfo, penalized int)
	// readPrevious is read of the previous version.
	readPrevious(dst []float32, offsets []uint32)
	// sum and undo copy what was gathered for the next version, and what is kept
	// of the previous version. Behind the values of the sum is room for a number for each of its
	// columns. resume takes them up again (no undo: nil). The memory of the sum has to stay as it is
	// until the next version is made.
	sum() PartialSum
	undo() *UndoRecord
	resume(sum *PartialSum, undo *UndoRecord)
	// close releases what has not been.
	close()
}

// newRoundParameters returns the store that suits the method: sparseParameters for a lazy update rule, unless
// the range is dense.
func newRoundParameters(spec Spec) roundParameters {
	if method := spec.FullBatch(); method != nil {
		return &fullBatchParameters{state: method.NewState(spec)}
	}
	rule := spec.rule()
	if !rule.Lazy() || spec.Dense {
		t := newDenseParameters(spec.layout(), rule)
		t.factors = spec.factors().all()
		spec.draw(t.state[:t.n], 0)
		return t
	}
	t := newSparseParameters(spec.layout(), newRowStore(spec, rule.Slots()), rule)
	t.admission, t.factors = newAdmissionTracker(spec), spec.factors()
	return t
}

func resize[T uint32 | uint64 | float32](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}

// consecutive reports that the ascending offsets leave nothing out.
func consecutive(offsets []uint32) bool {
	m := len(offsets)
	return m > 0 && int(offsets[m-1]-offsets[0])+1 == m
}

// columnLayout maps the columns of a span to positions in a slot-major array.
type columnLayout struct {
	n     int // keys of the span
	width int // of a column
}

// columns returns how many there are.
func (l columnLayout) columns() int { return l.n / l.width }

// gather fills dst with the leading slots of the given columns of a span's state.
func (l columnLayout) gather(dst, state []float32, offsets []uint32) {
	w, run := l.width, consecutive(offsets)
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
const fetchColumns = 64

// scatter sets the leading slots of the given columns of a span's state.
func (l columnLayout) scatter(state []float32, offsets []uint32, src []float32) {
	w, run := l.width, consecutive(offsets)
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
	w, run := l.width, consecutive(offsets)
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

// countsByKey returns the counts of columns as those of their keys, in the memory of dst.
func countsByKey(dst, counts []uint32, width int) []uint32 {
	if width == 1 {
		return counts
	}
	dst = resize(dst, len(counts)*width)
	for i, c := range counts {
		keys := dst[i*width : (i+1)*width]
		for k := range keys {
			keys[k] = c
		}
	}
	return dst
}

// appendBits appends the bits of floats: counts and versions that are kept among the
// values are whole numbers in a snapshot.
func appendBits(dst []uint32, values []float32) []uint32 {
	for _, v := range values {
		dst = append(dst, math.Float32bits(v))
	}
	return dst
}

// appendFloats is the inverse of appendBits.
func appendFloats(dst []float32, words []uint32) []float32 {
	for _, w := range words {
		dst = append(dst, math.Float32frombits(w))
	}
	return dst
}
