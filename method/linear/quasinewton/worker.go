package quasinewton

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/trainer"
)

// model is a linear model with any number of outputs.
type model interface {
	// DeriveAll computes each row's loss and the diagonal of its Hessian with respect to the margins, and overwrites
	// the margins with the gradients.
	DeriveAll(losses, margins, diagonals []float64, labels []float32)
}

// workers is the trainer's side of the method, shared by all workers on one trainer.
type workers struct {
	*trainer.SparseWorkers
	method *Method
	model  model

	task    task
	passes  bool      // whether this round is a pass over the rows (roundPass)
	weights []float32 // the trial weights of the columns that this trainer's rows use, and then the biases
	totals  []float64 // the sum of all ranges' shares, which worker 0 pushes back to them
	gram    []float32 // a new Gram matrix of the head, which worker 0 pushes to the last range; usually empty
}

// Worker implements method.Method.
func (m *Method) Worker(h *trainer.Host) trainer.FullBatch {
	w := &workers{SparseWorkers: trainer.NewSparseWorkers(h, !m.AllKeys), method: m}
	w.model = w.Model.(model)
	if m.Outputs <= maxCodedOutputs || m.Dense && m.allowsMatrix() {
		w.UseBlocks()
	}
	return w
}

func (w *workers) Keys(round param.Round) *trainer.ColumnPartition {
	w.passes = round%rounds == roundPass
	return w.Partition(w.passes)
}

func (w *workers) Read(front *trainer.Worker) (over bool, err error) {
	if err := w.addShares(front.Attachment); err != nil || !w.passes {
		return false, err
	}
	w.weights = front.State()
	w.Plan.Scaling.AddOffsets(w.weights)
	if first := w.method.Smoothing; first > 0 {
		w.model.(trainer.Smoother).Smooth(param.SmoothingAt(first, w.task.stage))
	}
	return w.task.over, nil
}

// addShares decodes the ranges' attachments, and sets the task and the totals.
func (w *workers) addShares(attachment func(param.RangeID) []float32) error {
	var tree *linalg.TreeSum
	var entries []float64
	w.gram = w.gram[:0]
	for id := range w.Plan.Ranges {
		s, err := decodeShare(attachment(param.RangeID(id)))
		if err != nil {
			return param.Errorf(param.Invalid, "range %d: %w", id, err)
		}
		if id == 0 {
			w.task, tree, entries = s.task, linalg.NewTreeSum(s.terms), make([]float64, len(s.entries))
		}
		if s.task != w.task || len(s.entries) != len(entries) || tree.Merge(s.partialSums) != nil {
			return param.Errorf(param.Invalid, "range %d: its solver state differs from that of range 0", id)
		}
		linalg.AddScaled(entries, s.entries, 1)
		if id == 0 && len(s.gram) > 0 {
			w.gram = slices.Grow(w.gram, 2*packedGramSize(len(w.method.Head)))
		}
		w.gram = append(w.gram, s.gram...)
	}
	w.totals = slices.Concat(tree.Total(), entries)
	return nil
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	if !w.passes {
		c, last := w.Relay(w.totals), len(w.Plan.Ranges)-1
		c.Parts[last] = append(c.Parts[last], w.gram...)
		return c, nil
	}
	own := w.Begin(a, w.weights)
	p := w.newPass(a.Worker(), own.State, own.Places)
	if err := own.EachBlock(p.add); err != nil {
		return nil, err
	}
	return p.contribution(own), nil
}
