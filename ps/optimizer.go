package ps

import (
	"fmt"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/record"
	"parley/ps/optim"
)

// OptimizerMethod is the FullBatch method that runs an optim.FullBatchOptimizer.
type OptimizerMethod struct{ optim.FullBatch }

// Check implements FullBatch.
func (OptimizerMethod) Check(spec Spec) error {
	if spec.Span.Lo%optim.LeafKeys != 0 {
		return fmt.Errorf("parameters %v do not start at a multiple of %d", spec.Span, optim.LeafKeys)
	}
	return nil
}

// Bytes implements FullBatch. A new range holds no parameters yet.
func (p OptimizerMethod) Bytes(Spec) int64 { return 0 }

// optimizerState is the State of an OptimizerMethod. Even rounds gather gradients, and their pushes end with the
// sums of the loss and of the sample weights. In odd rounds worker 0 pushes the totals of all ranges' terms. The
// attachment is a record of the task (param.FullBatchTask.In), the loss at the last trial point and, at odd
// versions, the range's partial sums (linalg.TreeSum.Append).
//
// A key that occurs in no row stays zero in all slots. So, unlike a DenseState, the range holds only the keys of the
// first round's contributions. That changes no bit of the result.
type optimizerState struct {
	activeKeys
	method      optim.FullBatch
	optimizer   optim.FullBatchOptimizer
	factors     factorLookup
	lowest      param.Key    // of the span
	state       []float32    // slot-major
	old         []float32    // what workers read of the previous version
	attachments [2][]float32 // of the version, and of the one before
}

// NewState implements FullBatch.
func (p OptimizerMethod) NewState(spec Spec) State {
	t := &optimizerState{activeKeys: activeKeys{span: spec.Span.Len(), below: spec.penalized(), open: true, keys: []uint32{}},
		method: p.FullBatch, optimizer: p.New(), factors: spec.factors(), lowest: spec.Span.Lo}
	t.attachments[0] = t.attachment(0)
	return t
}

// allocate creates a zero state for some keys of the span, or for all if keys is nil.
func (t *optimizerState) allocate(keys []uint32) {
	t.activate(keys)
	t.state, t.old = make([]float32, t.n*t.method.Slots()), make([]float32, t.n*t.method.Pulled())
	AdviseHugePages(t.state)
	factors := t.factors.of(t.keys)
	if t.keys == nil {
		factors = t.factors.all()
	}
	key := func(place int) uint32 { return uint32(t.lowest) + uint32(t.offset(place)) }
	t.optimizer.Begin(optim.Vectors{State: t.state, Keys: t.n, Penalized: t.penalized, Factors: factors, Key: key})
}

// admit adds the keys of the first round to those that have initial weights.
func (t *optimizerState) admit(offsets []uint32) {
	if t.n == 0 {
		t.allocate(append([]uint32{}, offsets...))
		return
	}
	weights := t.state[:t.n]
	keys, places := unionKeys(t.keys, offsets)
	t.allocate(keys)
	for i, at := range places[0] {
		t.state[at], t.state[t.n+int(at)] = weights[i], weights[i]
	}
}

// scalarsOf returns the number of scalars at the end of a push.
func scalarsOf(p optim.FullBatch, w param.Worker, round param.Round) int {
	switch {
	case round%2 == 0:
		return 2
	case w == 0:
		return p.Terms()
	}
	return 0
}

func (t *optimizerState) Apply(p *Push) {
	t.attachments[1] = t.attachments[0]
	numbers := t.Floats(p)
	scalars := linalg.FromWords(nil, p.Change[len(numbers):]) // loss and weight, or the totals
	if p.Round%2 == 0 {
		if t.open {
			t.admit(p.Offsets)
		}
		copy(t.old, t.state) // Gather does not change the pulled slots, so this also serves the next round
		sums := t.expand(numbers, p.Offsets, t.optimizer.Task().Pushed(t.span))
		t.optimizer.Gather(sums, scalars[0], scalars[1])
	} else {
		t.optimizer.Move(scalars)
	}
	p.Release()
	t.attachments[0] = t.attachment(param.Version(p.Round + 1))
}

// keysPerTask is about how many keys one goroutine sums up at a time.
const keysPerTask = 1 << 12

// partialSums returns the range's partial sums of the terms.
func (t *optimizerState) partialSums() []float64 {
	some := make([][]float64, max(1, (t.n+keysPerTask-1)/keysPerTask))
	parallel.Do(len(some), 4*t.n, func(i int) { some[i] = t.partialSumsBetween(t.boundary(i*keysPerTask), t.boundary((i+1)*keysPerTask)) })
	sum := linalg.NewTreeSum(t.method.Terms())
	for _, parts := range some {
		if err := sum.Merge(parts); err != nil {
			panic(err) // Append wrote them
		}
	}
	return sum.Append(nil)
}

// leafBoundary is where the tree sum is split among goroutines: a leaf of the span, and the position of its
// first parameter.
type leafBoundary struct{ leaf, place int }

