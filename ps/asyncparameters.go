package ps

import (
	"math"

	"parley/internal/linalg/buffer"
	"parley/ps/optim"
)

// This file stores and updates a range's parameters in the stale synchronous (SSP) and asynchronous (ASP) modes.
//
// A column is the layout.width neighbouring parameters (keys) of one feature, and an offset is its index in the range.
// A contribution touches the columns that it lists. Each key has several floats (slots): its weight, and then the
// accumulators of the update rule. Slot-major arrays have slot 0 of all their keys first, then slot 1, and so on.
//
// A rule is lazy if it leaves untouched keys alone, which an L2 penalty usually prevents. It is local if workers take
// steps on their own copy and push the change, and a gradient rule if they push sums of gradients. Its Combine
// computes the new slots from the old ones, the contribution, and the number of workers that touched each key.

// recentSlots is the number of floats (slots) that each key has after those of the update rule. They hold integers as
// the bits of floats. The first is the number of the window in which the key was last touched. The second has its
// touches in that window in the low 16 bits, and those in the window before in the high 16 bits.
const recentSlots = 2

// asyncParameters is the parameter store of a Range in SSP and ASP, to which Range.applyAsync passes contributions one
// at a time. A rule with local steps divides a change by the number of workers that touch the parameter in a round.
// That is unknown when the first of them arrives, so it is estimated from recent contributions. These are counted in
// windows of W, the number of workers. The estimate is the larger of the counts in the last full window and in the
// current one.
type asyncParameters struct {
	rowStore               // has the rule's slots, followed by recentSlots
	layout    columnLayout // the number of keys in the range and in a column
	rule      optim.Rule   // the update rule
	penalized int          // the number of leading keys that are regularized
	factors   factorLookup // the factors of their penalties
	all       *denseUpdate // nil if the rule is lazy, so that it never changes untouched keys

	// These buffers are for the columns of one call of applyPart. The floats are slot-major.
	before []float32 // all slots before the update
	after  []float32 // all slots after it
	change []float32 // their part of the contribution
	counts []uint32  // by key, the estimated number of workers that touch it
}

// denseUpdate is a sparse contribution expanded to all parameters.
type denseUpdate struct {
	change  []float32            // the contribution, slot-major; all zeros between calls of applyAll
	touched []uint32             // by key, the estimated number of workers that touch it; likewise
	factors optim.PenaltyFactors // the penalty factors of all keys
}

func newAsyncParameters(spec Spec) *asyncParameters {
	l := spec.layout()
	rule := spec.rule()
	t := &asyncParameters{layout: l, rule: rule, penalized: spec.penalized(), factors: spec.factors()}
	if rule.Lazy() {
		t.rowStore = newRowStore(spec, rule.Slots()+recentSlots)
		return t
	}
	t.rowStore = newInitializedStore(spec, rule.Slots()+recentSlots)
	// l.n is the number of keys in the range, and Pushed the number of floats that a contribution has for each.
	t.all = &denseUpdate{
		change:  make([]float32, l.n*rule.Pushed()),
		touched: make([]uint32, l.n),
		factors: t.factors.all(),
	}
	return t
}

// apply applies a contribution that belongs to the window with the given number, in parts that fit in the cache. If the
// rule is not lazy, the last one of a window also applies the penalty to all keys.
func (t *asyncParameters) apply(p *Push, round optim.RoundInfo, window uint32, last bool) {
	if last && t.all != nil && t.penalized > 0 {
		t.applyAll(p, round, window)
		return
	}
	// Each part has some columns, with about blockKeys keys. Its values are collected from each slot of the push.
	m := len(p.Offsets)
	w := t.layout.width
	for at, some := 0, max(1, blockKeys/w); at < m; at += some {
		end := min(at+some, m)
		t.change = t.change[:0]
		for f := 0; f < len(p.Change); f += m * w {
			t.change = append(t.change, p.Change[f+at*w:f+end*w]...)
		}
		t.applyPart(p.Offsets[at:end], round, window)
	}
}

