// Package exchange defines the messages between a worker and a range: a Request is a pull or a push, and a
// Reply is its response. Package trainer creates requests, and ps/psclient sends them. Both import this
// package so that neither imports the other. The messages are plain data.
package exchange

import "parley/internal/param"

// Request is a worker's request to a range. A pull asks for the state of the columns in Offsets. A push
// carries a contribution to the round: the Change of these columns.
type Request struct {
	Range   param.RangeID
	Worker  param.Worker
	Term    param.Term
	Others  []param.Term // of a push of a team (param.WorkerTeam): those behind the first
	Round   param.Round
	Push    bool
	Offsets []uint32 // columns, the first of the range is 0
	Change  []float32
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
	// Done, unless it is nil, gives the memory of Values back. Who does not need them any
	// more calls it, once at the most.
	Done func()
}
