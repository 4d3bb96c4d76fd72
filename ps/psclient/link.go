package psclient

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/net/exchange"
	"parley/internal/net/rpc"
	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
)

// This file keeps the gRPC stream to one server open, and handles the replies on it. A frame is one message, with one
// or more requests or replies. A request lists the parameters that it is about, its key list. Both ends of a stream
// cache these lists, so that a repeated one need not be sent. A large push may be sent ahead in pieces, which the
// server keeps until the rest arrives. Received values are in pooled memory, whose Hold must be released.

// serverLink is a Client's stream to one parameter server, with the pulls and pushes that await its responses. The
// client adds requests with put. run keeps a stream open, on which a frameSender (sender.go) sends them, and delivers
// the replies. A request stays pending until its reply, so it is sent again when the stream breaks, or when the server
// does not have its range yet. Ranges ignore duplicates.
type serverLink struct {
	client  *Client            // its owner, for the configuration and the traffic counters
	address string             // that of the server
	cancel  context.CancelFunc // ends run; nil until that starts, and guarded by the client's lock
	room    chan struct{}      // wakes the sender, which waits while unacknowledged is too large; capacity 1
	mu      struct {
		sync.Mutex
		lastID  uint64                     // the id of the latest request; ids rise in the order of put
		pending map[uint64]*pendingRequest // by id
		queue   *rpc.Queue[uint64]         // the ids that the current stream has yet to send
		// unacknowledged is the size in bytes of the pushes that await a response. Pulls are not counted: a pull may be
		// held until later pushes arrive, so it must not block them.
		unacknowledged int
	}
}

// pendingRequest is a request that has no response yet.
type pendingRequest struct {
	ctx      context.Context      // once it has ended, the request is dropped instead of retried, without a reply
	request  *exchange.Request    // the pull or push
	reply    func(exchange.Reply) // gets the response
	bytes    int                  // its share of serverLink.mu.unacknowledged
	sendKeys bool                 // the server has not cached its key list, so that must be sent in full
	pauses   backoff.BackOff      // nil until the server does not have its range
}

// These bound the backoff before a request is resent to a server that did not have its range. The range may be moving
// there. The delay doubles, so a quick move holds a round up little, and a slow one causes few retries.
const (
	minRerouteDelay = 50 * time.Millisecond
	maxRerouteDelay = 500 * time.Millisecond
)

func newReroutePauses() backoff.BackOff {
	return &backoff.ExponentialBackOff{InitialInterval: minRerouteDelay, Multiplier: 2, MaxInterval: maxRerouteDelay}
}

func newServerLink(c *Client, address string) *serverLink {
	l := &serverLink{client: c, address: address, room: make(chan struct{}, 1)}
	l.mu.pending = map[uint64]*pendingRequest{}
	l.mu.queue = rpc.NewQueue[uint64]()
	return l
}

// put adds a request, and queues it for sending. It never blocks.
// The queue is bounded because workers wait for their responses.
func (l *serverLink) put(p *pendingRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.lastID++
	l.mu.pending[l.mu.lastID] = p
	l.mu.queue.Put(l.mu.lastID)
}

// removePending removes the requests to some ranges and returns them in their order. It resets their sendKeys and
// pauses, since they may go to another server.
func (l *serverLink) removePending(of func(param.RangeID) bool) (out []*pendingRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(l.mu.pending)) {
		if p := l.mu.pending[id]; of(p.request.Range) {
			delete(l.mu.pending, id)
			l.acknowledgeLocked(p)
			p.sendKeys = false
			p.pauses = nil
			out = append(out, p)
		}
	}
	return out
}

// close stops the link's stream. The link must have no pending requests.
func (l *serverLink) close() {
	if l.cancel != nil {
		l.cancel()
	}
}

// acknowledgeLocked takes a push out of the unacknowledged bytes, and wakes the sender.
func (l *serverLink) acknowledgeLocked(p *pendingRequest) {
	if p.bytes > 0 {
		l.mu.unacknowledged -= p.bytes
		p.bytes = 0
		clock.Wake(l.room)
	}
}

// These bound the backoff between attempts to open a stream. The longest delay is a third of a node's lease. The
// attempts never give up: it is the coordinator that decides, by the server's lease, whether the server has failed.
const (
	minReconnectDelay = 20 * time.Millisecond
	maxReconnectDelay = 500 * time.Millisecond
)

