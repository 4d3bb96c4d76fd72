package gam

import (
	"errors"
	"sync"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/method/gam/additive"
	"parley/method/softmax"
	"parley/trainer"
)

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch.
type workers struct {
	Method
	*trainer.SparseWorkers
	host    *trainer.Host
	single  objective.Function // the loss of a model with one output; nil if classes is set
	classes *softmax.Model
	designs sync.Map  // maps each param.Worker to its *workerDesigns, unless the host has coded blocks
	passes  sync.Pool // of *pass, for their memory

	// These belong to the current round.
	round     param.Round
	task      task
	pulled    []float32   // the trial point, at the columns of the trainer's rows and in the tail
	relay     []float64   // the totals of the ranges' sums, which worker 0 pushes back to them
	cells     [][]float64 // the cell coefficients at the trial point, by output and term; nil for unused terms
	cellsOnce *sync.Once  // the first pass that begins computes cells
}

func newWorkers(m Method, h *trainer.Host) *workers {
	w := &workers{Method: m, SparseWorkers: trainer.NewSparseWorkers(h, true), host: h}
	w.UseBlocks()
	w.Include(m.slopeColumns())
	w.ExtraOf = m.linksOf
	w.cells = make([][]float64, m.outputs*len(m.shapes))
	w.passes.New = func() any { return &pass{workers: w} }
	switch model := h.Model().(type) {
	case *additive.Model:
		w.classes = model.Classes
	case *softmax.Model: // the basis has no terms
		w.classes = model
	}
	if w.classes == nil {
		loss := w.Plan.Job.Model.Objective(w.Plan.Train.LabelValues())
		w.single = loss.Smoothed(objective.Smoothing{Width: m.Smoothing})
	}
	return w
}

// Prepare puts a worker's rows into the host's store, and finds their columns.
func (w *workers) Prepare(a trainer.Assignment) error {
	if w.host.HasBlocks() {
		return w.SparseWorkers.Prepare(a)
	}
	return w.prepareDesigns(a)
}

func (w *workers) Keys(round param.Round) *trainer.ColumnPartition {
	w.round = round
	return w.Partition(round%rounds == roundPass)
}

// measures reports whether the round also sums the Hessians.
func (w *workers) measures() bool { return w.task.measures }

// Read adds up the ranges' attachments (see optimizer.Attachment), and takes the trial point.
func (w *workers) Read(front *trainer.Worker) (ended bool, err error) {
	tree := linalg.NewTreeSum(w.relayed(w.round))
	for id := range param.RangeID(len(w.Plan.Ranges)) {
		var asked task
		sums, err := asked.fields().Cut(front.Attachment(id))
		if err == nil {
			err = tree.Merge(linalg.FromWords(nil, sums))
		}
		if err == nil && id > 0 && asked != w.task {
			err = errors.New("its solver state differs from that of range 0")
		}
		if err != nil {
			return false, param.Errorf(param.Invalid, "range %d: %w", id, err)
		}
		w.task = asked
	}
	w.pulled, w.relay, w.cellsOnce = front.State(), tree.Total(), new(sync.Once)
	return w.task.done && w.round%rounds == roundPass, nil
}

func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	if w.round%rounds != roundPass {
		return w.Relay(w.relay), nil
	}
	p, own := w.passes.Get().(*pass), w.Begin(a, w.pulled)
	defer w.passes.Put(p)
	p.begin(own.State, own.Places(w.slopeColumns()), w.Sums(w.task.sumsPerKey()*len(own.State)))
	var err error
	if w.host.HasBlocks() {
		err = own.EachCodedBlock(p.addCoded)
	} else {
		err = p.addDesigns(a)
	}
	if err != nil {
		return nil, err
	}
	var links []float64
	if w.measures() {
		_, n := w.linksOf(param.Span{Hi: w.Plan.Keys})
		links = w.Sums(n)
	}
	p.end(links)
	c, finite := own.Finish(p.trained, p.loss, p.sums, links)
	if !finite {
		p.loss = trainer.OverflowLoss
		clear(links)
	}
	if a.Worker() == 0 {
		copy(p.trial[:], w.relay)
	}
	c.Append(p.fields().Append(nil))
	return c, nil
}
