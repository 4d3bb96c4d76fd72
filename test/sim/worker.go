package sim

import (
	"math"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/trainer"
)

// workerDriver drives a worker's state machine on a simulated trainer.
type workerDriver struct {
	node    *trainerNode
	worker  *trainer.Worker
	step    *streamStep // nil unless the job trains on a stream
	keys    []uint32
	last    bool // the current pull is the final one, after the last round
	release bool
	leaveAt param.Round // the first round at which a release applies
	leaving bool        // it waits only for the acknowledgements of its pushes
	until   param.Round
	ticks   uint64
}

// awaits reports whether the worker still runs on its node.
func (h *workerDriver) awaits(*exchange.Request) bool {
	return h.node.alive && h.node.workers[h.worker.ID] == h
}

// begin starts a round, or ends the assignment.
func (h *workerDriver) begin() {
	p := h.node.world.planned
	ranges := trainer.NewPartitioner(p.Ranges)
	switch {
	case h.release && h.worker.Round() >= h.leaveAt:
		if h.leaving = true; h.worker.Settled() {
			h.end(&parleyv1.WorkerEnd{Released: true})
		}
	case h.worker.Round() >= h.until:
		h.last, h.keys = true, nil
		h.node.send(h, h.worker.Pull(ranges.None()))
	default:
		h.keys = keysOf(h.worker.ID, h.worker.Round(), uint32(p.Keys))
		h.node.send(h, h.worker.Pull(ranges.Partition(h.keys)))
	}
}

func (h *workerDriver) end(e *parleyv1.WorkerEnd) {
	delete(h.node.workers, h.worker.ID)
	e.Worker, e.Term, e.Round = h.worker.ID, h.worker.Term, h.worker.Round()
	h.node.tell(e)
}

// compute makes the round's contribution out of the state that was pulled.
func (h *workerDriver) compute() {
	if h.last {
		h.end(&parleyv1.WorkerEnd{})
		return
	}
	state := h.worker.State()
	all := digest(state)
	for i := range state {
		n := i % len(h.keys)
		state[i] = learn(h.worker.ID, h.worker.Round(), h.keys[n], i/len(h.keys), state[i], all)
		if h.node.world.disowned(h.worker.ID, h.worker.Term) {
			// A worker that is fenced on every range must have no effect. Corrupt its contribution, so that the result
			// would differ if it were applied.
			state[i] += 1
		}
	}
	h.ticks++
	rows, loss := h.batch()
	h.node.send(h, h.worker.Push(state, rows, loss))
	h.begin()
}

// disowned reports whether every range requires a newer term of a worker.
func (w *World) disowned(worker param.Worker, term param.Term) bool {
	for id := range w.planned.Ranges {
		if w.terms[param.RangeID(id)][worker] <= term {
			return false
		}
	}
	return true
}

// batch returns the rows that the plan gives the worker in its round, and their loss.
func (h *workerDriver) batch() (rows int64, loss float64) {
	if h.step != nil {
		return h.step.batchOf(h.worker.ID, h.worker.Round())
	}
	p := h.node.world.planned
	epoch, step := p.Position(h.worker.Round())
	total := int64(0)
	for _, window := range p.Stream(epoch, h.worker.ID) {
		total += window.Rows
	}
	size := int64(p.Job.Run.Batch)
	return max(0, min(size, total-step*size)), 0.5
}

// send sends requests to their ranges, each until it is answered.
func (t *trainerNode) send(sender responseReceiver, requests []*exchange.Request) {
	for _, r := range requests {
		d := &inFlightRequest{node: t, to: sender, request: r}
		d.attempt()
	}
}

// inFlightRequest is a request that the network may delay, drop or duplicate.
type inFlightRequest struct {
	node     *trainerNode
	to       responseReceiver
	request  *exchange.Request
	answered bool
}

// responseReceiver is the sender of a request, to which the response goes.
type responseReceiver interface {
	// awaits reports whether it still wants the answer.
	awaits(r *exchange.Request) bool
	receive(r *exchange.Request, a ps.PullResponse)
}

// retryAfter is when a request that was not answered is sent again.
const retryAfter = 400 * time.Millisecond

func (d *inFlightRequest) attempt() {
	if d.answered || !d.to.awaits(d.request) {
		return
	}
	w := d.node.world
	if s := w.servers[param.NodeID(d.node.routes[d.request.Range])]; s != nil {
		w.transmit(d.node.name, s.name, func() {
			if s.alive {
				s.handle(d.request, func(a ps.PullResponse) { d.reply(s, a) })
			}
		})
	}
	w.After(retryAfter, d.attempt)
}

func (d *inFlightRequest) reply(from *serverNode, a ps.PullResponse) {
	d.node.world.transmit(from.name, d.node.name, func() {
		if !d.answered && d.to.awaits(d.request) {
			d.answered = true
			if param.KindOf(a.Err) == param.Stale {
				d.node.world.Faults.Refused++
			}
			d.to.receive(d.request, a)
		}
	})
}

// receive hands an answer to the step machine.
func (h *workerDriver) receive(r *exchange.Request, a ps.PullResponse) {
	switch {
	case a.Err != nil:
		h.end(&parleyv1.WorkerEnd{Fault: parleyv1.FaultOf(a.Err)})
	case r.Push:
		h.worker.Pushed(r.Range, r.Round)
		if h.leaving {
			h.begin()
		}
	default:
		before := h.worker.Complete()
		h.worker.Pulled(r.Range, r.Round, a.Values)
		if !before && h.worker.Complete() {
			h.compute()
		}
	}
}

// keysOf returns the keys that a worker's batch has in a round: about a third.
func keysOf(w param.Worker, r param.Round, keys uint32) (out []uint32) {
	for k := range keys {
		if hash(uint64(w), uint64(r), uint64(k))%3 == 0 {
			out = append(out, k)
		}
	}
	return out
}

// digest hashes all pulled values. Mixing it into each contribution mimics a real gradient, which depends on all
// parameters of the batch, whichever range they are in.
func digest(state []float32) uint64 {
	return hash(buffer.Map(state, func(v float32) uint64 { return uint64(math.Float32bits(v)) })...)
}

// learn returns a worker's simulated change to one slot of a key's state. It depends on every bit of the pulled state,
// through the digest all. For slots above 0, which are the optimizer's accumulators, it is never negative.
func learn(w param.Worker, r param.Round, key uint32, slot int, value float32, all uint64) float32 {
	noise := float32(hash(uint64(w), uint64(r), uint64(key), uint64(slot), all)%1000)/1000 - 0.5
	if slot > 0 {
		return float32(noise * noise)
	}
	return noise - float32(0.1*value)
}

// hash is FNV-1a of the words.
func hash(words ...uint64) uint64 {
	h := uint64(14695981039346656037)
	for _, w := range words {
		for range 8 {
			h = (h ^ w&0xff) * 1099511628211
			w >>= 8
		}
	}
	return h ^ h>>29&math.MaxUint32
}
