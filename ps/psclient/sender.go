package psclient

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"parley/internal/net/exchange"
	"parley/internal/net/wire"
	"parley/internal/param"
)

// This file is the sending half of a serverLink: for each stream, one goroutine takes the ids of pending requests from
// the link's queue and passes them to frameSender.send.
//
// A large push may be sent in pieces while the rest of it is still being computed (exchange.Request.Ahead). The server
// keeps the pieces and does not reply to them, and the complete push then leaves out the values that were sent ahead.
//
// A frame is one message on the stream, and Bound is an upper bound on a request's bytes in it. The key list of a
// request is its Offsets, which both ends cache. It is left out if the server should have it, unless Whole is set.
// Refs counts the references to the memory of a push's values, which the worker reuses after the last one is released.

const (
	// frameBytes is the size up to which several requests are packed into one frame. Packing saves the cost of a
	// message for each small request, and the limit keeps the first from waiting long for the rest.
	frameBytes = 1 << 20
	// windowBytes bounds the bytes of unacknowledged pushes, so that a slow server does not cause unbounded buffering
	// on either side. A single larger push is still sent, once no other is unacknowledged.
	windowBytes = 64 << 20
)

// frameSender is the sending half of a stream. It packs requests into frames.
type frameSender struct {
	link   *serverLink                 // has the pending requests
	stream grpc.ClientStream           // the current stream; a new one gets a new frameSender
	frame  wire.Frame                  // the requests that the next flush sends
	bytes  int                         // an upper bound on the size of frame
	ahead  map[param.RangeID]sentAhead // by range, the push of which pieces were sent
}

// sentAhead says how many values of an unfinished push the stream has sent.
type sentAhead struct {
	push   *exchange.Refs // identifies the push, since all its pieces have the same Refs
	values int            // the number of its leading values that the server has
}

func newFrameSender(l *serverLink, s grpc.ClientStream) *frameSender {
	return &frameSender{
		link:   l,
		stream: s,
		frame:  wire.Frame{Sender: wire.NewSender()},
		ahead:  map[param.RangeID]sentAhead{},
	}
}

// send sends the requests of the given ids, several in one frame as long as they
// are small.
func (o *frameSender) send(ctx context.Context, ids []uint64) error {
	for _, id := range ids {
		p, whole, done := o.link.lookup(id)
		if p == nil {
			continue
		}
		r := o.encode(id, p.request)
		r.Whole = whole
		r.Done = done
		if err := wire.CheckSize(r.Bound()); err != nil {
			o.link.fail(id, err)
			continue
		}
		o.skipSent(&r, p.request.Refs)
		// Only pushes count against windowBytes. await fails only when ctx ends, which is no error of the stream.
		if r.Push && !o.link.reserve(id, p, r.Bound()) {
			// The window is full. Send the frame before waiting, since its pushes count too.
			if err := o.flush(); err != nil {
				return err
			}
			if !o.link.await(ctx, id, p, r.Bound()) {
				return nil
			}
		}
		if o.bytes > 0 && o.bytes+r.Bound() > frameBytes {
			if err := o.flush(); err != nil {
				return err
			}
		}
		o.frame.Requests = append(o.frame.Requests, r)
		o.bytes += r.Bound()
	}
	return o.flush()
}

// skipSent removes the values of a push that the stream has sent ahead. It does so only once, so a push that has to be
// repeated is sent as a whole.
func (o *frameSender) skipSent(r *wire.Request, push *exchange.Refs) {
	if sent, ok := o.ahead[r.Range]; ok && sent.push == push {
		r.Skipped = sent.values
		r.Values = r.Values[sent.values:]
		delete(o.ahead, r.Range)
	}
	if r.Ahead {
		o.ahead[r.Range] = sentAhead{push, r.Skipped + len(r.Values)}
	}
}

// encode returns the wire form of a request. Values that must stay float32, because the job says so or their range is
// listed in Exact, are sent as wire.Masked. That is exact too, but leaves out zeros.
func (o *frameSender) encode(id uint64, r *exchange.Request) wire.Request {
	encoding := o.link.client.config.Encoding
	if encoding == wire.F32 || slices.Contains(o.link.client.config.Exact, r.Range) {
		encoding = wire.Masked
	}
	// A pull asks for the same encoding as pushes have, except that int8, which is too coarse for it, becomes bf16.
	if !r.Push {
		encoding = encoding.Pulled()
	}
	// Others is set in a push that sums several workers, and has the terms of those after the first.
	return wire.Request{
		ID:       id,
		Job:      o.link.client.job,
		Range:    r.Range,
		Worker:   r.Worker,
		Term:     r.Term,
		Others:   r.Others,
		Round:    r.Round,
		Steps:    r.Steps,
		Push:     r.Push,
		Ahead:    r.Ahead,
		Encoding: encoding,
		Offsets:  r.Offsets,
		Values:   r.Change,
		Rows:     r.Rows,
		Loss:     r.Loss,
	}
}

// flush sends the frame, if there is anything in it.
func (o *frameSender) flush() error {
	if len(o.frame.Requests) == 0 {
		return nil
	}
	err := o.stream.SendMsg(&o.frame)
	o.link.client.stats.pushed.Add(int64(o.frame.Size()))
	for i := range o.frame.Requests {
		// Sending marks a request that could not be encoded, which fails without the others.
		if r := &o.frame.Requests[i]; r.Failed != nil {
			o.link.fail(r.ID, r.Failed)
		}
	}
	clear(o.frame.Requests)
	o.frame.Requests = o.frame.Requests[:0]
	o.bytes = 0
	return err
}

// lookup returns a request that is still pending here, and whether its key list has to be sent. done releases a
// reference to its values: the response to an earlier attempt may arrive while they are being sent.
func (l *serverLink) lookup(id uint64) (p *pendingRequest, whole bool, done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p = l.mu.pending[id]
	if p == nil {
		return nil, false, nil
	}
	if p.request.Ahead { // it awaits no reply
		delete(l.mu.pending, id)
	}
	return p, p.sendKeys, p.request.Refs.Retain()
}

// reserve adds a push to the unacknowledged bytes. It returns false, and adds nothing, if these would exceed
// windowBytes.
func (l *serverLink) reserve(id uint64, p *pendingRequest, bytes int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.mu.pending[id] != p: // no longer pending on this link, so there is nothing to count
		return true
	case l.mu.unacknowledged > 0 && l.mu.unacknowledged+bytes > windowBytes:
		return false
	}
	// p.bytes is what an earlier attempt of this push has reserved, or 0.
	l.mu.unacknowledged += bytes - p.bytes
	p.bytes = bytes
	return true
}

// await waits for the servers' responses until reserve succeeds, or ctx ends.
func (l *serverLink) await(ctx context.Context, id uint64, p *pendingRequest, bytes int) bool {
	for !l.reserve(id, p, bytes) {
		select {
		// acknowledgeLocked signals room when it takes a push out of the unacknowledged bytes.
		case <-l.room:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// fail ends a request that cannot be sent.
func (l *serverLink) fail(id uint64, err error) {
	l.mu.Lock()
	p := l.mu.pending[id]
	delete(l.mu.pending, id)
	if p != nil {
		l.acknowledgeLocked(p)
	}
	l.mu.Unlock()
	if p != nil {
		p.reply(exchange.Reply{Request: p.request, Err: err})
	}
}
