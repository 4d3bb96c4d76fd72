package ps

import (
	"slices"

	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
)

// This file lets a full-batch method store only the parameters (keys) that occur in the data. The method, such as
// method/linear/quasinewton or method/gam, implements SparseSolver, and NewSparseState wraps that as the State that a
// Range calls. A slot is one of the solver's vectors, and an attachment is its message to the workers.
//
// The span is all keys of the range, and messages list keys by their offsets in it. The embedded activeKeys translates
// these to places, which are indexes among the n stored keys, and is extensible until the first pass has fixed that
// set. Slot-major values have slot 0 of all their keys first, then slot 1, and so on. Workers pull the first Pulled()
// of the method's Slots(). A word is a float32 that carries half the bits of a float64.

// SparseSolver is the server half of a full-batch method that keeps some vectors for the parameters in use. Slot 0 is the
// point that workers evaluate, and slot 1 the model. Some rounds are passes over the rows. In the others, worker 0 relays
// the sums of the ranges' attachments to all of them.
type SparseSolver interface {
	ProgressReporter
	// Begin gives the solver its vectors. It is called again if they are reallocated.
	Begin(optim.Vectors)
	// Memory lists the rest of the state that checkpoints store.
	Memory() record.Fields
	// Penalty returns the current L2 regularization strength.
	Penalty() float64
	// Sums describes the contributions to the current round.
	Sums(round param.Round) SumLayout
	// Step computes the next version. sums are the slot-major sums for the stored keys, and scalars the summed
	// float64s, encoded as by linalg.AppendWords.
	Step(round param.Round, sums, scalars []float32)
	// Attachment returns the data that follows the parameters in responses to pulls of the current version, v.
	Attachment(v param.Version) []float32
}

// Forwarder is a SparseSolver that passes a large vector on to worker 0 in a round that relays sums, at the end of its
// attachment.
type Forwarder interface {
	// Forwarded returns the variable that holds the vector, and is empty in other rounds. Checkpoints store it after
	// Memory.
	Forwarded() *[]float32
}

// SumLayout describes the contributions to a round of a SparseSolver.
type SumLayout struct {
	PerKey  int  // float32s for each listed key; 0 in a round that relays sums
	Scalars int  // float64s that follow them
	AllKeys bool // every key of the range must be listed
}

// SparseMethod is embedded by a FullBatch whose ranges come from NewSparseState.
type SparseMethod struct{}

// Bytes implements FullBatch. A new range holds no parameters yet.
func (SparseMethod) Bytes(Spec) int64 { return 0 }

// sparse marks the method as one whose ranges store only the keys in use, and may therefore span more keys.
func (SparseMethod) sparse() {}

// solverState implements SparseState for a SparseSolver. A key that occurs in no row stays zero in all slots. So,
// unlike a DenseState, the range holds only the keys of the first round's contributions.
type solverState struct {
	activeKeys              // the stored keys, of which there are n
	method     Method       // tells the numbers of slots
	solver     SparseSolver // computes each version, in state
	allKeys    bool         // the keys that no worker lists are stored too
	factors    factorLookup // the factors of the keys' penalties
	lowest     param.Key    // the first key of the range

	state       []float32    // the solver's vectors, one after the other, of n floats each
	previous    []float32    // the slots that workers pull, as they were before the last pass was applied
	attachments [2][]float32 // those of the current version and of the one before
}

// NewSparseState returns the state of a range at version 0. With allKeys it also stores the keys that no worker lists.
func NewSparseState(spec Spec, solver SparseSolver, allKeys bool) SparseState {
	t := &solverState{
		activeKeys: activeKeys{
			span:          spec.Span.Len(),
			spanPenalized: spec.penalized(),
			extensible:    true,
			keys:          []uint32{}, // none yet; nil would stand for all
		},
		method:  spec.Method,
		solver:  solver,
		allKeys: allKeys,
		factors: spec.factors(),
		lowest:  spec.Span.Lo,
	}
	t.attachments[0] = solver.Attachment(0)
	return t
}

// allocate creates a zero state for some keys of the span, or for all if keys is nil.
func (t *solverState) allocate(keys []uint32) {
	// activate sets t.keys, t.n and t.penalized, the number of leading stored keys that are regularized. It also clears
	// extensible, and makes t.keys nil if they are the whole span.
	t.activate(keys)
	t.state = make([]float32, t.n*t.method.Slots())
	t.previous = make([]float32, t.n*t.method.Pulled())
	AdviseHugePages(t.state)
	factors := t.factors.of(t.keys)
	if t.keys == nil {
		factors = t.factors.all()
	}
	key := func(place int) uint32 { return uint32(t.lowest) + uint32(t.offset(place)) }
	t.solver.Begin(optim.Vectors{State: t.state, Keys: t.n, Penalized: t.penalized, Factors: factors, Key: key})
}

// admit fixes the set of stored keys: those pushed in the first round, and those that have warm-start weights.
func (t *solverState) admit(offsets []uint32) {
	if t.allKeys {
		// expandToSpan gives the weights so far a 0 for each key that is not stored.
		t.start(nil, t.expandToSpan(t.state[:t.n]))
		return
	}
	if t.n == 0 {
		t.allocate(append([]uint32{}, offsets...))
		return
	}
	weights := t.state[:t.n]
	// places[0] has the place of each former key in the union.
	keys, places := UnionKeys(t.keys, offsets)
	t.allocate(keys)
	// The warm-start weights move to their places in the larger set, as both the trial point and the model.
	for i, at := range places[0] {
		t.state[at] = weights[i]
		t.state[t.n+int(at)] = weights[i]
	}
}

