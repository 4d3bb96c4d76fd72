package ps

import (
	"sync/atomic"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/ps/optim"
)

// This file stores and updates the parameters of a range in synchronous rounds, if the model is dense or its update
// rule changes even the parameters that no worker touched.
//
// A column is the width neighbouring parameters (keys) of one feature, and an offset is its index in the range. A
// contribution touches the columns that it lists. The rule has Slots() floats for each key, of which workers read the
// first Pulled(), and a contribution has Pushed(). The embedded flatStore provides the number of keys n, and gather,
// scatter and scatterAdd, which copy or add listed columns from and to an array of all n keys.

// denseParameters is the parameter store (roundParameters) of a Range whose synchronous rounds update all parameters.
// In each round, the range passes every contribution to add, in worker order, and then calls apply. The store has two
// arrays, for the current and the previous version, and apply writes the next version over the previous one.
//
// A contribution is full if it has all columns, as with a network, and partial otherwise. Most of the code below saves
// passes over memory for full ones. All arrays of floats are slot-major: the weights of all keys come first, and then
// each accumulator of the rule.
type denseParameters struct {
	flatStore                      // its state is the current version
	rule      optim.Rule           // the update rule
	factors   optim.PenaltyFactors // the factors of the keys' penalties
	previous  []float32            // the previous version
	readers   [2]*readerCount      // count the pull responses that still refer to state and to previous

	change []float32 // the sum of the round's contributions, unless empty or sole is set
	empty  bool      // there is no contribution yet, and change is stale
	sole   *Push     // the only contribution so far, which stands in for change; or nil
	copied bool      // finite has already copied the contribution that add gets next to change

	// The rule needs to know how many contributions touched each key. With local steps it divides their sum by that
	// number to get the mean change, and some rules skip the keys that none touched.
	fullCount  uint32   // the number of full contributions that touched does not include yet
	hasPartial bool     // touched counts the round's contributions column by column
	touched    []uint32 // by column, the number of contributions; without hasPartial it is that of an earlier round
	// uniformCount is the value of all elements of touched unless hasPartial is set. It saves filling touched again in
	// each round of a model whose contributions are all full.
	uniformCount uint32
	counts       []uint32 // touched, repeated for each key of a column
}

func newDenseParameters(l columnLayout, rule optim.Rule) *denseParameters {
	return &denseParameters{
		flatStore: *newFlatStore(l, rule.Slots()),
		rule:      rule,
		previous:  make([]float32, l.n*rule.Slots()),
		readers:   [2]*readerCount{newReaderCount(), newReaderCount()},
		change:    make([]float32, l.n*rule.Pushed()),
		touched:   make([]uint32, l.columns()),
		empty:     true,
	}
}

// finite reports whether a contribution has no NaN or Inf. If it returns true, add must be called next with the same
// contribution. That is because, to save a pass over memory, finite also starts the round's sum if the first
// contribution has all columns. It uses the contribution in place, unless that has a -0, which adding to 0 would turn
// into +0.
func (t *denseParameters) finite(p *Push) bool {
	if !t.empty || len(p.Offsets) != t.columns() {
		return linalg.Finite(p.Change)
	}
	// IsSum says that all values are finite and none is -0. BeginSum sets change to 0 plus the contribution, and
	// reports whether that is finite. Either way the sum has the same bits as one that began with zeros.
	if linalg.IsSum(p.Change) {
		t.sole = p
		return true
	}
	t.copied = linalg.BeginSum(t.change, p.Change)
	return t.copied
}

// initSum makes change the sum so far.
func (t *denseParameters) initSum() {
	if t.sole != nil {
		copy(t.change, t.sole.Change)
	} else if t.empty {
		clear(t.change)
	}
	t.releaseSole()
	t.empty = false
}

// sums returns the sum so far, to be read.
func (t *denseParameters) sums() []float32 {
	if t.sole != nil {
		return t.sole.Change
	}
	t.initSum()
	return t.change
}

// add adds a contribution to the round's sum, and releases it unless it is kept as the sole one. To release a
// contribution is to give its memory back to the driver.
func (t *denseParameters) add(p *Push) {
	t.touch(p.Offsets)
	switch {
	case t.sole == p:
		t.empty = false
		return
	case t.copied:
		t.copied = false
		t.empty = false
	case t.sole != nil && len(p.Offsets) == t.columns():
		linalg.Add(t.change, t.sole.Change, p.Change)
		t.releaseSole()
	default:
		t.initSum()
		t.scatterAdd(t.change, p.Offsets, p.Change)
	}
	p.Release()
}

