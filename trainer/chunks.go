package trainer

import (
	"cmp"
	"context"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/param"
)

// This file has the part of fullBatchDriver that pulls parameters in chunks. It serves methods such as als and nmf,
// whose parameters may be too large for one response. The driver runs all full-batch workers of a trainer, and
// FullBatch is the method's code for them. A round begins with an ordinary pull, whose responses FullBatch.Read
// decodes, and which tells the method what the round is for. The driver then calls pullChunks, and after that has the
// contributions computed.
//
// The workers are called members, and those that take part in the current round are present. A team is a run of present
// workers with consecutive numbers, whose contributions are summed on the trainer and pushed as one. A column is a
// feature or an item, with all its parameters.

// ChunkPuller is a FullBatch that pulls the columns of its own rows after Read, in chunks. Only a few chunks are in
// transit at a time, so neither the trainer nor a server holds a second copy of them. The method's server half must
// answer such pulls, as a ps.PackedState or a ps.ChunkedSolver does.
type ChunkPuller interface {
	// Select finds the columns that the rows of the round's workers need, and remembers them for Chunks. It returns how
	// many bytes pulling and pushing them will take, which the driver checks before Chunks may allocate them. The
	// workers come by team, since each team pushes a sum of its own.
	Select(teams [][]Assignment) (bytes int64, err error)
	// Chunks returns the pulls of those columns. It may wait for servers. first is the present worker with the lowest
	// number. The method uses its context for requests of its own, and runs computations through it.
	Chunks(first Assignment) ([]Chunk, error)
}

// Chunk is one pull of a ChunkPuller.
type Chunk struct {
	// Range is the range that is asked.
	Range param.RangeID
	// Offsets say what is pulled, in a form that the method's two halves agree on, such as the numbers of columns
	// within the range. They must never change, since requests share them.
	Offsets []uint32
	// Dst receives the response, which must have exactly its length.
	Dst []float32
	// Then, unless it is nil, computes with this chunk and those before it. Later pulls wait for it, and so may reuse
	// Dst.
	Then func()
}

// chunksInTransit is the most chunks that are requested and not yet received. More would hide more of the network's
// latency, but each takes the memory of a response on a server or on the trainer.
const chunksInTransit = 8

// pullChunks runs the pulls of a ChunkPuller, and reports whether all have arrived. If not, the remaining members begin
// the round again. An error ends the assignment of the first present worker, which reports it to the coordinator.
func (d *fullBatchDriver) pullChunks(ctx context.Context, method ChunkPuller, present []*GroupMember) bool {
	runs := buffer.Map(present, func(m *GroupMember) *activeWorker { return d.workers[m.ID] })
	chunks, err := d.selectChunks(method, runs)
	// enter ends a phase of the time accounting for all workers, counts as their progress, and says whether they wait
	// for servers from now on.
	enter := func(ended timePhase, waiting bool) {
		for _, r := range runs {
			r.ticks.Add(1)
			r.clock.lap(ended)
			r.waiting.Store(waiting)
		}
	}
	complete := err == nil
	// The time before the first pull is accounted as reading, which is what Select does with the rows. That between two
	// pulls is computing.
	for ended := reading; complete && len(chunks) > 0; ended = computing {
		// Pull up to and including the next chunk that has a computation, or all that are left.
		n := cmp.Or(1+slices.IndexFunc(chunks, func(c Chunk) bool { return c.Then != nil }), len(chunks))
		enter(ended, true)
		complete, err = d.receiveChunks(ctx, chunks[:n])
		enter(pulling, false)
		if then := chunks[n-1].Then; complete && then != nil {
			// compute marks the trainer as busy meanwhile, so that a long computation is not taken for a stall.
			d.host.compute(then)
		}
		chunks = chunks[n:]
	}
	// An error may merely result from a canceled assignment. The round then begins again without that worker.
	if err != nil && !slices.ContainsFunc(runs, func(r *activeWorker) bool { return r.ctx.Err() != nil }) {
		d.endMember(present[0], Outcome{Err: err})
	}
	return complete
}

// selectChunks returns the chunks of the round, if there is memory for them.
func (d *fullBatchDriver) selectChunks(method ChunkPuller, runs []*activeWorker) ([]Chunk, error) {
	p := d.host.config.Plan
	// If the method's sums are Exact, their order does not matter, and any run of consecutive workers may be a team.
	// Otherwise a team must be a node of the fixed tree along which contributions are added.
	bytes, err := method.Select(buffer.Map(d.group.Teams(p.Job.Method().Exact), d.assignments))
	if err != nil {
		return nil, err
	}
	advice := "add nodes, so that each trainer has fewer rows"
	if len(runs) == 1 {
		advice = "raise run.workers and " + advice
	}
	// If the memory is short, requireRound puts the number of the model's parameters (Keys) into this part of its
	// error.
	const purpose = "those of the %d parameters that its rows use"
	_, err = d.host.memory.requireRound(bytes, int64(p.Keys), purpose, advice)
	if err != nil {
		return nil, err
	}
	return method.Chunks(runs[0])
}

// assignments returns the members of a team as a FullBatch sees them.
func (d *fullBatchDriver) assignments(team []*GroupMember) []Assignment {
	return buffer.Map(team, func(m *GroupMember) Assignment { return d.workers[m.ID] })
}

// receiveChunks pulls the chunks into their Dst. Meanwhile it handles the replies to earlier pushes. It stops early,
// with complete false, if the members of the group may have changed.
func (d *fullBatchDriver) receiveChunks(ctx context.Context, chunks []Chunk) (complete bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies := make(chan exchange.Reply, chunksInTransit)
	open := map[*exchange.Request][]float32{}
	for len(chunks)+len(open) > 0 {
		var requests []*exchange.Request
		for ; len(chunks) > 0 && len(open) < chunksInTransit; chunks = chunks[1:] {
			// Front is the Worker that pulls for all members. It gives the request its worker, term and round.
			r := d.group.Front().request(int(chunks[0].Range), exchange.Request{Offsets: chunks[0].Offsets})
			requests = append(requests, r)
			open[r] = chunks[0].Dst
		}
		d.host.send(ctx, requests, replies)
		select {
		case r := <-replies:
			if dst, ok := open[r.Request]; ok {
				delete(open, r.Request)
				if err := copyReply(dst, r); err != nil {
					return false, err
				}
			}
		case r := <-d.replies:
			// A push that has failed ends its member, which changes the group.
			if _, changed := d.handleReply(r); changed {
				return false, nil
			}
		// A wakeup says that a worker has been assigned, canceled or asked to leave.
		case <-d.wakeup:
			return false, nil
		}
	}
	return true, nil
}

// copyReply copies the values of a reply to dst, and releases its memory. It returns the error of the reply, or
// param.Invalid if the lengths differ.
func copyReply(dst []float32, r exchange.Reply) error {
	if r.Done != nil {
		defer r.Done()
	}
	if r.Err == nil && len(r.Values) != len(dst) {
		return param.Errorf(param.Invalid, "range %d: a pull returned %d values, not %d",
			r.Request.Range, len(r.Values), len(dst))
	}
	copy(dst, r.Values)
	return r.Err
}