// Apply implements State. The first pass also decides which keys are stored.
func (t *solverState) Apply(p *Push) {
	t.attachments[1] = t.attachments[0]
	sums := t.Floats(p)
	scalars := p.Change[len(sums):]
	if perKey := t.solver.Sums(p.Round).PerKey; perKey > 0 {
		if t.extensible {
			t.admit(p.Offsets)
		}
		copy(t.previous, t.state) // workers pull parameters only for passes, so other rounds need no undo copy
		// The solver needs sums for all stored keys, so those that no worker has listed get zeros.
		sums = t.expand(sums, p.Offsets, perKey)
	}
	t.solver.Step(p.Round, sums, scalars)
	p.Release()
	t.attachments[0] = t.solver.Attachment(param.Version(p.Round + 1))
}

func (t *solverState) Read(dst []float32, offsets []uint32, previous bool) {
	if previous {
		t.gather(dst, t.previous, offsets)
	} else {
		t.gather(dst, t.state, offsets)
	}
}

// Weights implements State. They are those of the point that was accepted last, in slot 1.
func (t *solverState) Weights(dst []float32) []float32 {
	return append(dst, t.expandToSpan(t.state[t.n:2*t.n])...)
}

// SetWeights and SetKeys set the weights of a warm start, of all keys or of some.
func (t *solverState) SetWeights(w []float32) { t.start(nil, w) }

func (t *solverState) SetKeys(offsets []uint32, w []float32) {
	t.start(append([]uint32{}, offsets...), w)
}

// start sets the weights of some keys, or of all if keys is nil, as both the trial point and the model.
func (t *solverState) start(keys []uint32, w []float32) {
	t.allocate(keys)
	copy(t.state, w)
	copy(t.state[t.n:], w)
	// Unless all keys are stored already, the first pass may add those that the rows use.
	t.extensible = t.keys != nil
	t.attachments[0] = t.solver.Attachment(0)
}

// Stored returns the offsets of the stored keys, or nil if all are stored.
func (t *solverState) Stored() []uint32 { return t.keys }

// ReadWeights copies the model's weights at ascending offsets to dst. It skips the keys that are not stored.
func (t *solverState) ReadWeights(dst []float32, offsets []uint32) {
	weights := t.state[t.n : 2*t.n]
	at := 0
	for i, o := range offsets {
		// seek returns the first place from at on whose offset is at least o.
		at = t.seek(at, o)
		if at < t.n && t.offset(at) == int(o) {
			dst[i] = weights[at]
		}
	}
}

func (t *solverState) Save(s *Snapshot) {
	s.Offsets = slices.Clone(t.keys)
	s.State = resize(s.State, len(t.state))
	copy(s.State, t.state)
	s.Memory = t.solver.Memory().Append(nil)
	if f, ok := t.solver.(Forwarder); ok {
		s.Memory = append(s.Memory, *f.Forwarded()...)
	}
}

func (t *solverState) Load(s *Snapshot) error {
	fields := t.solver.Memory()
	memory := s.Memory
	if f, ok := t.solver.(Forwarder); ok {
		// Each field takes two words, and the rest is the forwarded vector.
		n := min(len(memory), 2*fields.Len())
		*f.Forwarded() = slices.Clone(memory[n:])
		memory = memory[:n]
	}
	if err := fields.Decode(memory); err != nil {
		return err
	}
	t.allocate(slices.Clone(s.Offsets))
	copy(t.state, s.State)
	copy(t.previous, t.state)
	t.extensible = s.Version == 0 && t.keys != nil
	t.attachments[0] = t.solver.Attachment(s.Version)
	return nil
}

// Undo returns the pulled slots and the attachment of the previous version. A range that moves or gets a replica passes
// them on, so that pulls of that version can still be answered.
func (t *solverState) Undo() []float32 { return slices.Concat(t.previous, t.attachments[1]) }

// LoadUndo implements State. An attachment consists of float64s, so it has an even number of words.
func (t *solverState) LoadUndo(values []float32) bool {
	n := copy(t.previous, values)
	t.attachments[1] = slices.Clone(values[n:])
	return n == len(t.previous) && len(values[n:])%2 == 0
}

func (t *solverState) Attachment(_ param.Worker, previous bool) [][]float32 {
	if previous {
		return [][]float32{t.attachments[1]}
	}
	return [][]float32{t.attachments[0]}
}

// Accepts implements State. After the first pass, a contribution may list only stored keys.
func (t *solverState) Accepts(p *Push) bool {
	layout := t.solver.Sums(p.Round)
	switch {
	case len(p.Change) != len(p.Offsets)*layout.PerKey+2*layout.Scalars:
		return false
	case layout.PerKey == 0:
		return len(p.Offsets) == 0
	case layout.AllKeys:
		return len(p.Offsets) == t.span
	}
	return t.extensible || t.contains(p.Offsets)
}

// Floats returns the part of a contribution that belongs to its keys, without the scalars.
func (t *solverState) Floats(p *Push) []float32 {
	return p.Change[:len(p.Offsets)*t.solver.Sums(p.Round).PerKey]
}

func (t *solverState) Bytes() int64 { return 4 * int64(len(t.state)+len(t.previous)) }

// PendingKeyBytes returns the memory that the first pass will allocate for each pushed key, and 0 after that pass.
func (t *solverState) PendingKeyBytes() int64 {
	if !t.extensible {
		return 0
	}
	return 4 * int64(t.method.Slots()+t.method.Pulled())
}

// L2 implements Range.L2.
func (t *solverState) L2() float64 { return t.solver.Penalty() }

// Progress implements ProgressReporter.
func (t *solverState) Progress(rows int64) optim.Progress { return t.solver.Progress(rows) }
