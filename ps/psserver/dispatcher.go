package psserver

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"parley/internal/param"
	"parley/internal/process/panics"
)

// This file decides which goroutine serves a pull or push. A stream is the gRPC stream on which one trainer sends the
// requests of a job. A hostedRange is a range on this server with its lock. A push that completes a round also applies
// it, which can take long. The memory of a decoded request is pooled, and its Hold must be released.

// maxQueuedBytes bounds the queued requests of a stream and their responses. Beyond it the stream is not read. It
// equals a client's window of unacknowledged pushes (package psclient).
const maxQueuedBytes = 64 << 20

// rangeDispatcher processes the requests of one trainer's stream concurrently across ranges, and in order within each
// range. So the rounds that a worker's pushes complete are applied on all cores while the stream is read.
// Server.Exchange makes one for each stream, and only its goroutine, the stream's reader, calls enqueue and runInline.
type rangeDispatcher struct {
	server *Server             // handles each request
	out    *replyQueue         // takes the stream's replies
	room   *semaphore.Weighted // the bytes that queued requests may still take, of maxQueuedBytes
	group  panics.WaitGroup    // the goroutines in serveQueue
	next   *rangeRequest       // the stream's reader decodes into this, until enqueue takes it
	mu     struct {
		sync.Mutex
		waiting map[*hostedRange][]*rangeRequest // a range has a queue here exactly while a goroutine serves it
		last    rangeName                        // the range of the latest request
	}
}

// rangeName identifies a range by job and id, which stay valid after the range is dropped.
type rangeName struct {
	job param.JobID
	id  param.RangeID
}

func newRangeDispatcher(s *Server, out *replyQueue) *rangeDispatcher {
	l := &rangeDispatcher{server: s, out: out, room: semaphore.NewWeighted(maxQueuedBytes), next: new(rangeRequest)}
	l.mu.waiting = map[*hostedRange][]*rangeRequest{}
	l.group.OnPanic = func(p *panics.Panic) { s.OnPanic(l.job(), p) }
	return l
}

// job returns the job that the stream serves, or "" before its first authorized request.
func (l *rangeDispatcher) job() param.JobID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.last.job
}

// enqueue queues the next request for its range. It waits for room in the queue or the end of ctx, but not
// for the range.
func (l *rangeDispatcher) enqueue(ctx context.Context) error {
	x := l.next
	l.next = new(rangeRequest)
	if err := l.room.Acquire(ctx, x.weight()); err != nil {
		x.request.Hold().Release()
		return context.Cause(ctx)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	requests, busy := l.mu.waiting[x.hosted]
	l.mu.waiting[x.hosted] = append(requests, x)
	if !busy {
		l.group.Go(func() { l.serveQueue(x.hosted) })
	}
	return nil
}

// serveQueue handles the queued requests of a range until its queue is empty.
func (l *rangeDispatcher) serveQueue(h *hostedRange) {
	for {
		l.mu.Lock()
		requests := l.mu.waiting[h]
		if len(requests) == 0 {
			delete(l.mu.waiting, h)
			l.mu.Unlock()
			return
		}
		l.mu.waiting[h] = nil
		l.mu.Unlock()
		for _, x := range requests {
			l.server.handle(x, l.out)
			l.room.Release(x.weight())
		}
	}
}

// weight returns the bytes of a request, or of the response to it where that is more. It is capped, so that the largest
// request still fits into an empty queue.
func (x *rangeRequest) weight() int64 {
	// Bound is an upper bound on the encoded size of the request.
	bytes := x.request.Bound()
	if !x.request.Push {
		// A pull lists columns, and gets hosted.floats float32s for each.
		bytes = max(bytes, 4*len(x.request.Offsets)*x.hosted.floats)
	}
	return int64(min(bytes, maxQueuedBytes))
}

// runInline reports whether the reader should process the next request itself, which it does if no range has queued
// work, and the request is small or is for the same range as the last one. small says that the request came in a small
// message and is expected to be quick. Waking a goroutine takes time, and another core would have to fetch the data
// that this one has just read.
func (l *rangeDispatcher) runInline(small bool) bool {
	of := rangeName{l.next.hosted.job, l.next.request.Range}
	l.mu.Lock()
	defer l.mu.Unlock()
	sameRange := of == l.mu.last
	l.mu.last = of
	return len(l.mu.waiting) == 0 && (small || sameRange)
}
