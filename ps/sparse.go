package ps

import (
	"math"
	"slices"

	"parley/internal/param"
	"parley/ps/optim"
)

// This file stores and updates the parameters of a sparse model in synchronous rounds.
//
// A column is the layout.width neighbouring parameters (keys) of one feature, and an offset is its index in the range.
// A contribution touches the columns that it lists. The update rule is lazy: it leaves the other columns alone. It has
// Slots() floats for each key, of which workers read the first Pulled(), and a contribution has Pushed().
//
// Two things change untouched columns all the same, so reads correct the stored values for them:
//
//   - A deferred L2 penalty (optim.DeferredL2), which multiplies each weight by about 1 - amount·f²/√a in every round.
//     A round's amount is in proportion to the learning rate and the L2 strength. f is the key's own factor on the
//     penalty, and a its accumulator of squared gradients, or 1 if it has none. A clock adds up the amounts of all
//     rounds, and each key has a slot with the clock of its last update. With d for the difference of the two, CatchUp
//     applies all the missed rounds at once: it multiplies the weight by exp(-d·f²/√a).
//   - An admission policy, which bounds memory. It stores a column only once enough contributions have touched it. A
//     column that none has touched for some rounds expires, and has its initial values again.

// sparseParameters is the parameter store (roundParameters) of a Range whose synchronous rounds update only the touched
// columns. The cost of a round depends on the size of its contributions, not on the number of columns.
//
// The range passes every contribution to add, in worker order, which mostly just keeps it. apply then sums them, a
// chunk of columns at a time, and reads, updates and writes each chunk while it is in the cache. It keeps the old
// values of these columns, from which the previous version can be read. Values are slot-major: the weights of all their
// keys come first, and then each accumulator of the rule.
type sparseParameters struct {
	rowStore               // the current version, apart from the deferred penalty and expiry
	layout   columnLayout  // the number of keys in the range and in a column
	rule     optim.Rule    // the update rule, which is lazy
	factors  factorLookup  // the factors of the keys' penalties
	undoRows columnList    // the previous values of the columns that the last round changed, in the pulled slots
	dirty    *dirtyColumns // the columns written since the last full checkpoint; nil without incremental ones

	// The sum of the round so far is partial plus pending.
	adder        sparseAdder // adds them up
	partial      columnList  // the sum of the earlier contributions
	spare        columnList  // an empty list, in which sumPending builds the next partial
	pending      []*Push     // the later contributions, in worker order
	pendingKeys  int         // the number of keys in pending
	pendingLimit int         // pending is added up once pendingKeys exceeds both this and the keys of partial

	// A range sends each round's sum to its replica, which applies it too. sumDuring uses these to record that sum.
	recorded        *columnList // if not nil, apply copies the sum here
	expectedColumns int         // the capacity for the next recorded sum: a little more than the last one had

	admission *admissionTracker // admits and expires columns; nil if all are kept for ever
	deferred  *optim.DeferredL2 // the rule if it penalizes untouched keys only when they are read; otherwise nil
	clocks    [2]float64        // the clock of deferred at the current version, and at the previous one

	// These are scratch buffers.
	sources  []sparseAddend // the result of sumSources
	counts   []uint32       // by key of a chunk, the number of contributions that touched it
	before   []float32      // the slots of a chunk before the update
	after    []float32      // and after it
	allSlots []float32      // the slots of some columns while the deferred penalty is applied to them
}

// maxPendingKeys bounds the keys of contributions that wait to be added up, and so their memory: 12 MB for a rule that
// pushes two floats.
const maxPendingKeys = 1 << 20

// FewWorkers is the number of workers up to which all contributions wait for the end of their round, since partial sums
// would take more memory than they do. For such a job, parameters.go sets pendingLimit to the largest int.
const FewWorkers = 8

func newSparseParameters(l columnLayout, r rowStore, rule optim.Rule) *sparseParameters {
	t := &sparseParameters{
		rowStore:     r,
		layout:       l,
		rule:         rule,
		adder:        newSparseAdder(rule.Pushed(), l.width),
		pendingLimit: maxPendingKeys,
		partial:      newColumnList(rule.Pushed()),
		spare:        newColumnList(rule.Pushed()),
		undoRows:     newColumnList(rule.Pulled()),
	}
	if deferred, ok := rule.(optim.DeferredL2); ok {
		t.deferred = &deferred
	}
	return t
}

