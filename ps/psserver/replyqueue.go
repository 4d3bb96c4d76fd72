package psserver

import (
	"context"
	"sync/atomic"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/internal/net/wire"
	"parley/internal/process/clock"
)

// This file sends the replies to a trainer's pulls and pushes. A frame is one gRPC message, with one or more replies,
// and Bound is an upper bound on a reply's bytes in it. A held pull is one that waits for its version.

// maxReplyQueueBytes is the size of a stream's queued replies above which the server stops reading its requests. Pushes
// on other streams can still add responses to held pulls, but only to those that were already read.
//
// The limit bounds the memory that a slow trainer can tie up, and still leaves dozens of full frames to keep the
// connection busy.
const maxReplyQueueBytes = 64 << 20

// frameBytes is the size up to which several replies are packed into one frame. Packing saves the cost of a message for
// each small reply, and the limit keeps the first from waiting long for the rest. A larger reply gets its own frame.
const frameBytes = 1 << 20

// replyQueue holds the replies that wait to be sent on one trainer's stream. Any goroutine may call put, which never
// blocks, so it can be called under the lock of a range. Server.Exchange runs drain on a goroutine of its own, and
// calls wait before it reads more requests.
type replyQueue struct {
	queue *rpc.Queue[wire.Reply] // the replies, in order
	bytes atomic.Int64           // an upper bound on the encoded size of those that have not been sent
	room  chan struct{}          // signaled when bytes shrinks; capacity 1, since there is one waiter
}

func newReplyQueue() *replyQueue {
	return &replyQueue{queue: rpc.NewQueue[wire.Reply](), room: make(chan struct{}, 1)}
}

func (o *replyQueue) put(r wire.Reply) {
	o.bytes.Add(int64(r.Bound()))
	o.queue.Put(r)
}

// wait blocks until the queue has at most so many bytes, or ctx ends.
func (o *replyQueue) wait(ctx context.Context, bytes int64) {
	for o.bytes.Load() > bytes {
		select {
		case <-o.room:
		case <-ctx.Done():
			return
		}
	}
}

// drain sends what is put until ctx ends or the stream breaks.
func (o *replyQueue) drain(ctx context.Context, stream grpc.ServerStream) error {
	// The Sender encodes the frames. It remembers which jobs and key lists the peer knows, so each stream has its own.
	frame := wire.Frame{Sender: wire.NewSender()}
	return o.queue.Drain(ctx, func(items []wire.Reply) error { return o.send(stream, &frame, items) })
}

// send sends replies, several in one frame as long as they are small.
func (o *replyQueue) send(stream grpc.ServerStream, frame *wire.Frame, items []wire.Reply) error {
	for len(items) > 0 {
		n := 1
		bytes := items[0].Bound()
		for n < len(items) && bytes+items[n].Bound() <= frameBytes {
			bytes += items[n].Bound()
			n++
		}
		frame.Replies = items[:n]
		if err := stream.SendMsg(frame); err != nil {
			return err
		}
		items = items[n:]
		o.bytes.Add(-int64(bytes))
		// Wake signals the channel without blocking.
		clock.Wake(o.room)
	}
	return nil
}
