package psserver

import (
	"cmp"
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// This file serves pulls and pushes. Each trainer has one stream to the server, whose frames carry one or more
// requests. Exchange reads them, admit finds the range of each, and handle passes it to that range under its lock.
// Replies go through the stream's replyQueue, so no goroutine waits for the network while it holds a range's lock.
//
// A request lists the columns of parameters that it is about, its key list. Both ends of a stream cache these lists,
// so a request may only refer to an earlier one. A large push may be sent ahead in pieces, which the stream's
// wire.Receiver keeps until the rest arrives. A decoded request is in pooled memory, and its Hold must be released
// once.
//
// h.mu.core is the state machine, a ps.Range. It may answer a pull later, so each pull gets a ticket, under which
// h.mu.waiting keeps the stream to reply on. If the range has a replica, its gate holds a response back until the
// replica has acknowledged the state that it reveals. passLocked and passPushLocked return false if the gate has taken
// the response, and it is then sent later. A digest is a checksum by which a primary checks its replica.

// Register adds the services of parameter servers.
func Register(r grpc.ServiceRegistrar, s *Server) {
	parleyv1.RegisterParametersServer(r, s)
	rpc.RegisterExchange(r, s)
}

// Exchange serves one trainer's stream of requests (rpc.Exchanger). Replies come
// in the order in which they become available: a pull is held until its version
// exists. A request that cannot be served is rejected and the stream goes on; a
// frame that is damaged ends it. A client that closes its side still gets all
// replies that do not wait for other clients.
func (s *Server) Exchange(stream grpc.ServerStream) (err error) {
	out := newReplyQueue()
	defer out.queue.Close()
	// The dispatcher runs the requests for different ranges on goroutines of their own, those of dispatcher.group, and
	// keeps the order of those for one range.
	dispatcher := newRangeDispatcher(s, out)
	defer func() { err = cmp.Or(s.recovered(dispatcher.job(), recover()), err) }()
	ctx, cancel := context.WithCancelCause(stream.Context())
	sender := panics.WaitGroup{OnPanic: dispatcher.group.OnPanic}
	defer sender.Wait()
	defer cancel(nil)
	sender.Go(func() { cancel(out.drain(ctx, stream)) })

	defer dispatcher.group.Wait()
	receiver := wire.NewReceiver()
	defer receiver.Close()
	var frame wire.Frame
	defer frame.Release()
	for {
		// No more is read while over so many bytes of replies are unsent, so a slow client cannot fill the memory.
		out.wait(ctx, maxReplyQueueBytes)
		err := stream.RecvMsg(&frame)
		if errors.Is(err, io.EOF) {
			dispatcher.group.Wait()
			out.wait(ctx, 0)
			return nil
		}
		if err != nil {
			return err
		}
		if err := s.handleAll(ctx, receiver, &frame, dispatcher); err != nil {
			return err
		}
		frame.Release()
	}
}

// recovered handles the result of recover. After a panic it fails the job and returns a NotOwner error, which makes
// clients retry until the job is stopped. Otherwise it returns nil.
func (s *Server) recovered(job param.JobID, value any) error {
	if value == nil {
		return nil
	}
	s.OnPanic(job, panics.From(value))
	return param.Errorf(param.NotOwner, "job %s has failed on this node", job)
}

// From largeFrameBytes on, the requests of a frame are worth a goroutine for each range. Smaller ones take less time
// than waking a goroutine saves.
const largeFrameBytes = 1 << 16

// handleAll steps the ranges with the requests of a frame.
func (s *Server) handleAll(ctx context.Context, receiver *wire.Receiver, frame *wire.Frame,
	dispatcher *rangeDispatcher) error {
	n, err := receiver.Open(frame)
	if err != nil {
		return err
	}
	// A small request to a full-batch range can start a long computation, so several in one frame are not small.
	small := frame.Size() < largeFrameBytes && (n == 1 || !s.hasFullBatch.Load())
	for range n {
		// next is the memory for the request at hand. enqueue takes it over.
		x := dispatcher.next
		if err := receiver.Request(frame, &x.request); err != nil {
			return err
		}
		x.hosted = s.admit(receiver, &x.request, dispatcher.out)
		if x.hosted == nil {
			continue
		}
		// This goroutine serves the request itself if no range has queued work, and the request is small or is for the
		// same range as the last one.
		if dispatcher.runInline(small) {
			s.handle(x, dispatcher.out)
			*x = rangeRequest{} // drop its references
			continue
		}
		if err := dispatcher.enqueue(ctx); err != nil {
			return err
		}
	}
	return nil
}

// rangeRequest is a decoded request together with its range.
type rangeRequest struct {
	hosted  *hostedRange // the range or replica that it addresses
	request wire.Request // its memory belongs to the frame, until its Hold is released
}

// admit returns the range that a request addresses, and resolves the request's key list and earlier pieces. If that
// fails, it replies to the request and returns nil. It also returns nil for a piece, which is only kept.
func (s *Server) admit(receiver *wire.Receiver, r *wire.Request, out *replyQueue) *hostedRange {
	refuse := responseTarget{out: out, id: r.ID, hold: r.Hold()}.reject
	// r.Job includes the job's token, which only the nodes that work on the job know.
	h, err := s.authorizedRange(r.Job, r.Range)
	unknown := false
	if err == nil {
		unknown, err = receiver.Keys(r, h.columns)
	}
	switch {
	case err != nil:
		// Forget drops the pieces that were sent ahead for this range, or later ones would continue the wrong values.
		receiver.Forget(r)
		refuse(err)
	case unknown || !receiver.Join(r): // the key list or earlier pieces are missing, so the client must send it whole
		r.Hold().Release()
		out.put(wire.Reply{ID: r.ID, Unknown: true})
	case r.Ahead: // Join has kept the values of this piece
		r.Hold().Release()
	default:
		return h
	}
	return nil
}

// handle serves one request. For a push it first checks that the server has the memory, and afterwards tells the memory
// guard how much the range or its buffers may have grown.
func (s *Server) handle(x *rangeRequest, out *replyQueue) {
	if !x.request.Push {
		s.serveRequest(x, out)
		return
	}
	// Without the memory, admitPush evicts the job from this server, and serveRequest then rejects the push.
	s.admitPush(x)
	// This is a generous estimate of 16 bytes for each value, which only decides how soon the guard measures the
	// memory again.
	buffers := growthPerValue * int64(len(x.request.Values))
	if grown := s.serveRequest(x, out); s.memory != nil {
		s.memory.Grew(max(buffers, grown))
	}
}

// serveRequest passes one request to its range, and returns the number of bytes by which the range has grown. A push
// may also release the held pulls of other streams. Each response goes to the reply queue of its own request's stream.
func (s *Server) serveRequest(x *rangeRequest, out *replyQueue) (grown int64) {
	h := x.hosted
	r := &x.request
	h.mu.Lock()
	defer h.mu.Unlock()
	defer func() {
		err := s.recovered(h.job, recover())
		if err != nil { // before the lock is released: the range may be half updated
			h.retireLocked(err)
		}
	}()
	w := responseTarget{out: out, id: r.ID, encoding: r.Encoding, hold: r.Hold()}
	switch {
	// unavailable is the error for all requests while the range is moving, or after it was dropped.
	case h.mu.unavailable != nil:
		w.reject(h.mu.unavailable)
	// A range that has just moved here answers nothing until its new replica has caught up.
	case h.mu.replica != nil && h.mu.replica.gate.BlocksRequests():
		w.reject(errAwaitingReplica)
	case h.isReplica.Load():
		h.serveReplicaLocked(r, w)
		return h.accountLocked()
	case r.Push:
		h.pushLocked(r, out)
		return h.accountLocked()
	default:
		ticket := ps.PullTicket(s.lastTicket.Add(1))
		// Lend lets the range respond with shared memory instead of a copy, and Alloc takes any copy from a pool.
		h.mu.waiting[ticket] = w
		h.respondLocked(h.mu.core.Pull(ps.Pull{
			Worker:  r.Worker,
			Term:    r.Term,
			Round:   r.Round,
			Offsets: r.Offsets,
			Checked: r.Checked(),
			Alloc:   wire.Floats,
			Lend:    true,
		}, ticket))
	}
	return 0
}

// serveReplicaLocked handles a request from the primary: an update, or a request for a digest.
func (h *hostedRange) serveReplicaLocked(r *wire.Request, w responseTarget) {
	if !r.Push {
		h.digestLocked(r, w)
		return
	}
	p := contributionOf(r)
	w.out.put(wire.Reply{ID: r.ID, Refused: h.mu.core.ApplyReplicated(&p)})
	h.publishProgressLocked()
}

// digestLocked responds with the digest of the requested columns, split into two 16-bit halves, which float32
// represents exactly. The request's Round is the number of updates that the primary had applied.
func (h *hostedRange) digestLocked(r *wire.Request, w responseTarget) {
	if applied := h.mu.core.Applied(); int64(r.Round) != applied {
		w.reject(param.Errorf(param.Stale, "this is a replica, which has applied %d updates", applied))
		return
	}
	digest := h.mu.core.Digest(r.Offsets)
	w.respond(ps.PullResponse{Values: append(wire.Floats(2)[:0], float32(digest>>16), float32(digest&0xffff))})
}

// contributionOf returns the push of a request. The range releases the request's memory when it is done with it.
//
// A push may be the sum of consecutive workers. Worker and Term are then those of the first, and Others has the terms
// of the rest. Checked says, here and in a pull, that the range need not verify the Offsets, which are its key list.
func contributionOf(r *wire.Request) ps.Push {
	p := ps.Push{
		Worker:  r.Worker,
		Term:    r.Term,
		Others:  r.Others,
		Round:   r.Round,
		Steps:   r.Steps,
		Offsets: r.Offsets,
		Change:  r.Values,
		Rows:    r.Rows,
		Loss:    r.Loss,
		Checked: r.Checked(),
	}
	if hold := r.Hold(); hold != nil {
		p.Done = hold.Done
	}
	return p
}

// pushLocked passes a contribution to the range, and does what follows from it: it sends a new update to the replica,
// acknowledges the push, answers the pulls that waited for a new version, and takes a snapshot that is due. If the
// range has a replica, the acknowledgement and the answers wait for it.
func (h *hostedRange) pushLocked(r *wire.Request, out *replyQueue) {
	h.pushed.Add(4 * int64(len(r.Values)))
	// The acknowledgement may be sent later, when r is in use for another request.
	id := r.ID
	round := r.Round
	answers, err := h.mu.core.Push(contributionOf(r))
	// The server's status reads the progress from a published copy, so that a heartbeat need not wait for the lock.
	h.publishProgressLocked()
	h.replicateLocked()
	if err != nil || h.mu.replica == nil || h.passPushLocked(round, id, out) {
		out.put(wire.Reply{ID: id, Refused: err})
	}
	h.respondLocked(answers)
	h.takeSnapshotLocked()
}

// respondLocked puts the range's responses to pulls into the reply queues of their streams, or leaves them with the
// replica's gate.
func (h *hostedRange) respondLocked(answers []ps.PullResponse) {
	for _, a := range answers {
		w, ok := h.mu.waiting[a.Ticket]
		if !ok {
			continue
		}
		delete(h.mu.waiting, a.Ticket)
		// The worker has sent this pull again over a newer connection, and the reply goes there.
		if a.Superseded {
			w.hold.Release()
			continue
		}
		h.pulled.Add(4 * int64(len(a.Values)))
		if a.Err != nil || h.mu.replica == nil || h.passLocked(w, a) {
			w.respond(a)
		}
	}
}

// respond queues the response to a pull, or a rejection if it is too large for a message. Its memory is released once
// it has been sent.
func (w responseTarget) respond(a ps.PullResponse) {
	if a.Err != nil {
		w.reject(a.Err)
		return
	}
	// Home gets the values back once they are sent: the pool of buffers, or the range if it has lent them.
	r := wire.Reply{ID: w.id, Encoding: w.encoding, Values: a.Values, Home: &wire.Buffers}
	if a.Done != nil {
		r.Home = wire.ReleaseFunc(a.Done)
	}
	if err := wire.CheckSize(r.Bound()); err != nil {
		r.Free()
		w.reject(err)
		return
	}
	w.hold.Release()
	w.out.put(r)
}

// reject answers with an error.
func (w responseTarget) reject(err error) {
	w.hold.Release()
	w.out.put(wire.Reply{ID: w.id, Refused: err})
}