// touch counts a contribution. One to all columns, as of a dense model, needs only a single counter.
func (t *denseParameters) touch(offsets []uint32) {
	if len(offsets) == t.columns() {
		t.fullCount++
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

// countByColumn makes touched ready for counting single columns, by clearing the uniform count of an earlier round.
func (t *denseParameters) countByColumn() {
	if !t.hasPartial && t.uniformCount > 0 {
		clear(t.touched)
	}
	t.hasPartial = true
	t.uniformCount = 0
}

// mergeCounts adds the full contributions to touched.
func (t *denseParameters) mergeCounts() {
	t.countByColumn()
	if t.fullCount > 0 {
		for i := range t.touched {
			t.touched[i] += t.fullCount
		}
	}
	t.fullCount = 0
}

// apply computes the next version from the sum, and begins a new round. The first penalized keys are regularized.
func (t *denseParameters) apply(round optim.RoundInfo, penalized int) {
	if t.hasPartial {
		t.mergeCounts()
	} else if t.uniformCount != t.fullCount {
		buffer.Fill(t.touched, t.fullCount)
		t.uniformCount = t.fullCount
	}
	t.counts = countsByKey(t.counts, t.touched, t.width)
	if t.readers[1].open.Load() > 0 { // a response still refers to the array that would be overwritten
		t.previous, t.readers[1] = make([]float32, len(t.previous)), newReaderCount()
	}
	round.Factors = t.factors
	// Combine reads the current version and the sum, and writes the next version to its first argument.
	t.rule.Combine(t.previous, t.state, t.sums(), t.counts, round, penalized)
	t.releaseSole()
	t.previous, t.state = t.state, t.previous
	t.readers[0], t.readers[1] = t.readers[1], t.readers[0]
	t.empty = true
	if t.hasPartial {
		clear(t.touched)
	}
	t.hasPartial = false
	t.fullCount = 0
}

func (t *denseParameters) readPrevious(dst []float32, offsets []uint32) {
	t.gather(dst, t.previous, offsets)
}

// sum returns a copy of the sum so far, with only the touched columns.
func (t *denseParameters) sum() (s PartialSum) {
	t.mergeCounts()
	n := 0
	for _, m := range t.touched {
		n += int(min(m, 1))
	}
	// The loop also writes untouched columns, and then overwrites them. That avoids a branch, but needs a spare
	// element.
	s.Offsets = make([]uint32, n+1)
	s.Counts = make([]uint32, n+1)
	at := 0
	for o, m := range t.touched {
		s.Offsets[at] = uint32(o)
		s.Counts[at] = m
		at += int(min(m, 1))
	}
	s.Offsets = s.Offsets[:n]
	s.Counts = s.Counts[:n]
	values := n * t.width * t.rule.Pushed()
	// The spare capacity is for the counts, which the update for a replica appends to the values.
	s.Values = make([]float32, values, values+n)
	t.gather(s.Values, t.sums(), s.Offsets)
	return s
}

// sumToAll returns the update for a replica in its compact form: a copy of the sum with the number of contributions
// appended. It returns nil unless there are contributions and all of them are full.
func (t *denseParameters) sumToAll() []float32 {
	if t.hasPartial || t.fullCount == 0 {
		return nil
	}
	return append(append(make([]float32, 0, len(t.change)+1), t.sums()...), float32(t.fullCount))
}

// resumeToAll restores the result of sumToAll.
func (t *denseParameters) resumeToAll(sum []float32) {
	t.releaseSole()
	n := copy(t.change, sum)
	t.empty = false
	t.fullCount = uint32(sum[n])
}

// undo returns a copy of what workers can pull of the previous version, for a range that moves or gets a replica.
func (t *denseParameters) undo() *UndoRecord {
	return &UndoRecord{Values: append([]float32(nil), t.previous[:t.n*t.rule.Pulled()]...)}
}

// resume restores the results of sum and undo, for a range that has moved or a replica.
func (t *denseParameters) resume(sum *PartialSum, undo *UndoRecord) {
	t.initSum()
	t.scatter(t.change, sum.Offsets, sum.Values)
	t.countByColumn()
	for i, o := range sum.Offsets {
		t.touched[o] = sum.Counts[i]
	}
	if undo != nil {
		// The record may list only some columns. The others were the same in the previous version.
		copy(t.previous, t.state)
		t.scatter(t.previous, undo.columns(t.columns()), undo.Values)
	}
}

func (t *denseParameters) releaseSole() {
	if t.sole != nil {
		t.sole.Release()
		t.sole = nil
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
	open atomic.Int32 // the number of responses that have not been released
	done func()       // decrements open; it is stored here so that a pull does not allocate
}

func newReaderCount() *readerCount {
	r := &readerCount{}
	r.done = func() { r.open.Add(-1) }
	return r
}
