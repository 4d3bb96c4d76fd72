package trainer

import (
	"cmp"
	"context"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/param"
)

// ChunkPuller is a FullBatch that pulls the columns of its own rows after Read, in chunks. Only a few chunks are
// in transit at a time, so neither the trainer nor a server holds a second copy of them. Its ranges are a
// ps.PackedState, or have a ps.ChunkedSolver.
type ChunkPuller interface {
	// Select finds the columns that the round's teams need, and returns the memory for pulling and pushing them.
	Select(teams [][]Assignment) (bytes int64, err error)
	// Chunks returns the pulls of those columns. It may wait for servers. first is the first worker of the round.
	Chunks(first Assignment) ([]Chunk, error)
}

// Chunk is one pull of a ChunkPuller.
type Chunk struct {
	Range   param.RangeID
	Offsets []uint32  // must never change, since requests share them
	Dst     []float32 // receives the response
	// Then, unless it is nil, computes with this chunk and those before it. Later pulls wait for it, and so may reuse Dst.
	Then func()
}

const chunksInTransit = 8

// pullChunks runs the pulls of a ChunkPuller. It returns false if the round has to begin again.
func (t *fullBatchDriver) pullChunks(ctx context.Context, method ChunkPuller, present []*GroupMember) bool {
	runs := buffer.Map(present, func(m *GroupMember) *activeWorker { return t.runs[m.ID] })
	chunks, err := t.selectChunks(method, runs)
	enter := func(ended timePhase, waiting bool) {
		for _, r := range runs {
			r.ticks.Add(1)
			r.clock.lap(ended)
			r.waiting.Store(waiting)
		}
	}
	complete := err == nil
	for ended := reading; complete && len(chunks) > 0; ended = computing {
		n := cmp.Or(1+slices.IndexFunc(chunks, func(c Chunk) bool { return c.Then != nil }), len(chunks))
		enter(ended, true)
		complete, err = t.receiveChunks(ctx, chunks[:n])
		enter(pulling, false)
		if then := chunks[n-1].Then; complete && then != nil {
			t.host.compute(then)
		}
		chunks = chunks[n:]
	}
	if err != nil && !slices.ContainsFunc(runs, func(r *activeWorker) bool { return r.ctx.Err() != nil }) {
		t.end(present[0], Outcome{Err: err})
	}
	return complete
}

// selectChunks returns the chunks of the round, if there is memory for them.
func (t *fullBatchDriver) selectChunks(method ChunkPuller, runs []*activeWorker) ([]Chunk, error) {
	p := t.host.config.Plan
	bytes, err := method.Select(buffer.Map(t.group.Teams(p.Job.Method().Exact), t.assignments))
	if err != nil {
		return nil, err
	}
	advice := "add nodes, so that each trainer has fewer rows"
	if len(runs) == 1 {
		advice = "raise run.workers and " + advice
	}
	if _, err := t.host.memory.requireRound(bytes, int64(p.Keys), "those of the %d parameters that its rows use", advice); err != nil {
		return nil, err
	}
	return method.Chunks(runs[0])
}

func (t *fullBatchDriver) assignments(team []*GroupMember) []Assignment {
	return buffer.Map(team, func(m *GroupMember) Assignment { return t.runs[m.ID] })
}

// receiveChunks pulls the chunks. It stops early if the group has to be updated.
func (t *fullBatchDriver) receiveChunks(ctx context.Context, chunks []Chunk) (complete bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies, open := make(chan exchange.Reply, chunksInTransit), map[*exchange.Request][]float32{}
	for len(chunks)+len(open) > 0 {
		var requests []*exchange.Request
		for ; len(chunks) > 0 && len(open) < chunksInTransit; chunks = chunks[1:] {
			r := t.group.Front().request(int(chunks[0].Range), exchange.Request{Offsets: chunks[0].Offsets})
			requests, open[r] = append(requests, r), chunks[0].Dst
		}
		t.host.send(ctx, requests, replies)
		select {
		case r := <-replies:
			if dst, ok := open[r.Request]; ok {
				delete(open, r.Request)
				if err := copyReply(dst, r); err != nil {
					return false, err
				}
			}
		case r := <-t.replies:
			if _, changed := t.handle(r); changed {
				return false, nil
			}
		case <-t.wakeup:
			return false, nil
		}
	}
	return true, nil
}

func copyReply(dst []float32, r exchange.Reply) error {
	if r.Done != nil {
		defer r.Done()
	}
	if r.Err == nil && len(r.Values) != len(dst) {
		return param.Errorf(param.Invalid, "range %d: a pull returned %d values, not %d", r.Request.Range, len(r.Values), len(dst))
	}
	copy(dst, r.Values)
	return r.Err
}
