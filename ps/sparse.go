package ps

import (
	"math"
	"slices"

	"parley/internal/param"
	"parley/ps/optim"
)

// sparseParameters is the parameter store for synchronous rounds that update only the touched columns. The
// cost of a round depends on the size of its contributions, not on the number of columns.
type sparseParameters struct {
	rowStore
	layout          columnLayout
	rule            optim.Rule
	factors         factorLookup
	adder           sparseAdder
	pending         []*Push // not added up yet, in worker order
	keys            int     // the number of keys in pending
	limit           int     // pending is added up once its keys exceed this and those of now
	counts          []uint32
	now             columnList // the sum so far, without pending
	spare           columnList
	recorded        *columnList       // if not nil, apply copies the sum here
	expectedColumns int               // the capacity for the next recorded sum
	admission       *admissionTracker // nil: columns live for ever
	deferred        *optim.DeferredL2 // the rule if it is a DeferredL2, otherwise nil
	clocks          [2]float64        // of deferred: at the current version, and at the previous one
	whole           []float32         // scratch for readLeading
	dirty           *dirtyColumns
	last            columnList // the undo record: the previous values of the columns that the last round changed
	old             []float32
	fresh           []float32
	sources         []sparseAddend
}

// pendingKeys bounds the keys of contributions that wait to be added up: 12 MB of
// them for a rule that pushes two floats.
const pendingKeys = 1 << 20

// FewWorkers is the number of workers up to which all contributions wait for the end of their round, since partial sums
// would take more memory than they do.
const FewWorkers = 8

func newSparseParameters(l columnLayout, r rowStore, rule optim.Rule) *sparseParameters {
	t := &sparseParameters{rowStore: r, layout: l, rule: rule, adder: newSparseAdder(rule.Pushed(), l.width), limit: pendingKeys,
		now: newColumnList(rule.Pushed()), spare: newColumnList(rule.Pushed()), last: newColumnList(rule.Pulled())}
	if deferred, ok := rule.(optim.DeferredL2); ok {
		t.deferred = &deferred
	}
	return t
}

// columnList is a growing list of columns with their values.
type columnList struct {
	offsets, counts []uint32
	values          [][]float32 // by slot
	borrowed        bool        // the memory is read-only
}

func newColumnList(slots int) columnList { return columnList{values: make([][]float32, slots)} }

func (l *columnList) reset() {
	if l.borrowed {
		*l = newColumnList(len(l.values))
	}
	l.offsets, l.counts = l.offsets[:0], l.counts[:0]
	for s := range l.values {
		l.values[s] = l.values[s][:0]
	}
}

// append adds columns with slot-major values. It ignores the slots that the list does not have.
func (l *columnList) append(offsets, counts []uint32, values []float32, width int) {
	l.offsets, l.counts = append(l.offsets, offsets...), append(l.counts, counts...)
	m := len(offsets) * width
	for s := range l.values {
		l.values[s] = append(l.values[s], values[s*m:(s+1)*m]...)
	}
}

// add defers the addition, since adding many contributions at once is faster. It waits until they are as large as the
// sum so far, which amortizes the cost of merging with that.
func (t *sparseParameters) add(p *Push) {
	t.pending = append(t.pending, p)
	t.keys += len(p.Offsets) * t.layout.width
	if t.keys > max(t.limit, len(t.now.offsets)*t.layout.width) {
		t.sumPending()
	}
}

func (t *sparseParameters) sumPending() {
	if len(t.now.offsets) == 0 { // one list is enough
		t.now, t.spare = t.spare, t.now
	}
	t.reserveSum(&t.spare)
	t.adder.each(t.sumSources(), func(p *sumChunk) { t.spare.append(p.offsets, p.counts, p.values, t.layout.width) })
	t.now, t.spare = t.spare, t.now
	t.spare.reset()
	t.releasePending()
}

// reserveSum gives an empty list room for the expected columns of the sum, if it has far less. Growing a large
// list by append would leave several times its size as garbage.
func (t *sparseParameters) reserveSum(l *columnList) {
	distinct := float64(t.keys) / math.Sqrt(float64(max(1, len(t.pending)))) // batches share their frequent columns
	expected := min(t.layout.n, int(distinct)+len(t.now.offsets)*t.layout.width)
	for s, values := range l.values {
		if 2*cap(values) < expected {
			l.values[s] = make([]float32, 0, min(t.layout.n, expected+expected/4))
		}
	}
}

