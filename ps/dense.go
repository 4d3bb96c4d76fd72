package ps

import (
	"sync/atomic"

	"parley/internal/linalg"
	"parley/ps/optim"
)

// denseParameters is the parameter store for synchronous rounds that update all parameters.
type denseParameters struct {
	flatStore
	rule    optim.Rule
	factors optim.PenaltyFactors
	old     []float32       // the previous version
	readers [2]*readerCount // of state and old, who have them by themselves
	change  []float32       // the sum of contributions
	empty   bool            // there are none: change has what is to be written over
	first   *Push           // the only contribution so far, which stands in for change; or nil
	begun   bool            // change has the one that is to be added next
	touched []uint32        // how many contributions of some columns changed a column
	counts  []uint32        // how many of any kind changed a key
	whole   uint32          // contributions of all columns
	partly  bool            // there are others: touched counts them
	alike   uint32          // without them, what touched is in all columns
}

func newDenseParameters(l columnLayout, rule optim.Rule) *denseParameters {
	return &denseParameters{flatStore: *newFlatStore(l, rule.Slots()), rule: rule, old: make([]float32, l.n*rule.Slots()), readers: [2]*readerCount{newReaderCount(), newReaderCount()},
		change: make([]float32, l.n*rule.Pushed()), touched: make([]uint32, l.columns()), empty: true}
}

// finite reports whether a contribution is, which is added next if so. The first of a
// round, if it is to all columns, becomes the sum on the way: as it is, or by a copy if it has -0.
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
	t.close()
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
		t.close()
	default:
		t.initSum()
		t.scatterAdd(t.change, p.Offsets, p.Change)
	}
	p.Release()
}

// touch counts a contribution to some columns. Those of dense models are to all, and
// need not be counted column by column.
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

// countByColumn begins to count by column.
func (t *denseParameters) countByColumn() {
	if !t.partly && t.alike > 0 {
		clear(t.touched)
	}
	t.partly, t.alike = true, 0
}

// mergeCounts has touched count all contributions.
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
		for i := range t.touched {
			t.touched[i] = t.whole
		}
		t.alike = t.whole
	}
	t.counts = countsByKey(t.counts, t.touched, t.width)
	if t.readers[1].open.Load() > 0 {
		t.old, t.readers[1] = make([]float32, len(t.old)), newReaderCount()
	}
	round.Factors = t.factors
	t.rule.Combine(t.old, t.state, t.sums(), t.counts, round, penalized)
	t.close()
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
	s.Offsets, s.Counts = make([]uint32, n+1), make([]uint32, n+1) // one more, as a branch for each column would take longer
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

// sumToAll returns the sum of contributions that all were to all columns, in memory of its own, and behind it how many they
// were. It returns nothing if there were others.
func (t *denseParameters) sumToAll() []float32 {
	if t.partly || t.whole == 0 {
		return nil
	}
	return append(append(make([]float32, 0, len(t.change)+1), t.sums()...), float32(t.whole))
}

// resumeToAll takes up what sumToAll has returned.
func (t *denseParameters) resumeToAll(sum []float32) {
	t.close()
	n := copy(t.change, sum)
	t.empty, t.whole = false, uint32(sum[n])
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

func (t *denseParameters) close() {
	if t.first != nil {
		t.first.Release()
		t.first = nil
	}
}

// lend returns the leading slots of all columns where they are, and what the reader calls
// when it is done. The range goes on meanwhile.
func (t *denseParameters) lend(slots int) (values []float32, done func()) {
	t.readers[0].open.Add(1)
	return t.state[:t.n*slots], t.readers[0].done
}

// readerCount counts the responses that still refer to the memory of a version. If one is never released,
// because its connection broke, the range allocates new memory and leaves the old to the garbage collector.
type readerCount struct {
	open atomic.Int32
	done func() // of the struct, so that a pull takes no memory
}

func newReaderCount() *readerCount {
	r := &readerCount{}
	r.done = func() { r.open.Add(-1) }
	return r
}
