package trainer

import (
	"context"
	"math"

	"parley/internal/linalg"
	"parley/internal/net/exchange"
	"parley/internal/rows/batch"
)

// batchLearner is the part of a minibatchLoop's round that depends on the model: on whether it is a Learner, a
// PackedLearner or a UserModel.
type batchLearner interface {
	// columns returns those that a block pulls and pushes, split by range.
	columns(block *batch.Block) *ColumnPartition
	// learn computes the contribution of a block from what the worker has pulled, and returns the worker's pushes. It
	// returns none after an error, and if the parameters say that training has ended.
	learn(ctx context.Context, w *Worker, block *batch.Block) ([]*exchange.Request, error)
}

// newBatchLearner returns the batchLearner of the host's model.
func (h *Host) newBatchLearner() batchLearner {
	switch {
	case h.config.User != nil:
		return userLearner{h}
	case h.config.Pulled == 0:
		return packedLearner{builtInLearner{h}}
	}
	return builtInLearner{h}
}

// builtInLearner is the batchLearner of a Learner.
type builtInLearner struct{ host *Host }

// In a neural network, the bias column stands for all parameters after the first layer's weights.
func (l builtInLearner) columns(block *batch.Block) *ColumnPartition {
	// A SelfStopper sees from the pulled parameters when training has converged. It pulls even without rows, so that
	// all workers stop in the same round.
	if _, stops := l.host.config.Model.(SelfStopper); block.Rows() == 0 && !stops {
		return l.host.ranges.None()
	}
	return l.host.ranges.Partition(block.Columns)
}

func (l builtInLearner) learn(_ context.Context, w *Worker, block *batch.Block) ([]*exchange.Request, error) {
	config := &l.host.config
	state, slots := w.state, config.Pulled
	if m, ok := config.Model.(SelfStopper); ok && m.Stopped(state) {
		return nil, nil
	}
	// In a stream job the servers keep a moving average beside each weight. OwnState converts the pulled slots to those
	// of the optimizer alone.
	if config.OwnState != nil {
		state, slots = config.OwnState(state)
	}
	// The servers hold the output biases relative to the null model, which predicts a constant. The model needs the
	// whole ones in slot 0.
	p := config.Plan
	p.Scaling.AddOffsets(state[:len(state)/slots])
	// Only a stream job has bounds, which limit the predicted mean under the log link.
	block.Bounds = l.host.boundsOf(block)
	change, loss := config.Model.(Learner).Learn(block, state)
	// With optimizer.clip_norm, workers clip their gradients, unless a single range has the whole sum and clips that.
	if !p.Layers.ClipsSums(p.Job) {
		Clip(change, block.Rows(), p.Job.Optimizer.ClipNorm)
	}
	if m, ok := config.Model.(NonFiniteLocator); ok {
		if where := m.Locate(change); where != "" {
			return nil, l.host.diverged(w.ID, w.Round(), " of "+where)
		}
	}
	// The rows were standardized, so RawLoss converts their loss to the units of the label.
	return w.Push(change, int64(block.Rows()), p.Scaling.RawLoss(loss)), nil
}

// packedLearner is the batchLearner of a PackedLearner, which decodes the raw pull responses itself.
type packedLearner struct{ builtInLearner }

func (l packedLearner) learn(_ context.Context, w *Worker, block *batch.Block) ([]*exchange.Request, error) {
	model := l.host.config.Model.(PackedLearner)
	words := 0
	for _, response := range w.attachments {
		words += len(response)
	}
	if err := l.host.admitBatch(model.PackedBytes(words), words); err != nil {
		return nil, err
	}
	var memory []float32
	allocate := func(n int) []float32 {
		memory = w.buffers.Get(n)
		return memory
	}
	// The model returns no parts if the responses say that training has stopped.
	parts, loss, err := model.LearnPacked(block, w.partition.offsets, w.attachments, allocate)
	if parts == nil || err != nil {
		return nil, err
	}
	return w.pushParts(parts, memory, int64(block.Rows()), loss), nil
}

// userLearner is the batchLearner of a UserModel, whose gradients child processes compute.
type userLearner struct{ host *Host }

// A worker without rows still pulls and pushes, with no keys, since the ranges wait for every worker.
func (l userLearner) columns(block *batch.Block) *ColumnPartition {
	if block.Rows() == 0 {
		return l.host.ranges.None()
	}
	return l.host.ranges.listed(l.host.config.User.Offsets(block))
}

func (l userLearner) learn(ctx context.Context, w *Worker, block *batch.Block) ([]*exchange.Request, error) {
	if block.Rows() == 0 {
		return w.Push(nil, 0, 0), nil
	}
	host := l.host
	change := host.buffers.Get(len(w.state))
	defer host.buffers.Put(change) // the push copies it
	loss, err := host.config.User.Gradients(ctx, host.config.Servers, block, w.state, change)
	if err != nil {
		return nil, host.withProvenance(err, w.ID, w.Round())
	}
	return w.Push(change, int64(block.Rows()), loss), nil
}

// Clip limits the norm of the mean gradient to most, unless that is 0. It leaves a gradient with NaN or Inf unchanged.
func Clip(gradient []float32, rows int, most float64) {
	if most == 0 {
		return
	}
	if norm := math.Sqrt(linalg.SumSquares(gradient)) / float64(rows); norm > most && linalg.FiniteScalar(norm) {
		linalg.Scale(gradient, float32(most/norm))
	}
}