// columnList is a growing list of columns with their values.
type columnList struct {
	offsets  []uint32    // the columns, ascending
	counts   []uint32    // in a sum, the number of contributions to each column; otherwise empty
	values   [][]float32 // by slot, the values of the columns' keys
	borrowed bool        // the memory belongs to the caller of resume, and must not be written
}

func newColumnList(slots int) columnList { return columnList{values: make([][]float32, slots)} }

func (l *columnList) reset() {
	if l.borrowed {
		*l = newColumnList(len(l.values))
	}
	l.offsets = l.offsets[:0]
	l.counts = l.counts[:0]
	for s := range l.values {
		l.values[s] = l.values[s][:0]
	}
}

// append adds columns with slot-major values. It ignores the slots that the list does not have.
func (l *columnList) append(offsets, counts []uint32, values []float32, width int) {
	l.offsets = append(l.offsets, offsets...)
	l.counts = append(l.counts, counts...)
	m := len(offsets) * width
	for s := range l.values {
		l.values[s] = append(l.values[s], values[s*m:(s+1)*m]...)
	}
}

// add defers the addition, since adding many contributions at once is faster. It waits until they are as large as the
// sum so far, which amortizes the cost of merging with that.
func (t *sparseParameters) add(p *Push) {
	t.pending = append(t.pending, p)
	t.pendingKeys += len(p.Offsets) * t.layout.width
	if t.pendingKeys > max(t.pendingLimit, len(t.partial.offsets)*t.layout.width) {
		t.sumPending()
	}
}

// sumPending adds the pending contributions to partial, and releases them.
func (t *sparseParameters) sumPending() {
	if len(t.partial.offsets) == 0 { // one list is enough
		t.partial, t.spare = t.spare, t.partial
	}
	t.reserveSum(&t.spare)
	t.adder.each(t.sumSources(), func(p *sumChunk) { t.spare.append(p.offsets, p.counts, p.values, t.layout.width) })
	t.partial, t.spare = t.spare, t.partial
	t.spare.reset()
	t.releasePending()
}

// reserveSum gives an empty list room for the expected columns of the sum, if it has far less. Growing a large
// list by append would leave several times its size as garbage.
func (t *sparseParameters) reserveSum(l *columnList) {
	// Batches share their frequent columns, so the union of k of them is estimated at √k times the size of one.
	distinct := float64(t.pendingKeys) / math.Sqrt(float64(max(1, len(t.pending))))
	expected := min(t.layout.n, int(distinct)+len(t.partial.offsets)*t.layout.width)
	for s, values := range l.values {
		if 2*cap(values) < expected {
			l.values[s] = make([]float32, 0, min(t.layout.n, expected+expected/4))
		}
	}
}

// sumSources returns the addends in order.
func (t *sparseParameters) sumSources() []sparseAddend {
	t.sources = append(t.sources[:0], sparseAddend{
		offsets: t.partial.offsets,
		counts:  t.partial.counts,
		values:  slices.Clone(t.partial.values), // the adder reslices the elements
	})
	for _, p := range t.pending {
		s := sparseAddend{offsets: p.Offsets}
		m := len(p.Offsets) * t.layout.width
		for f := range t.rule.Pushed() {
			s.values = append(s.values, p.Change[f*m:(f+1)*m])
		}
		t.sources = append(t.sources, s)
	}
	return t.sources
}

// releasePending releases the pending contributions.
func (t *sparseParameters) releasePending() {
	for _, p := range t.pending {
		p.Release()
	}
	clear(t.pending)
	clear(t.sources)
	t.pending = t.pending[:0]
	t.pendingKeys = 0
}