// boundary returns the first leaf boundary at or after a place.
func (t *optimizerState) boundary(place int) leafBoundary {
	if place == 0 {
		return leafBoundary{}
	}
	if place < t.n {
		place = t.until(place, (t.offset(place-1)/optim.LeafKeys+1)*optim.LeafKeys)
	}
	if place >= t.n {
		return leafBoundary{(t.span + optim.LeafKeys - 1) / optim.LeafKeys, t.n}
	}
	return leafBoundary{t.offset(place) / optim.LeafKeys, place}
}

func (t *optimizerState) partialSumsBetween(from, to leafBoundary) []float64 {
	leaf, sum := make([]float64, t.method.Terms()), linalg.NewTreeSum(t.method.Terms())
	first, next := int(t.lowest/optim.LeafKeys), from.leaf
	for lo, hi := from.place, 0; lo < to.place; lo = hi {
		at := t.offset(lo) / optim.LeafKeys
		hi = t.until(lo, (at+1)*optim.LeafKeys)
		t.optimizer.Sum(leaf, lo, hi)
		sum.Skip(first+next, first+at)
		sum.Add(first+at, leaf)
		next = at + 1
	}
	sum.Skip(first+next, first+to.leaf)
	return sum.Append(nil)
}

// attachment returns the attachment of the current version, which is v.
func (t *optimizerState) attachment(v param.Version) []float32 {
	words := record.Fields{new(t.optimizer.Task().In(t.optimizer.Part())), new(t.optimizer.Loss())}.Append(nil)
	if v%2 == 1 {
		words = linalg.AppendWords(words, t.partialSums())
	}
	return words
}

func (t *optimizerState) Read(dst []float32, offsets []uint32, previous bool) {
	if previous {
		t.gather(dst, t.old, offsets)
	} else {
		t.gather(dst, t.state, offsets)
	}
}

// Weights are those of the point that was accepted last, in slot 1.
func (t *optimizerState) Weights(dst []float32) []float32 {
	return append(dst, t.spread(t.state[t.n:2*t.n])...)
}

func (t *optimizerState) SetWeights(w []float32) { t.start(nil, w) }

func (t *optimizerState) SetKeys(offsets []uint32, w []float32) {
	t.start(append([]uint32{}, offsets...), w)
}

func (t *optimizerState) start(keys []uint32, w []float32) {
	t.allocate(keys)
	copy(t.state, w)
	copy(t.state[t.n:], w)
	t.open = t.keys != nil
}

func (t *optimizerState) Stored() []uint32 { return t.keys }

func (t *optimizerState) ReadWeights(dst []float32, offsets []uint32) {
	weights, at := t.state[t.n:2*t.n], 0
	for i, o := range offsets {
		at = t.seek(at, o)
		if at < t.n && t.offset(at) == int(o) {
			dst[i] = weights[at]
		}
	}
}

func (t *optimizerState) Save(s *Snapshot) {
	s.Offsets = slices.Clone(t.keys)
	s.State = resize(s.State, len(t.state))
	copy(s.State, t.state)
	s.Memory = t.optimizer.Memory().Append(nil)
}

func (t *optimizerState) Load(s *Snapshot) error {
	if err := t.optimizer.Memory().Decode(s.Memory); err != nil {
		return err
	}
	t.allocate(slices.Clone(s.Offsets))
	copy(t.state, s.State)
	copy(t.old, t.state)
	t.open = s.Version == 0 && t.keys != nil
	t.attachments[0] = t.attachment(s.Version)
	return nil
}

// Undo returns the pulled slots and the attachment of the previous version.
func (t *optimizerState) Undo() []float32 { return slices.Concat(t.old, t.attachments[1]) }

func (t *optimizerState) LoadUndo(values []float32) bool {
	n := copy(t.old, values)
	t.attachments[1] = slices.Clone(values[n:])
	return n == len(t.old) && len(values[n:])%2 == 0
}

func (t *optimizerState) Attachment(_ param.Worker, previous bool) [][]float32 {
	if previous {
		return t.attachments[1:]
	}
	return t.attachments[:1]
}

func (t *optimizerState) Accepts(p *Push) bool {
	task := t.optimizer.Task()
	switch {
	case len(p.Change) != len(p.Offsets)*task.Pushed(t.span)+2*scalarsOf(t.method, p.Worker, p.Round):
		return false
	case p.Round%2 == 1:
		return len(p.Offsets) == 0
	case task == param.Hessian, task.KeysPerWeight() > 0:
		return len(p.Offsets) == t.span
	}
	return t.open || t.contains(p.Offsets)
}

func (t *optimizerState) Floats(p *Push) []float32 {
	return p.Change[:len(p.Offsets)*t.optimizer.Task().Pushed(t.span)]
}

func (t *optimizerState) Close() {}

func (t *optimizerState) Bytes() int64 { return 4 * int64(len(t.state)+len(t.old)) }

func (t *optimizerState) PendingKeyBytes() int64 {
	if !t.open {
		return 0
	}
	return 4 * int64(t.method.Slots()+t.method.Pulled())
}

// L2 implements Range.L2.
func (t *optimizerState) L2() float64 { return t.optimizer.Penalty() }
