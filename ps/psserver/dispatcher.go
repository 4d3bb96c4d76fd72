package psserver

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"parley/internal/param"
	"parley/internal/process/panics"
)

// maxQueuedBytes bounds the queued requests of a stream and their responses. Beyond it the stream is not
// read.
const maxQueuedBytes = 64 << 20

// rangeDispatcher processes the requests of one stream concurrently across ranges, and in order within each
// range. So the rounds that a worker's pushes complete are applied on all cores while the stream is read.
// Only the stream's reader calls enqueue and runInline.
type rangeDispatcher struct {
	server *Server
	out    *replyQueue
	room   *semaphore.Weighted // in bytes
	group  panics.WaitGroup
	next   *rangeRequest // the stream's reader decodes into this, until enqueue takes it
	mu     struct {
		sync.Mutex
		waiting map[*hostedRange][]*rangeRequest // the queue of each range that has a goroutine in work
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
		x.r.Hold().Release()
		return context.Cause(ctx)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	steps, busy := l.mu.waiting[x.h]
	l.mu.waiting[x.h] = append(steps, x)
	if !busy {
		l.group.Go(func() { l.work(x.h) })
	}
	return nil
}

// work handles the queued requests of a range until its queue is empty.
func (l *rangeDispatcher) work(h *hostedRange) {
	for {
		l.mu.Lock()
		steps := l.mu.waiting[h]
		if len(steps) == 0 {
			delete(l.mu.waiting, h)
			l.mu.Unlock()
			return
		}
		l.mu.waiting[h] = nil
		l.mu.Unlock()
		for _, x := range steps {
			l.server.handle(x, l.out)
			l.room.Release(x.weight())
		}
	}
}

// weight is the bytes of a request, or of the response to it where that is more.
func (x *rangeRequest) weight() int64 {
	bytes := x.r.Bound()
	if !x.r.Push {
		bytes = max(bytes, 4*len(x.r.Offsets)*x.h.floats)
	}
	return int64(min(bytes, maxQueuedBytes))
}

// runInline reports whether the reader should process the next request itself, because it is small or no
// other range has work. Waking a goroutine takes time, and another core would have to fetch the data that
// this one has just read.
func (l *rangeDispatcher) runInline(small bool) bool {
	of := rangeName{l.next.h.job, l.next.r.Range}
	l.mu.Lock()
	defer l.mu.Unlock()
	alone := of == l.mu.last
	l.mu.last = of
	return len(l.mu.waiting) == 0 && (small || alone)
}
