package ps

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/ps/optim"
)

// programParameters are the state of a range under a program. Rounds of even numbers
// gather gradients, those between take the totals of what all ranges have to be
// summed over. Workers carry both: what a pull answers ends with the range's tail,
// and a push with scalars.
//
//	tail = task and part (param.Task.In), the loss at the last trial point,
//	       the parts of the range's leaves (linalg.TreeSum.Append)
//
// as words (linalg.AppendWords). It has no parts at even versions. The scalars of a
// gathering push are the sum of the losses and that of the rows' weights; those of
// the other are worker 0's: the totals.
//
// A key that no row has stays at zero, and so does all that a program keeps of it. So the
// range holds the keys that the first round's contributions are to: its memory and
// time are those of the data's keys, however many the span has. No bit of the others hangs
// on it.
type programParameters struct {
	heldKeys
	program optim.Program
	lowest  param.Key // of the span
	memory  []float64
	state   []float32    // slot-major
	old     []float32    // what workers read of the version before
	push    *Push        // the sum of the contributions to the round
	tails   [2][]float32 // of the version, and of the one before
}

func newProgramParameters(spec Spec) *programParameters {
	t := &programParameters{heldKeys: heldKeys{span: spec.Span.Len(), below: spec.penalized(), open: true, keys: []uint32{}},
		program: spec.Program, lowest: spec.Span.Lo, memory: make([]float64, spec.Program.Memory())}
	t.tails[0] = t.tail(0)
	return t
}

// begin has the range hold some keys of the span, or all (nil), at zero.
func (t *programParameters) begin(keys []uint32) {
	t.hold(keys)
	t.state, t.old = make([]float32, t.n*t.program.Slots()), make([]float32, t.n*t.program.Pulled())
	hugePages(t.state)
	if p, ok := t.program.(optim.Beginner); ok {
		p.Begin(t.state, t.n, func(place int) uint32 { return uint32(t.lowest) + uint32(t.offset(place)) })
	}
}

// scalarsOf returns the number of scalars at the end of a push.
func scalarsOf(p optim.Program, w param.Worker, round param.Round) int {
	switch {
	case round%2 == 0:
		return 2
	case w == 0:
		return p.Terms()
	}
	return 0
}

func (t *programParameters) add(p *Push) { t.push = p }

func (t *programParameters) apply(round optim.Round, _ int) {
	t.tails[1] = t.tails[0]
	p := t.push
	numbers := t.numbers(p)
	scalars := linalg.FromWords(nil, p.Change[len(numbers):]) // loss and weight, or the totals
	if round.Number%2 == 0 {
		if t.open {
			t.begin(append([]uint32{}, p.Offsets...))
		}
		copy(t.old, t.state) // which Gather leaves as it is: so it holds for the next round too
		sums := t.all(numbers, p.Offsets, t.program.Task(t.memory).Pushed(t.span))
		t.program.Gather(t.state, t.n, t.memory, sums, scalars[0], scalars[1], t.penalized)
	} else {
		t.program.Move(t.state, t.n, t.memory, scalars, t.penalized)
	}
	p.release()
	t.push = nil
	t.tails[0] = t.tail(param.Version(round.Number + 1))
}

// heldTogether is about how many keys one goroutine sums up at a time.
const heldTogether = 1 << 12

// parts returns the parts of the sum of the terms of the range's keys.
func (t *programParameters) parts() []float64 {
	some := make([][]float64, max(1, (t.n+heldTogether-1)/heldTogether))
	parallel.Do(len(some), 4*t.n, func(i int) { some[i] = t.partsOf(t.cut(i*heldTogether), t.cut((i+1)*heldTogether)) })
	sum := linalg.NewTreeSum(t.program.Terms())
	for _, parts := range some {
		if err := sum.Merge(parts); err != nil {
			panic(err) // they are as Append has written them
		}
	}
	return sum.Append(nil)
}

// cut is where the sum is cut: a leaf of the span, and the place of its first key.
type cut struct{ leaf, place int }

// cut returns the first cut from a place on.
func (t *programParameters) cut(place int) cut {
	if place == 0 {
		return cut{}
	}
	if place < t.n {
		place = t.until(place, (t.offset(place-1)/optim.Leaf+1)*optim.Leaf)
	}
	if place >= t.n {
		return cut{(t.span + optim.Leaf - 1) / optim.Leaf, t.n}
	}
	return cut{t.offset(place) / optim.Leaf, place}
}