// apply computes the next version from the sum. The first penalized keys of the range are regularized.
func (t *sparseParameters) apply(round optim.RoundInfo, penalized int) {
	t.undoRows.reset()
	t.reserveSum(&t.undoRows)
	if t.deferred != nil {
		// Keys store the clock as a float32, which would become too coarse for one round if it only grew.
		if round.Number > 0 && round.Number%optim.ClockRounds == 0 {
			t.restartClock()
		}
		// Tick adds this round's amount. Combine stores the new clock in the keys that it updates.
		round.Clock = t.deferred.Tick(t.clocks[0], round)
	}
	t.adder.each(t.sumSources(), func(p *sumChunk) {
		width := t.layout.width
		if t.recorded != nil {
			t.recorded.append(p.offsets, p.counts, p.values, width)
		}
		size := len(p.offsets) * width * t.rule.Slots()
		t.before = resize(t.before, size)
		t.after = resize(t.after, size)
		t.counts = countsByKey(t.counts, p.counts, width)
		t.read(t.before, p.offsets)
		t.undoRows.append(p.offsets, nil, t.before, width)
		round.Factors = t.factors.of(p.offsets)
		// Combine turns the sum into the update. If workers push their own steps, as with sgd and adagrad, it divides a
		// weight's summed change by its count, so the weight moves by the mean of the workers that touched it. If they
		// push gradients, it takes one step on the round's mean gradient.
		t.rule.Combine(t.after, t.before, p.values, t.counts, round, countBelow(p.offsets, penalized/width)*width)
		t.dirty.add(p.offsets)
		if t.admission == nil {
			t.rowStore.write(p.offsets, t.after)
			return
		}
		// admit returns the columns that have been touched often enough, with their updated values (fresh). The updates
		// of the others are discarded. forgotten has those of the others that have expired, and may still be stored.
		offsets, fresh, forgotten := t.admission.admit(p.offsets, p.counts, t.after)
		t.rowStore.write(offsets, fresh)
		t.rowStore.drop(forgotten)
	})
	if t.admission != nil {
		// advance moves the tracker to the new version, and now and then frees expired columns.
		t.admission.advance(t.rowStore)
	}
	t.clocks = [2]float64{round.Clock, t.clocks[0]}
	t.partial.reset()
	t.releasePending()
}

// restartClock stores all columns as they are read at the current version, and restarts the clock of the deferred
// penalty.
func (t *sparseParameters) restartClock() {
	stored := storedColumns(t.rowStore, t.layout.columns())
	// A piece has about readKeys keys, so that it stays in the CPU cache, but at least fetchColumns columns, so that
	// their cache misses overlap.
	for some := range slices.Chunk(stored, max(fetchColumns, readKeys/t.layout.width)) {
		t.allSlots = resize(t.allSlots, len(some)*t.layout.width*t.rule.Slots())
		t.rowStore.read(t.allSlots, some)
		changed := t.deferred.Restart(t.allSlots, t.clocks[0], t.factors.of(some))
		if changed {
			t.rowStore.write(some, t.allSlots)
			t.dirty.add(some)
		}
	}
	t.clocks[0] = optim.ClockStart // almost 0, since a clock of exactly 0 marks a key that is not penalized
}

// sumDuring returns the same as sum, but records it while apply runs. That takes one copy instead of three.
func (t *sparseParameters) sumDuring(apply func()) PartialSum {
	noted := newColumnList(t.rule.Pushed())
	slot := t.expectedColumns * t.layout.width
	noted.offsets = make([]uint32, 0, t.expectedColumns)
	noted.counts = make([]uint32, 0, t.expectedColumns)
	values := make([]float32, 0, slot*len(noted.values)+t.expectedColumns)
	for f := range noted.values { // if the capacity is exceeded, append moves all slots at once
		noted.values[f] = values[f*slot : f*slot : (f+1)*slot]
	}
	t.recorded = &noted
	apply()
	m := len(noted.offsets)
	t.recorded = nil
	t.expectedColumns = m + m/16
	values = slices.Grow(values, m*t.layout.width*len(noted.values)+m)
	for _, v := range noted.values {
		values = append(values, v...)
	}
	return PartialSum{Offsets: noted.offsets, Counts: noted.counts, Values: values}
}

// countBelow returns how many of the ascending offsets are below n.
func countBelow(offsets []uint32, n int) int {
	m, _ := slices.BinarySearch(offsets, uint32(n))
	return m
}

// read fills dst with the current values of some columns. The length of dst says how many leading slots are wanted.
func (t *sparseParameters) read(dst []float32, offsets []uint32) {
	t.readAged(dst, offsets, 0)
}

// readAged reads columns as they are ago versions before the current one, with respect to the deferred L2 penalty and
// to expiry. It does not undo updates.
func (t *sparseParameters) readAged(dst []float32, offsets []uint32, ago int) {
	switch m := len(offsets) * t.layout.width; {
	case t.deferred == nil:
		t.rowStore.read(dst, offsets)
	case len(dst) == m*t.rule.Slots():
		t.rowStore.read(dst, offsets)
		t.deferred.CatchUp(dst, t.clocks[ago], t.factors.of(offsets))
	default:
		t.readLeading(dst, offsets, t.clocks[ago])
	}
	if t.admission != nil {
		t.admission.resetExpired(dst, offsets, t.admission.version-param.Version(ago))
	}
}