// run keeps the stream open until ctx ends.
func (l *serverLink) run(ctx context.Context) {
	pauses := backoff.ExponentialBackOff{InitialInterval: minReconnectDelay, Multiplier: 2, MaxInterval: maxReconnectDelay}
	for ctx.Err() == nil {
		began := time.Now()
		err := l.stream(ctx)
		if ctx.Err() != nil {
			return
		}
		switch { // errors that no retry can overcome
		case status.Code(err) == codes.Unimplemented:
			l.failAll(param.Errorf(param.Invalid, "the node at %s does not accept pulls and pushes: it is no parameter "+
				"server, or a proxy in front of it does not pass on %s", l.address, rpc.ExchangeMethod))
		// A proxy between the nodes limits the size of what is sent.
		case errors.Is(err, rpc.ErrProxyLimit):
			l.failAll(param.Errorf(param.Invalid, "push to %s: %w", l.address, rpc.ErrProxyLimit))
		}
		if time.Since(began) > maxReconnectDelay { // the stream has worked for a while
			pauses.Reset()
		}
		l.client.config.Logger.Warn("stream to parameter server failed; retrying", "job", l.client.config.Job,
			"server", l.address, "error", err)
		clock.Sleep(ctx, pauses.NextBackOff())
	}
}

// failAll answers all that is pending with an error.
func (l *serverLink) failAll(err error) {
	for _, p := range l.removePending(func(param.RangeID) bool { return true }) {
		p.reply(exchange.Reply{Request: p.request, Err: err})
	}
}

// stream opens one stream, sends all that is pending and goes on until it
// breaks.
func (l *serverLink) stream(ctx context.Context) error {
	conn, err := l.client.config.Dial(l.address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s, err := rpc.OpenExchange(ctx, conn)
	if err != nil {
		return rpc.FromError(err)
	}
	out := newFrameSender(l, s)
	queue := l.requeue()
	// On return, the second cancel runs before Wait, and stops the sender. An error of the sender cancels the stream,
	// and so ends the loop below with that cause.
	var sender panics.WaitGroup
	defer sender.Wait()
	defer cancel(nil)
	sender.Go(func() {
		defer cancel(nil) // after a panic
		cancel(queue.Drain(ctx, func(ids []uint64) error { return out.send(ctx, ids) }))
	})
	receiver := wire.NewReceiver()
	defer receiver.Close()
	var frame wire.Frame
	defer frame.Release()
	for {
		err := s.RecvMsg(&frame)
		if err == nil {
			err = l.receive(receiver, &frame)
		}
		if err != nil {
			if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
				err = cause
			}
			return rpc.FromError(err)
		}
	}
}

// requeue returns the send queue for a new stream, filled with the pending requests in their original order. It drops
// those whose context has ended.
func (l *serverLink) requeue() *rpc.Queue[uint64] {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.queue.Close()
	l.mu.queue = rpc.NewQueue[uint64]()
	for _, id := range slices.Sorted(maps.Keys(l.mu.pending)) {
		p := l.mu.pending[id]
		l.acknowledgeLocked(p)
		if p.ctx.Err() != nil {
			delete(l.mu.pending, id)
			continue
		}
		l.mu.queue.Put(id)
	}
	return l.mu.queue
}

// receive delivers the replies of a frame.
func (l *serverLink) receive(receiver *wire.Receiver, frame *wire.Frame) error {
	l.client.stats.pulled.Add(int64(frame.Size()))
	n, err := receiver.Open(frame)
	if err != nil {
		return err
	}
	var r wire.Reply
	for range n {
		if err := receiver.Reply(frame, &r); err != nil {
			return err
		}
		l.deliver(&r)
	}
	frame.Release()
	return nil
}

// deliver passes a reply to the callback of its request, which then owns the memory of its values.
func (l *serverLink) deliver(r *wire.Reply) {
	p := l.resolve(r)
	if p == nil {
		r.Hold().Release()
		return
	}
	reply := exchange.Reply{Request: p.request, Values: r.Values, Err: r.Refused}
	// hold is nil if the reply has no pooled memory. The callback calls Done when it no longer needs the values.
	switch hold := r.Hold(); {
	case hold == nil:
	case len(r.Values) == 0:
		hold.Release()
	default:
		reply.Done = hold.Done
	}
	p.reply(reply)
}

// resolve returns the request that a reply completes, or nil if it is unknown or will be retried.
func (l *serverLink) resolve(r *wire.Reply) *pendingRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.mu.pending[r.ID]
	if p == nil {
		return nil
	}
	l.acknowledgeLocked(p)
	switch {
	case r.Unknown: // the server lacks the key list or earlier pieces, so the request is sent again as a whole
		p.sendKeys = true
		l.mu.queue.Put(r.ID)
		return nil
	case param.KindOf(r.Refused) == param.NotOwner: // the server does not have the range, or not yet
		if p.pauses == nil {
			p.pauses = newReroutePauses()
		}
		id := r.ID // the next reply is read into r
		time.AfterFunc(p.pauses.NextBackOff(), func() { l.resend(id, p) })
		return nil
	}
	delete(l.mu.pending, r.ID)
	return p
}

// resend sends a request again that is still pending here.
func (l *serverLink) resend(id uint64, p *pendingRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.mu.pending[id] != p:
	case p.ctx.Err() != nil:
		delete(l.mu.pending, id)
	default:
		l.mu.queue.Put(id)
	}
}
