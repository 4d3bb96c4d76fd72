package trainer

import (
	"context"

	"parley/internal/net/exchange"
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
	*workerLoop
	// learner computes the contributions.
	learner batchLearner
	// batches builds the worker's batches, one round ahead.
	batches *batchPrefetcher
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
	host := s.host
	columns := s.learner.columns(block)
	// A PackedLearner has no state, and its memory is known only from the responses.
	if keys := columns.keyCount(); host.config.Pulled > 0 {
		// admitBatch fails if the batch does not fit in memory, and adapts the number of blocks that the host lends.
		if err := host.admitBatch(host.memory.batchBytes(int64(keys), block.Rows()), keys); err != nil {
			return false, err
		}
		state := host.buffers.Get(keys * host.config.Pulled)
		defer host.buffers.Put(state)
		s.worker.state = state // until the push, which copies it
		defer func() { s.worker.state = nil }()
	}
	if err := s.pull(ctx, columns); err != nil {
		return false, err
	}
	var pushes []*exchange.Request
	// Slow only lets experiments simulate a slow trainer. compute marks the host as computing, so that a long
	// computation is not taken for a stall.
	host.config.Slow(func() {
		host.compute(func() { pushes, err = s.learner.learn(ctx, s.worker, block) })
	})
	s.assignment.ticks.Add(1)
	if pushes == nil {
		return err == nil, err
	}
	s.lap(computing)
	s.assignment.clock.rounds.Add(1)
	host.send(ctx, pushes, s.replies)
	s.lap(pushing)
	return false, nil
}
