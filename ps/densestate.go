package ps

import (
	"slices"

	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file lets a full-batch method be written as a plain Solver, such as those of method/irls and method/nmf/hals.
// DenseState wraps the solver as the State that a Range calls. Workers of such a method pull no single parameters but
// the attachment, which is the solver's own message to them, and all push sums of the same length.
//
// A Range calls a State to answer pulls (Read, Attachment), to check and apply contributions (Accepts, Floats, Apply),
// for checkpoints (Save, Load), and when it is copied to another server (Undo, LoadUndo). Where a method has a
// parameter previous, true asks for the version before the current one.
//
// A key is one parameter, and an offset is its index in the range. All messages are float32s, called words, and a
// float64 travels as two words. record.Fields is a list of variables that are encoded in that way.

// Solver is the server half of a full-batch method whose ranges hold all of their parameters, and whose messages list
// no keys. DenseState adds snapshots and undo. A Solver may also report its progress (ProgressReporter), compute more
// than parameters (ResultState), or take values from an earlier model (PriorState).
type Solver interface {
	// Weights returns the range's parameters. Restores and warm starts write to the result, so it must be the
	// solver's own slice, unless the parameters follow from Memory.
	Weights() []float32
	// Memory lists the rest of the state that checkpoints store.
	Memory() record.Fields
	// Attachment returns what workers pull, in pieces. Its total length never changes.
	Attachment() [][]float32
	// Sums describes the contributions to the current round: a number of float32s, followed by float64s. The sums
	// of the float64s over all workers are stored in the returned variables before Step.
	Sums(round param.Round) (floats int, scalars record.Fields)
	// Step computes the next version. floats are the sums of the float32s, and are valid only during the call.
	Step(round param.Round, floats []float32)
}

// ChunkedSolver is a Solver whose parameters are too many for an attachment. Workers pull them a chunk at a time.
type ChunkedSolver interface {
	Solver
	// Chunk returns the whole response to a pull that lists exactly one offset, in pieces. Range.read calls it
	// directly, and the solver decides which chunk the offset stands for.
	Chunk(offset uint32, round param.Round, previous bool) [][]float32
	// Previous returns the solver's own slice from which Chunk reads the previous version. It moves with the range.
	Previous() []float32
}

// DenseMethod implements Method for a FullBatch whose ranges are a DenseState. The FullBatch embeds it.
type DenseMethod struct{}

// Slots returns the floats that a range stores for each parameter: only the weight.
func (DenseMethod) Slots() int { return 1 }

// Pulled returns the floats that a pull would get for each parameter that it lists. Workers list none.
func (DenseMethod) Pulled() int { return 1 }

// DenseState implements State for a Solver. It keeps the attachment of the previous version, which a worker pulls if it
// has to repeat a round after a failure.
type DenseState struct {
	Solver   Solver    // holds the parameters, and computes each version
	previous []float32 // the attachment of the previous version
}

// Read copies the weights at some offsets to dst. Workers' pulls list none, so only Range.Values, which reads the
// current version for an evaluation, asks for any.
func (s *DenseState) Read(dst []float32, offsets []uint32, _ bool) {
	if len(offsets) > 0 {
		weights := s.Solver.Weights()
		// With one key in each column, this sets dst[i] to weights[offsets[i]].
		columnLayout{len(weights), 1}.gather(dst, weights, offsets)
	}
}

// Attachment returns the response to a pull, which is the same for all workers.
func (s *DenseState) Attachment(_ param.Worker, previous bool) [][]float32 {
	if previous {
		return [][]float32{s.previous}
	}
	return s.Solver.Attachment()
}

// Accepts reports whether a contribution lists no keys, and has the length that the solver expects in its round.
func (s *DenseState) Accepts(p *Push) bool {
	floats, scalars := s.Solver.Sums(p.Round)
	return len(p.Offsets) == 0 && len(p.Change) == floats+2*scalars.Len() // a float64 takes two words
}

// Floats returns the float32s of a contribution. When the range adds two contributions, it adds these as float32s, and
// the words after them as float64s.
func (s *DenseState) Floats(p *Push) []float32 {
	floats, _ := s.Solver.Sums(p.Round)
	return p.Change[:floats]
}

// Apply makes the next version from the sum of all workers' contributions. It copies the attachment before the solver's
// step changes it. sum.Change has the summed words, and Release gives their memory back for reuse.
func (s *DenseState) Apply(sum *Push) {
	defer sum.Release()
	pieces := s.Solver.Attachment()
	s.previous = resize(s.previous, totalLen(pieces))
	copyPieces(s.previous, pieces)
	floats, scalars := s.Solver.Sums(sum.Round)
	if err := scalars.Decode(sum.Change[floats:]); err != nil {
		panic(err) // Accepts has checked the length
	}
	s.Solver.Step(sum.Round, sum.Change[:floats])
}

// Weights appends the range's part of the model.
func (s *DenseState) Weights(dst []float32) []float32 { return append(dst, s.Solver.Weights()...) }

// SetWeights sets the parameters, for a warm start or a restore.
func (s *DenseState) SetWeights(w []float32) { copy(s.Solver.Weights(), w) }

// Save copies all weights and the solver's other state to a snapshot. Nil offsets stand for all parameters.
func (s *DenseState) Save(to *Snapshot) {
	to.Offsets = nil
	to.State = s.Weights(nil)
	to.Memory = s.Solver.Memory().Append(nil)
}

// Load is the inverse of Save. It fails if the snapshot's Memory does not fit the solver's variables.
func (s *DenseState) Load(from *Snapshot) error {
	s.SetWeights(from.State)
	return s.Solver.Memory().Decode(from.Memory)
}

// Undo changes nothing. It returns what pulls of the previous version need, which a range that moves takes along: the
// chunks, if any, and then the attachment.
func (s *DenseState) Undo() []float32 { return slices.Concat(s.previousChunks(), s.previous) }

// LoadUndo restores the result of Undo on the new server, after Load, and reports whether it had the right length.
func (s *DenseState) LoadUndo(values []float32) bool {
	n := copy(s.previousChunks(), values)
	s.previous = slices.Clone(values[n:])
	return len(values) == len(s.previousChunks())+totalLen(s.Solver.Attachment())
}

// previousChunks returns the previous version of a ChunkedSolver's chunks, and nil for other solvers.
func (s *DenseState) previousChunks() []float32 {
	if solver, ok := s.Solver.(ChunkedSolver); ok {
		return solver.Previous()
	}
	return nil
}
