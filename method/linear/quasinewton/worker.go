package quasinewton

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/trainer"
)

// This file is the trainer's half of the method. In each round, trainer.Host calls Keys, pulls from all ranges, calls
// Read, and then Contribute for each worker. In the first round of an epoch, the workers pass over their rows (pass.go).
// In the others, worker 0 only pushes the totals of the ranges' messages back to them.
//
// The method is L-BFGS for a linear model. The model has one output, or one for each class, and a row's margin is its
// raw score for an output. The ranges choose the trial weights that a pass evaluates. They need sums over all
// parameters, but cannot talk to each other. So each attaches a rangeMessage to its response to a pull. It has the
// task, which is the instructions for the next pass, partial sums, and entries, which are values that one range
// broadcasts to all. At times it also has a part of the Gram matrix of the head, the most frequent columns, from which
// the last range computes a preconditioner.

// model is a linear model with any number of outputs.
type model interface {
	// DeriveAll computes each row's loss and the diagonal of its Hessian with respect to the margins, and overwrites
	// the margins with the gradients.
	DeriveAll(losses, margins, diagonals []float64, labels []float32)
}

// workers implements trainer.FullBatch for all workers on one trainer. Keys and Read change it, and the concurrent calls
// of Contribute only read it.
type workers struct {
	*trainer.SparseWorkers         // loads the rows, and knows which columns they use
	method                 *Method // the job's settings
	model                  model   // computes the losses and their derivatives

	// The rest describes the current round.
	task    task      // what the ranges ask of the pass
	inPass  bool      // whether this round is a pass over the rows (roundPass)
	weights []float32 // the trial weights of the columns that this trainer's rows use, and then the biases
	totals  []float64 // the sum of all ranges' messages, which worker 0 pushes back to them
	gram    []float32 // a new Gram matrix of the head, which worker 0 pushes to the last range; usually empty
}

// Worker implements method.Method.
func (m *Method) Worker(h *trainer.Host) trainer.FullBatch {
	// Without AllKeys, the ranges store only the columns that some row uses.
	w := &workers{SparseWorkers: trainer.NewSparseWorkers(h, !m.AllKeys), method: m}
	w.model = w.Model.(model)
	// Coded blocks have kernels (fields.go) for few outputs. For many, they have them only for a Dense table, most of
	// whose columns are numbers, and only if float32 sums are precise enough.
	if m.Outputs <= maxCodedOutputs || m.Dense && m.allowsMatrix() {
		w.UseBlocks()
	}
	return w
}

// Keys implements trainer.FullBatch. Only a pass pulls and pushes parameters.
func (w *workers) Keys(round param.Round) *trainer.ColumnPartition {
	// An epoch has rounds rounds, of which roundPass is the first. Partition returns the keys that this trainer's rows
	// use, or none outside a pass.
	w.inPass = round%rounds == roundPass
	return w.Partition(w.inPass)
}

// Read implements trainer.FullBatch. It reads the ranges' messages and, before a pass, the trial weights. front is the
// worker that has pulled them for the whole trainer.
func (w *workers) Read(front *trainer.Worker) (over bool, err error) {
	if err := w.readMessages(front.Attachment); err != nil || !w.inPass {
		return false, err
	}
	w.weights = front.State()
	// The ranges store the biases relative to those of the null model, which ignores the features.
	w.Plan.Scaling.AddOffsets(w.weights)
	// Quantile regression rounds the corner of its loss. The width begins at Smoothing, and shrinks with each stage.
	if first := w.method.Smoothing; first > 0 {
		w.model.(trainer.Smoother).Smooth(param.SmoothingAt(first, w.task.stage))
	}
	return w.task.over, nil
}

// readMessages decodes the ranges' attachments, and sets the task, the totals and the Gram matrix. Only one range sets
// each entry, so adding them up collects them.
func (w *workers) readMessages(attachment func(param.RangeID) []float32) error {
	var tree *linalg.TreeSum
	var entries []float64
	w.gram = w.gram[:0]
	for id := range w.Plan.Ranges {
		s, err := decodeMessage(attachment(param.RangeID(id)))
		if err != nil {
			return param.Errorf(param.Invalid, "range %d: %w", id, err)
		}
		if id == 0 {
			w.task = s.task
			// terms is the number of sums. The tree adds their parts in a fixed order, so that the totals have the same
			// bits however the parameters are divided among ranges.
			tree = linalg.NewTreeSum(s.terms)
			entries = make([]float64, len(s.entries))
		}
		if s.task != w.task || len(s.entries) != len(entries) || tree.Merge(s.partialSums) != nil {
			return param.Errorf(param.Invalid, "range %d: its solver state differs from that of range 0", id)
		}
		linalg.AddScaled(entries, s.entries, 1)
		if id == 0 && len(s.gram) > 0 {
			// Each element of the matrix is a float64, and takes two float32 words.
			w.gram = slices.Grow(w.gram, 2*packedGramSize(len(w.method.Head)))
		}
		w.gram = append(w.gram, s.gram...)
	}
	w.totals = slices.Concat(tree.Total(), entries)
	return nil
}

// Contribute implements trainer.FullBatch. It runs a worker's pass, or relays the totals.
func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	if !w.inPass {
		c := w.Relay(w.totals)
		last := len(w.Plan.Ranges) - 1
		c.Parts[last] = append(c.Parts[last], w.gram...)
		return c, nil
	}
	// Begin picks out the weights of the columns that this worker's rows use (own.State). Those rows number their
	// columns anew, and own.Places finds a column's new number.
	own := w.Begin(a, w.weights)
	p := w.newPass(a.Worker(), own.State, own.Places)
	if err := own.EachBlock(p.add); err != nil {
		return nil, err
	}
	return p.contribution(own), nil
}