// sumSources returns the addends in order.
func (t *sparseParameters) sumSources() []sparseAddend {
	t.sources = append(t.sources[:0], sparseAddend{offsets: t.now.offsets, counts: t.now.counts, values: slices.Clone(t.now.values)}) // the adder consumes them
	for _, p := range t.pending {
		s, m := sparseAddend{offsets: p.Offsets}, len(p.Offsets)*t.layout.width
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
	t.pending, t.keys = t.pending[:0], 0
}

func (t *sparseParameters) apply(round optim.RoundInfo, penalized int) {
	t.last.reset()
	t.reserveSum(&t.last)
	if t.deferred != nil {
		if round.Number > 0 && round.Number%optim.ClockRounds == 0 {
			t.restartClock()
		}
		round.Clock = t.deferred.Tick(t.clocks[0], round)
	}
	t.adder.each(t.sumSources(), func(p *sumChunk) {
		width := t.layout.width
		if t.recorded != nil {
			t.recorded.append(p.offsets, p.counts, p.values, width)
		}
		size := len(p.offsets) * width * t.rule.Slots()
		t.old = resize(t.old, size)
		t.fresh = resize(t.fresh, size)
		t.counts = countsByKey(t.counts, p.counts, width)
		t.read(t.old, p.offsets)
		t.last.append(p.offsets, nil, t.old, width)
		round.Factors = t.factors.of(p.offsets)
		t.rule.Combine(t.fresh, t.old, p.values, t.counts, round, countBelow(p.offsets, penalized/width)*width)
		t.dirty.add(p.offsets)
		if t.admission == nil {
			t.rowStore.write(p.offsets, t.fresh)
			return
		}
		offsets, fresh, forgotten := t.admission.admit(p.offsets, p.counts, t.fresh)
		t.rowStore.write(offsets, fresh)
		t.rowStore.drop(forgotten)
	})
	if t.admission != nil {
		t.admission.advance(t.rowStore)
	}
	t.clocks = [2]float64{round.Clock, t.clocks[0]}
	t.now.reset()
	t.releasePending()
}

// restartClock stores all columns as they are read at the current version, and restarts the clock of the deferred penalty.
func (t *sparseParameters) restartClock() {
	for some := range slices.Chunk(storedColumns(t.rowStore, t.layout.columns()), max(fetchColumns, readKeys/t.layout.width)) {
		t.whole = resize(t.whole, len(some)*t.layout.width*t.rule.Slots())
		t.rowStore.read(t.whole, some)
		changed := t.deferred.Restart(t.whole, t.clocks[0], t.factors.of(some))
		if changed {
			t.rowStore.write(some, t.whole)
			t.dirty.add(some)
		}
	}
	t.clocks[0] = optim.ClockStart
}

// sumDuring returns the same as sum, but records it while apply runs. That takes one copy instead of three.
func (t *sparseParameters) sumDuring(apply func()) PartialSum {
	noted, slot := newColumnList(t.rule.Pushed()), t.expectedColumns*t.layout.width
	noted.offsets, noted.counts = make([]uint32, 0, t.expectedColumns), make([]uint32, 0, t.expectedColumns)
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
// it needs all slots, so these are read into t.whole, in pieces that fit in the cache.
func (t *sparseParameters) readLeading(dst []float32, offsets []uint32, clock float64) {
	w, at := t.layout.width, 0
	for some := range slices.Chunk(offsets, max(fetchColumns, readKeys/w)) {
		m := len(some) * w
		t.whole = resize(t.whole, m*t.rule.Slots())
		t.rowStore.read(t.whole, some)
		t.deferred.CatchUp(t.whole, clock, t.factors.of(some))
		for s := 0; s*len(offsets)*w < len(dst); s++ {
			copy(dst[s*len(offsets)*w+at:][:m], t.whole[s*m:])
		}
		at += m
	}
}

func (t *sparseParameters) weights(dst []float32) []float32 {
	if t.admission == nil && t.deferred == nil {
		return t.rowStore.weights(dst)
	}
	return appendWeights(dst, t, t.layout)
}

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

// freeze returns a copy that shares the rows, nil if they cannot be shared.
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

func (t *sparseParameters) readPrevious(dst []float32, offsets []uint32) {
	t.readAged(dst, offsets, 1)
	at, w := 0, t.layout.width
	m := len(offsets) * w
	for i, o := range offsets {
		j, found := slices.BinarySearch(t.last.offsets[at:], o)
		at += j
		if found {
			for s := 0; s*m < len(dst); s++ {
				copy(dst[s*m+i*w:][:w], t.last.values[s][at*w:])
			}
		}
	}
}

func (t *sparseParameters) sum() PartialSum {
	t.sumPending()
	m := len(t.now.offsets)
	values := make([]float32, 0, m*t.layout.width*len(t.now.values)+m)
	for _, slot := range t.now.values {
		values = append(values, slot...)
	}
	return PartialSum{Offsets: slices.Clone(t.now.offsets), Counts: slices.Clone(t.now.counts), Values: values}
}

func (t *sparseParameters) undo() *UndoRecord {
	return &UndoRecord{Offsets: append([]uint32{}, t.last.offsets...), Values: slices.Concat(t.last.values...)}
}

func (t *sparseParameters) resume(sum *PartialSum, undo *UndoRecord) {
	if m := len(sum.Offsets) * t.layout.width; m > 0 { // an empty list must stay writable
		t.now = columnList{offsets: sum.Offsets, counts: sum.Counts, borrowed: true}
		for f := range t.rule.Pushed() {
			t.now.values = append(t.now.values, sum.Values[f*m:(f+1)*m])
		}
	}
	if undo != nil {
		t.last.append(undo.columns(t.layout.columns()), nil, undo.Values, t.layout.width)
	}
}
