package ps

import (
	"parley/internal/param"
	"parley/ps/optim"
)

// This file has the interfaces through which a Range runs a training method, and fullBatchParameters, which puts the
// State of a full-batch method in the place of the range's parameter store. The methods themselves are in package optim
// and below package method.
//
// A key is one parameter, a column is Spec.Width neighbouring keys, and an offset is the index of a column in the
// range. Each key has several floats (slots), and slot-major values have slot 0 of all their keys first. A word is a
// float32 that carries half the bits of a float64. A Snapshot, which a checkpoint stores, has the slots (State) of
// some columns (Offsets), and whatever else the method needs (Memory).

// Method is the server half of a training method. It is an optim.Rule, which updates each
// parameter from the sum of a round's contributions, or a FullBatch.
type Method interface {
	// Slots returns the number of floats that a range stores for each parameter.
	Slots() int
	// Pulled returns how many of them, from the first on, workers read.
	Pulled() int
}

// FullBatch is a Method that defines the state of a range and the content of its rounds itself.
// The range does the rest: terms, duplicates, the sum over workers, checkpoints, moves and
// replicas. Rounds are synchronous, and Spec.Width is 1 except for a PackedState. A FullBatch never changes.
type FullBatch interface {
	Method
	// Check reports why the method cannot run on a range, such as bounds that are not aligned.
	Check(Spec) error
	// Bytes returns the memory of a new range.
	Bytes(Spec) int64
	// NewState returns the state of a range at version 0.
	NewState(Spec) State
}

// State is what a range holds under a FullBatch method. It must be a function of the
// contributions that were applied: a replica applies the same ones. Most methods can use DenseState.
//
// It is also the home of per-worker state, since a worker can move to another trainer at any
// time. The worker reads such state from Attachment and changes it with its contribution. Save puts it
// into Snapshot.Memory, and so checkpoints, range moves and replicas cover it.
//
// Where a method has a parameter previous, true asks for the version before the current one.
type State interface {
	// Read fills dst with the leading slots of some parameters, slot-major.
	Read(dst []float32, offsets []uint32, previous bool)
	// Attachment returns the method's own message to the workers, such as their next task. Its slices are concatenated
	// and follow the parameters in the response to a pull. A trainer pulls once for all of its workers, and w is the
	// first of them. Only worker 0 may get another attachment than the others.
	Attachment(w param.Worker, previous bool) [][]float32

	// Accepts reports whether a contribution to the current round is well formed.
	Accepts(p *Push) bool
	// Floats returns the leading part of an accepted contribution that is float32s. The rest is
	// float64s (linalg.AppendWords). Both parts are summed over the workers.
	Floats(p *Push) []float32
	// Apply makes the next version from the sum of all contributions to the current round. It
	// calls sum.Release, then or later.
	Apply(sum *Push)

	// Weights appends the model's parameters.
	Weights(dst []float32) []float32
	// SetWeights sets them at version 0, for a warm start.
	SetWeights(w []float32)

	// Save sets Offsets, State and Memory of a snapshot, and Load restores the state from them.
	Save(s *Snapshot)
	// Load is called on a new State, and fails if Memory is malformed.
	Load(s *Snapshot) error
	// Undo returns what Read and Attachment need for the previous version, when the range moves.
	// LoadUndo restores it after Load, and reports whether it was well formed.
	Undo() []float32
	LoadUndo(values []float32) bool
}

// SparseState is a State that holds only the parameters that the data has. Its Read returns all
// slots if dst has room for them.
type SparseState interface {
	State
	// Bytes returns the memory that it has allocated beyond FullBatch.Bytes.
	Bytes() int64
	// PendingKeyBytes returns the bytes that the end of the current round will allocate for each pushed key. It is 0
	// once the set of stored keys is fixed.
	PendingKeyBytes() int64
	// Stored returns the offsets of the parameters that the state holds, or nil if it holds all. ReadWeights and
	// SetKeys are like Weights and SetWeights, but only for the parameters at the given offsets.
	Stored() []uint32
	ReadWeights(dst []float32, offsets []uint32)
	SetKeys(offsets []uint32, w []float32)
}

// PackedState is a State whose columns have a variable length in pulls and contributions. Boosted trees and lda use
// it. The columns may have any Spec.Width, and its workers may train on mini-batches (trainer.PackedLearner).
type PackedState interface {
	State
	// Bytes is as for SparseState. The snapshots of a PackedState list no columns, and have all state in Memory.
	Bytes() int64
	// Pack returns the whole response to a pull, in memory from allocate.
	Pack(offsets []uint32, previous bool, allocate func(n int) []float32) []float32
	// Join returns the sum of two contributions in memory of its own, which done releases, unless it is nil.
	Join(left, right *Push) (offsets []uint32, change []float32, done func())
}

