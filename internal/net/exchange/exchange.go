// Package exchange defines the messages between a worker and a range: a Request is a pull or a push, and a
// Reply is its response. Package trainer creates requests, and ps/psclient sends them. Both import this
// package so that neither imports the other. The messages are plain data.
package exchange

import (
	"sync/atomic"

	"parley/internal/param"
)

// Request is a worker's request to a range. A pull asks for the state of the columns in Offsets. A push
// carries a contribution to the round: the Change of these columns.
type Request struct {
	Range   param.RangeID
	Worker  param.Worker
	Term    param.Term
	Others  []param.Term // in a combined push (param.WorkerTeam), the terms of the workers after the first
	Round   param.Round
	Steps   param.Round // in the push of a worker that takes optimizer steps itself, their number; otherwise 0
	Push    bool
	Offsets []uint32 // column indices, relative to the start of the range
	Change  []float32
	// Ahead marks the beginning of a push without Offsets, whose rest is still being computed. It gets no reply, and
	// only saves time: the later requests with the same Refs have all of its Change again, but need not send that.
	Ahead bool
	// Refs, unless it is nil, counts the users of Change, which is reused after the last. The sender holds a
	// reference until the reply.
	Refs *Refs
	Rows int64
	Loss float64
}

// From reports whether the request is a worker's own, or that of a team to which the
// worker belongs.
func (r *Request) From(w param.Worker) bool {
	return w >= r.Worker && int(w-r.Worker) <= len(r.Others)
}

// Reply is the response to a Request. Only the response to a pull has Values.
type Reply struct {
	Request *Request
	Values  []float32
	Err     error
	// Done, unless nil, frees the memory of Values for reuse. The receiver calls it at most once, when it no longer
	// needs them.
	Done func()
}

// Refs counts the users of a buffer, and frees it after the last. A reference that is never released only leaves
// the buffer to the garbage collector. It is safe for concurrent use.
type Refs struct {
	count atomic.Int32
	// Release ends one reference. It is a field so that passing it on allocates nothing.
	Release func()
}

// NewRefs returns n references.
func NewRefs(n int, free func()) *Refs {
	r := new(Refs)
	r.count.Store(int32(n))
	r.Release = func() {
		if r.count.Add(-1) == 0 {
			free()
		}
	}
	return r
}

// Retain adds a reference while another one is held, and returns what releases it. For nil it returns nil.
func (r *Refs) Retain() (release func()) {
	if r == nil {
		return nil
	}
	r.count.Add(1)
	return r.Release
}