// partsOf returns the parts of the sum between two cuts.
func (t *programParameters) partsOf(from, to cut) []float64 {
	leaf, sum := make([]float64, t.program.Terms()), linalg.NewTreeSum(t.program.Terms())
	first, next := int(t.lowest/optim.Leaf), from.leaf
	for lo, hi := from.place, 0; lo < to.place; lo = hi {
		at := t.offset(lo) / optim.Leaf
		hi = t.until(lo, (at+1)*optim.Leaf)
		t.program.Sum(leaf, t.state, t.n, lo, hi, t.memory, t.penalized)
		sum.Skip(first+next, first+at)
		sum.Add(first+at, leaf)
		next = at + 1
	}
	sum.Skip(first+next, first+to.leaf)
	return sum.Append(nil)
}

// tail returns the tail of the answers at a version, which the range has reached.
func (t *programParameters) tail(v param.Version) []float32 {
	words := linalg.AppendWords(nil, []float64{float64(t.program.Task(t.memory).In(t.program.Part(t.memory))), t.program.Loss(t.memory)})
	if v%2 == 1 {
		words = linalg.AppendWords(words, t.parts())
	}
	return words
}

func (t *programParameters) read(dst []float32, offsets []uint32) { t.gather(dst, t.state, offsets) }

func (t *programParameters) before(dst []float32, offsets []uint32) { t.gather(dst, t.old, offsets) }

// weights are those of the point that was accepted last, in slot 1.
func (t *programParameters) weights(dst []float32) []float32 {
	if t.open {
		return append(dst, make([]float32, t.span)...)
	}
	return append(dst, t.spread(t.state[t.n:2*t.n])...)
}

func (t *programParameters) setWeights(w []float32) {
	t.begin(nil)
	copy(t.state, w)
	copy(t.state[t.n:], w)
}

func (t *programParameters) keep(s *Snapshot) {
	s.Offsets = slices.Clone(t.keys)
	s.State = resize(s.State, len(t.state))
	copy(s.State, t.state)
	s.Memory = linalg.AppendWords(nil, t.memory)
}

func (t *programParameters) load(s *Snapshot) {
	if s.Version > 0 || s.Offsets == nil { // else nothing was held yet
		t.begin(slices.Clone(s.Offsets))
		copy(t.state, s.State)
		copy(t.old, t.state)
	}
	t.memory = linalg.FromWords(t.memory[:0], s.Memory)
	t.tails[0] = t.tail(s.Version)
}

// sum is empty: what was gathered is in contributions.
func (t *programParameters) sum() Sum { return noSum() }

func noSum() Sum { return Sum{Offsets: []uint32{}, Counts: []uint32{}, Values: []float32{}} }

// undo is what workers read and then the tail.
func (t *programParameters) undo() *Undo {
	return &Undo{Values: slices.Concat(t.old, t.tails[1])}
}

func (t *programParameters) resume(_ *Sum, undo *Undo) {
	if undo != nil {
		copy(t.old, undo.Values)
		t.tails[1] = slices.Clone(undo.Values[len(t.old):])
	}
}

func (t *programParameters) answer(_ param.Worker, before bool) [][]float32 {
	if before {
		return t.tails[1:]
	}
	return t.tails[:1]
}

func (t *programParameters) fits(p *Push) bool {
	task := t.program.Task(t.memory)
	switch {
	case len(p.Change) != len(p.Offsets)*task.Pushed(t.span)+2*scalarsOf(t.program, p.Worker, p.Round):
		return false
	case p.Round%2 == 1:
		return len(p.Offsets) == 0
	case task == param.Hessian, task.KeysPerWeight() > 0:
		return len(p.Offsets) == t.span
	}
	return t.open || t.holds(p.Offsets)
}

func (t *programParameters) numbers(p *Push) []float32 {
	return p.Change[:len(p.Offsets)*t.program.Task(t.memory).Pushed(t.span)]
}

func (t *programParameters) undoFits(u *Undo) bool {
	return u.Offsets == nil && len(u.Values) >= len(t.old) && (len(u.Values)-len(t.old))%2 == 0
}

func (t *programParameters) close() {}
