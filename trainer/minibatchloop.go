package trainer

import (
	"context"
	"math"

	"parley/internal/linalg"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// This file runs a worker's rounds under a mini-batch method. It uses these terms:
//   - A block (batch.Block) is the memory of one batch, with its rows and the list of their columns. The host, which
//     runs the job on this trainer, lends a limited number of them to its workers.
//   - A column is a feature of the model, and has one or more keys, or parameters. Config.Pulled is the number of
//     floats that are pulled for each key. The state has them as so many vectors, called slots. Slot 0 has the weights,
//     and the others have what the optimizer needs.
//   - An attachment is what follows these values in a response. If Pulled is 0, it is the whole response.
//   - The assignment's ticks and its flag waiting show the coordinator that the worker is not stalled. clock.lap books
//     the time since the last lap to an activity.

// minibatchLoop runs the rounds of one worker under a mini-batch method, on the goroutine that Host.Assign starts for
// it. In each round it takes a batch, pulls the batch's parameters, has the model compute a contribution, and pushes
// that. It does not wait for the acknowledgements, but handles them during the next round.
type minibatchLoop struct {
	// host has the configuration and the memory that workers share.
	host *Host
	// assignment receives the worker's progress, and says when it is to leave.
	assignment *activeWorker
	// until is the round before which the assignment ends.
	until param.Round
	// batches builds the worker's batches, one round ahead.
	batches *batchPrefetcher
	// worker is the state machine, which makes the requests and takes their replies.
	worker *Worker
	// replies receives the replies of the servers.
	replies chan exchange.Reply
}

// runRounds runs the rounds until the assignment ends, the model has converged, or the worker is released. A released
// worker first waits until all its pushes are acknowledged.
func (s *minibatchLoop) runRounds(ctx context.Context) (released bool, err error) {
	for s.worker.Round() < s.until {
		// The coordinator releases a worker to move it, to pause it, or to end its training early. Settled says that
		// all its pushes are acknowledged.
		if s.assignment.leaves(s.worker.Round()) {
			return true, s.await(ctx, s.worker.Settled)
		}
		if err := s.awaitBlock(ctx); err != nil {
			return false, err
		}
		block, err := s.batches.next(ctx, s.worker.Round())
		if err != nil {
			return false, err
		}
		s.assignment.clock.lap(reading)
		s.assignment.ticks.Add(1)
		if stopped, err := s.runRound(ctx, block); stopped || err != nil {
			return false, err
		}
		s.batches.release()
		s.assignment.round.Store(uint64(s.worker.Round()))
	}
	// An empty pull of the final version waits until every range has applied all contributions.
	return false, s.pull(ctx, s.host.ranges.None())
}

// awaitBlock handles replies until the round's batch has a block. The worker waits for others meanwhile, so
// it must not be taken for stalled.
func (s *minibatchLoop) awaitBlock(ctx context.Context) error {
	granted := s.batches.request(ctx, s.worker.Round())
	s.assignment.waiting.Store(true)
	defer s.assignment.waiting.Store(false)
	for {
		select {
		case <-granted:
			s.assignment.clock.lap(waiting)
			return nil
		case r := <-s.replies: // an acknowledged push needs no memory any more
			if err := s.handleReply(r); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// runRound pulls the parameters of a block, learns from it and pushes the contribution. It pushes nothing and returns
// stopped if the parameters say that training has ended.
func (s *minibatchLoop) runRound(ctx context.Context, block *batch.Block) (stopped bool, err error) {
	// User is set for a user's own model, whose gradient child processes compute.
	if model := s.host.config.User; model != nil {
		return false, s.userRound(ctx, model, block)
	}
	columns := s.partitionOf(block)
	if s.host.config.Pulled == 0 {
		return s.packedRound(ctx, block, columns)
	}
	keys := columns.keyCount()
	// admitBatch fails if the batch does not fit in memory, and adapts the number of blocks that the host lends.
	if err := s.host.admitBatch(s.host.memory.batchBytes(int64(keys), block.Rows()), keys); err != nil {
		return false, err
	}
	state := s.host.buffers.Get(keys * s.host.config.Pulled)
	defer s.host.buffers.Put(state)
	s.worker.state = state // until the push, which copies it
	defer func() { s.worker.state = nil }()
	if err := s.pull(ctx, columns); err != nil {
		return false, err
	}
	if m, ok := s.host.config.Model.(SelfStopper); ok && m.Stopped(state) {
		return true, nil
	}
	scaling := s.host.config.Plan.Scaling
	slots := s.host.config.Pulled
	// In a stream job the servers keep a moving average beside each weight. OwnState converts the pulled slots to those
	// of the optimizer alone.
	if own := s.host.config.OwnState; own != nil {
		state, slots = own(state)
	}
	// The servers hold the output biases relative to the null model, which predicts a constant. The model needs the
	// whole ones in slot 0.
	scaling.AddOffsets(state[:len(state)/slots])
	// Only a stream job has bounds, which limit the predicted mean under the log link.
	block.Bounds = s.host.boundsOf(block)
	var change []float32
	var loss float64
	// Slow only lets experiments simulate a slow trainer. compute marks the host as computing, so that a long
	// computation is not taken for a stall.
	s.host.config.Slow(func() {
		s.host.compute(func() { change, loss = s.host.config.Model.(Learner).Learn(block, state) })
	})
	s.assignment.ticks.Add(1)
	// With optimizer.clip_norm, workers clip their gradients, unless a single range has the whole sum and clips that.
	if p := s.host.config.Plan; !p.Layers.ClipsSums(p.Job) {
		Clip(change, block.Rows(), p.Job.Optimizer.ClipNorm)
	}
	if l, ok := s.host.config.Model.(NonFiniteLocator); ok {
		if where := l.Locate(change); where != "" {
			return false, s.host.diverged(s.worker.ID, s.worker.Round(), " of "+where)
		}
	}
	// The rows were standardized, so RawLoss converts their loss to the units of the label.
	s.push(ctx, s.worker.Push(change, int64(block.Rows()), scaling.RawLoss(loss)))
	return false, nil
}

// packedRound is like runRound, but for a PackedLearner, which decodes the raw pull responses itself.
func (s *minibatchLoop) packedRound(ctx context.Context, block *batch.Block,
	columns *ColumnPartition) (stopped bool, err error) {
	if err := s.pull(ctx, columns); err != nil {
		return false, err
	}
	model := s.host.config.Model.(PackedLearner)
	words := 0
	for _, response := range s.worker.attachments {
		words += len(response)
	}
	if err := s.host.admitBatch(model.PackedBytes(words), words); err != nil {
		return false, err
	}
	var memory []float32
	allocate := func(n int) []float32 {
		memory = s.worker.buffers.Get(n)
		return memory
	}
	var parts [][]float32
	var loss float64
	s.host.config.Slow(func() {
		s.host.compute(func() {
			parts, loss, err = model.LearnPacked(block, columns.offsets, s.worker.attachments, allocate)
		})
	})
	s.assignment.ticks.Add(1)
	// The model returns no parts if the responses say that training has stopped.
	if parts != nil {
		s.push(ctx, s.worker.pushParts(parts, memory, int64(block.Rows()), loss))
	}
	return parts == nil, err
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

// diverged returns the error for a contribution with NaN or Inf, which names the rows of the batch. where is empty, or
// names a part of the model in the form " of ...". Far adds a hint if the data has a value so large that it may be the
// cause.
func (h *Host) diverged(w param.Worker, round param.Round, where string) error {
	rows := "the newest segment of the stream"
	if !h.config.Plan.Job.IsStream() {
		rows = newBatchSource(h.config.Plan, nil, w).provenance(round)
	}
	return param.Errorf(param.Diverged, "NaN or Inf in the contribution to round %d%s (%s): "+
		"the model has diverged: lower optimizer.rate or scale the features%s",
		round, where, rows, h.config.Plan.Train.Far())
}

// partitionOf returns the columns that a block needs, split by range. In a neural network, the bias column stands for
// all parameters after the first layer's weights.
func (s *minibatchLoop) partitionOf(block *batch.Block) *ColumnPartition {
	// A SelfStopper sees from the pulled parameters when training has converged. It pulls even without rows, so that
	// all workers stop in the same round.
	if _, stops := s.host.config.Model.(SelfStopper); block.Rows() == 0 && !stops {
		return s.host.ranges.None()
	}
	return s.host.ranges.Partition(block.Columns)
}

// pull waits until the state of the keys has come from all ranges.
func (s *minibatchLoop) pull(ctx context.Context, keys *ColumnPartition) error {
	s.host.send(ctx, s.worker.Pull(keys), s.replies)
	s.assignment.waiting.Store(true)
	defer s.assignment.waiting.Store(false)
	return s.await(ctx, s.worker.Complete)
}

// push sends a contribution, and ends the timing of its computation.
func (s *minibatchLoop) push(ctx context.Context, requests []*exchange.Request) {
	s.assignment.clock.lap(computing)
	s.assignment.clock.rounds.Add(1)
	s.host.send(ctx, requests, s.replies)
	s.assignment.clock.lap(pushing)
}

// await handles replies until the condition holds or the assignment ends.
func (s *minibatchLoop) await(ctx context.Context, until func() bool) error {
	for !until() {
		select {
		case r := <-s.replies:
			s.assignment.clock.lap(s.worker.waitPhase())
			if err := s.handleReply(r); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// checkPullLength returns an error if the response to a pull has the wrong number of values, for which the
// worker would wait forever. Under a full-batch method an attachment may follow the values.
func (h *Host) checkPullLength(r *exchange.Reply) error {
	more := len(r.Values) - len(r.Request.Offsets)*h.ranges.ranges[r.Request.Range].Width*h.config.Pulled
	if more == 0 || more > 0 && (h.config.Pulled == 0 || h.config.Plan.Job.Method().FullBatch()) {
		return nil
	}
	return param.Errorf(param.Invalid, "range %d: a pull of %d columns with %d floats per parameter returned %d values",
		r.Request.Range, len(r.Request.Offsets), h.config.Pulled, len(r.Values))
}

// handleReply passes a reply to the worker. It returns the error of a request that has failed, which ends the
// assignment.
func (s *minibatchLoop) handleReply(r exchange.Reply) error {
	switch {
	case r.Err != nil && param.KindOf(r.Err) == param.Diverged:
		return s.host.diverged(s.worker.ID, r.Request.Round, "")
	case r.Err != nil:
		return r.Err
	case r.Request.Push:
		s.worker.Pushed(r.Request.Range, r.Request.Round)
	default:
		if err := s.host.checkPullLength(&r); err != nil {
			return err
		}
		s.worker.Pulled(r.Request.Range, r.Request.Round, r.Values)
		// Pulled has copied the values, so Done may free their memory.
		if r.Done != nil {
			r.Done()
		}
	}
	return nil
}