// applyPart applies t.change to some columns.
func (t *asyncParameters) applyPart(offsets []uint32, round optim.RoundInfo, window uint32) {
	m := len(offsets) * t.layout.width
	slots := t.rule.Slots()
	t.before = resize(t.before, m*(slots+recentSlots))
	t.after = resize(t.after, m*(slots+recentSlots))
	t.counts = resize(t.counts, m)
	t.rowStore.read(t.before, offsets)
	windows := t.before[slots*m : (slots+1)*m]
	counts := t.before[(slots+1)*m:]
	for i := range m {
		t.counts[i] = countTouch(&windows[i], &counts[i], window)
	}
	t.capCounts(t.counts)
	penalized := 0 // if t.all is set, applyAll applies the penalty instead, once per window
	if t.all == nil {
		penalized = countBelow(offsets, t.penalized/t.layout.width) * t.layout.width
		round.Factors = t.factors.of(offsets)
	}
	// Combine regularizes the first penalized keys. The offsets ascend, so those of the range's leading keys come
	// first.
	t.rule.Combine(t.after[:slots*m], t.before[:slots*m], t.change, t.counts, round, penalized)
	copy(t.after[slots*m:], t.before[slots*m:])
	t.rowStore.write(offsets, t.after)
}

// applyAll applies a contribution, and the penalty of a window to all keys.
//
// A rule that is not lazy always has a flatStore, which holds all keys in one slot-major array.
func (t *asyncParameters) applyAll(p *Push, round optim.RoundInfo, window uint32) {
	f := t.rowStore.(*flatStore)
	all := t.all
	slots := t.rule.Slots()
	n := t.layout.n
	w := t.layout.width
	windows := f.state[slots*n : (slots+1)*n]
	counts := f.state[(slots+1)*n:]
	for _, c := range p.Offsets {
		for o := int(c) * w; o < (int(c)+1)*w; o++ {
			all.touched[o] = countTouch(&windows[o], &counts[o], window)
		}
	}
	t.capCounts(all.touched)
	// A local rule's penalty depends on how many workers touched a key, so the keys that only earlier contributions of
	// this window touched get their counts too. Their change is 0.
	if t.rule.Local() {
		for o, m := range all.touched {
			if m == 0 && math.Float32bits(windows[o]) == window {
				all.touched[o] = math.Float32bits(counts[o]) & 0xffff
			}
		}
	}
	t.layout.scatter(all.change, p.Offsets, p.Change)
	round.Factors = all.factors
	t.rule.Combine(f.state[:slots*n], f.state[:slots*n], all.change, all.touched, round, t.penalized)
	clear(all.change)
	clear(all.touched)
}

// capCounts limits the counts to 1 for gradient rules. Such a rule divides a sum of gradients by RoundInfo.Rows, which
// the caller has set to the contribution's rows times W. Each contribution thus already makes only 1/W of a round's step.
func (t *asyncParameters) capCounts(counts []uint32) {
	if t.rule.Local() {
		return
	}
	for i, m := range counts {
		counts[i] = min(m, 1)
	}
}

// countTouch counts an update of a parameter in the window now, and returns the estimated number of workers that touch
// it in a round, at least 1. window and counts are the parameter's recentSlots.
func countTouch(window, counts *float32, now uint32) uint32 {
	w := math.Float32bits(*window)
	c := math.Float32bits(*counts)
	before, running := c>>16, c&0xffff
	switch {
	case c == 0 || now-w > 1: // it was not touched in this window or the last
		before, running = 0, 0
	case now-w == 1:
		before, running = running, 0
	}
	running = min(running+1, 0xffff)
	*window = math.Float32frombits(now)
	*counts = math.Float32frombits(before<<16 | running)
	return max(before, running)
}

// save puts the rule's slots into Snapshot.State, and the recentSlots into Snapshot.Recent.
func (t *asyncParameters) save(s *Snapshot) {
	t.rowStore.save(s)
	keys := len(s.State) / (t.rule.Slots() + recentSlots)
	state := s.State
	s.State = state[:keys*t.rule.Slots()]
	s.Recent = append(resize(s.Recent, keys*recentSlots)[:0], buffer.View[uint32](state[len(s.State):])...)
}

func (t *asyncParameters) load(s *Snapshot) {
	state := make([]float32, 0, len(s.State)+len(s.Recent))
	state = append(append(state, s.State...), buffer.View[float32](s.Recent)...)
	t.rowStore.load(&Snapshot{Offsets: s.Offsets, State: state})
}