// readLeading reads only the leading slots of some columns, with the deferred L2 penalty applied up to clock. Applying
// it needs all slots, so these are read into t.allSlots, in pieces that fit in the cache.
func (t *sparseParameters) readLeading(dst []float32, offsets []uint32, clock float64) {
	w := t.layout.width
	at := 0
	for some := range slices.Chunk(offsets, max(fetchColumns, readKeys/w)) {
		m := len(some) * w
		t.allSlots = resize(t.allSlots, m*t.rule.Slots())
		t.rowStore.read(t.allSlots, some)
		t.deferred.CatchUp(t.allSlots, clock, t.factors.of(some))
		for s := 0; s*len(offsets)*w < len(dst); s++ {
			copy(dst[s*len(offsets)*w+at:][:m], t.allSlots[s*m:])
		}
		at += m
	}
}

// weights appends the current weights of all keys to dst. If stored values need correcting, it goes through read.
func (t *sparseParameters) weights(dst []float32) []float32 {
	if t.admission == nil && t.deferred == nil {
		return t.rowStore.weights(dst)
	}
	return appendWeights(dst, t, t.layout)
}

// save copies the stored values into a snapshot. seen is the admission policy's record of how often, and when last,
// each column was touched.
func (t *sparseParameters) save(s *Snapshot) {
	t.rowStore.save(s)
	if t.admission != nil {
		saveSeen(s, t.admission.seen)
	}
}

func (t *sparseParameters) load(s *Snapshot) {
	t.rowStore.load(s)
	t.clocks = s.L2Clock
	if t.admission != nil {
		t.admission.load(s)
	}
}

// freeze returns a view for a checkpoint, which later rounds leave unchanged. It returns nil for a flat array, which
// has to be copied instead.
func (t *sparseParameters) freeze() frozenRows {
	x, ok := t.rowStore.(interface{ freeze() frozenRows })
	switch {
	case !ok:
		return nil
	case t.admission == nil:
		return x.freeze()
	}
	return frozenAdmission{x.freeze(), t.admission.seen.frozen()}
}

// readPrevious reads the previous version: the stored values, except for the columns that the last round changed.
func (t *sparseParameters) readPrevious(dst []float32, offsets []uint32) {
	t.readAged(dst, offsets, 1)
	at := 0
	w := t.layout.width
	m := len(offsets) * w
	for i, o := range offsets {
		j, found := slices.BinarySearch(t.undoRows.offsets[at:], o)
		at += j
		if found {
			for s := 0; s*m < len(dst); s++ {
				copy(dst[s*m+i*w:][:w], t.undoRows.values[s][at*w:])
			}
		}
	}
}

// sum returns a copy of the round's sum so far, for a range that moves. The values have spare capacity for a count for
// each column, which the update of a replica appends.
func (t *sparseParameters) sum() PartialSum {
	t.sumPending()
	m := len(t.partial.offsets)
	values := make([]float32, 0, m*t.layout.width*len(t.partial.values)+m)
	for _, slot := range t.partial.values {
		values = append(values, slot...)
	}
	return PartialSum{Offsets: slices.Clone(t.partial.offsets), Counts: slices.Clone(t.partial.counts), Values: values}
}

// undo returns a copy of what the last round has overwritten, so that a moved range can serve the previous version.
func (t *sparseParameters) undo() *UndoRecord {
	return &UndoRecord{Offsets: append([]uint32{}, t.undoRows.offsets...), Values: slices.Concat(t.undoRows.values...)}
}

// resume restores the results of sum and undo, for a range that has moved or a replica.
func (t *sparseParameters) resume(sum *PartialSum, undo *UndoRecord) {
	if m := len(sum.Offsets) * t.layout.width; m > 0 { // an empty list must stay writable
		t.partial = columnList{offsets: sum.Offsets, counts: sum.Counts, borrowed: true}
		for f := range t.rule.Pushed() {
			t.partial.values = append(t.partial.values, sum.Values[f*m:(f+1)*m])
		}
	}
	if undo != nil {
		t.undoRows.append(undo.columns(t.layout.columns()), nil, undo.Values, t.layout.width)
	}
}
