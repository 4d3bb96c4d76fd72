package ps

import (
	"sync/atomic"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/ps/optim"
)

// denseParameters is the parameter store for synchronous rounds that update all parameters.
type denseParameters struct {
	flatStore
	rule    optim.Rule
	factors optim.PenaltyFactors
	old     []float32       // the previous version
	readers [2]*readerCount // count the pull responses that still refer to state and to old
	change  []float32       // the sum of contributions
	empty   bool            // there is no contribution yet, and change is stale
	first   *Push           // the only contribution so far, which stands in for change; or nil
	begun   bool            // finite has already copied the next contribution to change
	touched []uint32        // for each column, the number of partial contributions (not of all columns) to it
	counts  []uint32        // by key: all contributions that touched it
	whole   uint32          // the number of contributions that have all columns
	partly  bool            // the round has partial contributions
	alike   uint32          // if no contribution is partial, the count that every element of touched has
}

func newDenseParameters(l columnLayout, rule optim.Rule) *denseParameters {
	return &denseParameters{flatStore: *newFlatStore(l, rule.Slots()), rule: rule, old: make([]float32, l.n*rule.Slots()),
		readers: [2]*readerCount{newReaderCount(), newReaderCount()},
		change:  make([]float32, l.n*rule.Pushed()), touched: make([]uint32, l.columns()), empty: true}
}

// finite reports whether a contribution has no NaN or Inf. If it returns true, add must be called next with the same
// contribution. That is because, to save a pass over memory, finite also starts the round's sum if the first
// contribution has all columns. It uses the contribution in place, unless that has a -0, which adding to 0 would turn
// into +0.
func (t *denseParameters) finite(p *Push) bool {
	if !t.empty || len(p.Offsets) != t.columns() {
		return linalg.Finite(p.Change)
	}
	if linalg.IsSum(p.Change) {
		t.first = p
		return true
	}
	t.begun = linalg.BeginSum(t.change, p.Change)
	return t.begun
}

// initSum makes change the sum so far.
func (t *denseParameters) initSum() {
	if t.first != nil {
		copy(t.change, t.first.Change)
	} else if t.empty {
		clear(t.change)
	}
	t.releaseFirst()
	t.empty = false
}

// sums returns the sum so far, to be read.
func (t *denseParameters) sums() []float32 {
	if t.first != nil {
		return t.first.Change
	}
	t.initSum()
	return t.change
}

func (t *denseParameters) add(p *Push) {
	t.touch(p.Offsets)
	switch {
	case t.first == p:
		t.empty = false
		return
	case t.begun:
		t.begun, t.empty = false, false
	case t.first != nil && len(p.Offsets) == t.columns():
		linalg.Add(t.change, t.first.Change, p.Change)
		t.releaseFirst()
	default:
		t.initSum()
		t.scatterAdd(t.change, p.Offsets, p.Change)
	}
	p.Release()
}

// touch counts a contribution. One to all columns, as of a dense model, needs only a single counter.
func (t *denseParameters) touch(offsets []uint32) {
	if len(offsets) == t.columns() {
		t.whole++
		return
	}
	t.countByColumn()
	if consecutive(offsets) {
		some := t.touched[offsets[0]:][:len(offsets)]
		for i := range some {
			some[i]++
		}
		return
	}
	for _, o := range offsets {
		t.touched[o]++
	}
}

func (t *denseParameters) countByColumn() {
	if !t.partly && t.alike > 0 {
		clear(t.touched)
	}
	t.partly, t.alike = true, 0
}

// mergeCounts adds the full contributions to touched.
func (t *denseParameters) mergeCounts() {
	t.countByColumn()
	if t.whole > 0 {
		for i := range t.touched {
			t.touched[i] += t.whole
		}
	}
	t.whole = 0
}

func (t *denseParameters) apply(round optim.RoundInfo, penalized int) {
	if t.partly {
		t.mergeCounts()
	} else if t.alike != t.whole {
		buffer.Fill(t.touched, t.whole)
		t.alike = t.whole
	}
	t.counts = countsByKey(t.counts, t.touched, t.width)
	if t.readers[1].open.Load() > 0 {
		t.old, t.readers[1] = make([]float32, len(t.old)), newReaderCount()
	}
	round.Factors = t.factors
	t.rule.Combine(t.old, t.state, t.sums(), t.counts, round, penalized)
	t.releaseFirst()
	t.old, t.state = t.state, t.old
	t.readers[0], t.readers[1] = t.readers[1], t.readers[0]
	t.empty = true
	if t.partly {
		clear(t.touched)
	}
	t.partly, t.whole = false, 0
}

func (t *denseParameters) readPrevious(dst []float32, offsets []uint32) {
	t.gather(dst, t.old, offsets)
}

func (t *denseParameters) sum() (s PartialSum) {
	t.mergeCounts()
	n := 0
	for _, m := range t.touched {
		n += int(min(m, 1))
	}
	// The loop also writes untouched columns, and then overwrites them. That avoids a branch, but needs a spare
	// element.
	s.Offsets, s.Counts = make([]uint32, n+1), make([]uint32, n+1)
	at := 0
	for o, m := range t.touched {
		s.Offsets[at], s.Counts[at] = uint32(o), m
		at += int(min(m, 1))
	}
	s.Offsets, s.Counts = s.Offsets[:n], s.Counts[:n]
	values := n * t.width * t.rule.Pushed()
	s.Values = make([]float32, values, values+n)
	t.gather(s.Values, t.sums(), s.Offsets)
	return s
}

// sumToAll returns a copy of the sum with the number of contributions appended. It returns nil unless there are
// contributions and each of them has all columns.
func (t *denseParameters) sumToAll() []float32 {
	if t.partly || t.whole == 0 {
		return nil
	}
	return append(append(make([]float32, 0, len(t.change)+1), t.sums()...), float32(t.whole))
}

// resumeToAll restores the result of sumToAll.
func (t *denseParameters) resumeToAll(sum []float32) {
	t.releaseFirst()
	n := copy(t.change, sum)
	t.empty = false
	t.whole = uint32(sum[n])
}

func (t *denseParameters) undo() *UndoRecord {
	return &UndoRecord{Values: append([]float32(nil), t.old[:t.n*t.rule.Pulled()]...)}
}

func (t *denseParameters) resume(sum *PartialSum, undo *UndoRecord) {
	t.initSum()
	t.scatter(t.change, sum.Offsets, sum.Values)
	t.countByColumn()
	for i, o := range sum.Offsets {
		t.touched[o] = sum.Counts[i]
	}
	if undo != nil {
		copy(t.old, t.state)
		t.scatter(t.old, undo.columns(t.columns()), undo.Values)
	}
}

func (t *denseParameters) releaseFirst() {
	if t.first != nil {
		t.first.Release()
		t.first = nil
	}
}

// lend returns the leading slots of all columns without a copy. They stay intact until done is called.
func (t *denseParameters) lend(slots int) (values []float32, done func()) {
	t.readers[0].open.Add(1)
	return t.state[:t.n*slots], t.readers[0].done
}

// readerCount counts the responses that still refer to the memory of a version. If one is never released,
// because its connection broke, the range allocates new memory and leaves the old to the garbage collector.
type readerCount struct {
	open atomic.Int32
	done func() // stored here so that a pull does not allocate
}

func newReaderCount() *readerCount {
	r := &readerCount{}
	r.done = func() { r.open.Add(-1) }
	return r
}