// growingState is a State that allocates memory as it trains: a SparseState or a PackedState.
type growingState interface{ Bytes() int64 }

// PackedMethod is embedded by a FullBatch whose ranges have a PackedState. It tells Spec.Validate to permit columns of
// any width.
type PackedMethod struct{}

func (PackedMethod) packed() {}

// ExactMethod is embedded by a FullBatch whose sums have the same bits in any order (kind.Method.Exact). Its ranges
// accept the sum of any run of consecutive workers as one contribution, and not only those of a fixed tree.
type ExactMethod struct{}

func (ExactMethod) exact() {}

// ResultState is a State or Solver that computes more than parameters, such as their covariance.
type ResultState interface {
	// Result returns the result as words (linalg.AppendWords), which neither later rounds nor the caller may change.
	Result() []float32
}

// Result returns the result of a ResultState, and nil for other ranges.
func (r *Range) Result() []float32 {
	if s, ok := r.solver().(ResultState); ok {
		return s.Result()
	}
	return nil
}

// ResumptionState is a State from which a trainer that joins a running job needs more than its pulls give.
type ResumptionState interface {
	// Resumption returns that as words, which neither later rounds nor the caller may change.
	Resumption() []float32
}

// Resumption returns that of a ResumptionState, and nil for other ranges.
func (r *Range) Resumption() []float32 {
	if s, ok := r.solver().(ResumptionState); ok {
		return s.Resumption()
	}
	return nil
}

// PriorState is a State or Solver that needs more of an earlier model than its parameters.
type PriorState interface {
	// SetPrior is called on a new range. For a warm start (model.init), the values are the same on all ranges, and the
	// call follows SetWeights. For als they are the range's own parameters in the model at model.start_from.
	SetPrior(values []float32)
}

// SetPrior passes values to a PriorState. Other ranges ignore them.
func (r *Range) SetPrior(values []float32) {
	if s, ok := r.solver().(PriorState); ok {
		s.SetPrior(values)
	}
}

// solver returns the value that implements the optional interfaces of a full-batch method, or nil. A DenseState is a
// general State that leaves the method's arithmetic to its Solver, so it is the Solver that may have them.
func (r *Range) solver() any {
	state := stateOf(r.parameters)
	if dense, ok := state.(*DenseState); ok {
		return dense.Solver
	}
	return state
}

// rule returns the method if it is an update rule, else nil.
func (s Spec) rule() optim.Rule {
	rule, _ := s.Method.(optim.Rule)
	return rule
}

// FullBatch returns the method if it is a full-batch method, else nil.
func (s Spec) FullBatch() FullBatch {
	method, _ := s.Method.(FullBatch)
	return method
}

// stateOf returns the State behind the parameters of a full-batch method, and nil for others.
func stateOf(p parameterStore) State {
	if t, ok := p.(*fullBatchParameters); ok {
		return t.state
	}
	return nil
}

// fullBatchParameters adapts a State to roundParameters, the interface of a range's store in synchronous rounds. The
// range sums the contributions itself, and then calls add once with the total, and apply.
type fullBatchParameters struct {
	state State // the method's state of this range
	total *Push // the sum of all workers' contributions, between add and apply; otherwise nil
}

func (t *fullBatchParameters) add(p *Push) { t.total = p }

func (t *fullBatchParameters) apply(optim.RoundInfo, int) {
	t.state.Apply(t.total)
	t.total = nil
}

func (t *fullBatchParameters) read(dst []float32, offsets []uint32) {
	t.state.Read(dst, offsets, false)
}

func (t *fullBatchParameters) readPrevious(dst []float32, offsets []uint32) {
	t.state.Read(dst, offsets, true)
}

func (t *fullBatchParameters) weights(dst []float32) []float32 { return t.state.Weights(dst) }
func (t *fullBatchParameters) setWeights(w []float32)          { t.state.SetWeights(w) }
func (t *fullBatchParameters) save(s *Snapshot)                { t.state.Save(s) }
func (t *fullBatchParameters) undo() *UndoRecord               { return &UndoRecord{Values: t.state.Undo()} }

// sum returns an empty sum. When a range moves in the middle of a round, its pending contributions are handed over in
// Handover.Pushes instead.
func (t *fullBatchParameters) sum() PartialSum {
	return PartialSum{Offsets: []uint32{}, Counts: []uint32{}, Values: []float32{}}
}

// load and resume do nothing. Loading a State can fail, so Range does it: see Snapshot.loadInto and acceptUndo.
func (t *fullBatchParameters) load(*Snapshot)                  {}
func (t *fullBatchParameters) resume(*PartialSum, *UndoRecord) {}
