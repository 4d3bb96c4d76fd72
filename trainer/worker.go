package trainer

import (
	"slices"

	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// Worker is the state machine of one worker under one term. In each round it pulls the
// version from all ranges, and waits until its owner has computed a contribution. Then it
// pushes the contribution to all ranges. It does nothing by itself, and only one
// goroutine at a time may call it.
//
// Requests may be sent any number of times until they are answered. The ranges count each
// contribution once, and the worker ignores second responses.
//
// Its owner is a workerLoop, or a FullBatchGroup, which uses it only to pull. Values are slot-major: with several
// floats per parameter, the first floats of all parameters come first, then all second ones, and so on.
//
// A key is one parameter, and a column is a feature of the model with one or more keys. A ColumnPartition lists columns
// by range, as offsets from the start of each range, and says where each range's keys begin among all listed ones. An
// attachment is whatever a method's server half appends to the values in a response.
type Worker struct {
	// ID is the number of the worker.
	ID param.Worker
	// Term is the term of its assignment, by which ranges reject a former owner.
	Term param.Term
	// pulled is the number of floats per parameter in a response, which are its slots.
	pulled int
	// buffers has the memory for pushes. If it is nil, each push allocates its own.
	buffers *BufferPool[float32]

	// round is the round that the worker is in. A push advances it.
	round param.Round
	// partition has the round's columns. It is nil from a push until the next Pull.
	partition *ColumnPartition
	// state has the pulled values of these columns. Pull reuses its memory if that is large enough, so the owner may
	// set it to a buffer of its own beforehand.
	state []float32
	// attachments has, for each range, what followed the values in its last response.
	attachments [][]float32
	// pulls has the round's pull to each range, or nil once that is answered.
	pulls []*exchange.Request
	// pushes has the last push to each range, or nil once that is acknowledged.
	pushes []*exchange.Request
	// openPulls is the number of pulls that are not nil.
	openPulls int
}

// NewWorker returns a worker that begins with the given round; pulled is the
// floats per parameter of its pulls.
func NewWorker(id param.Worker, term param.Term, start param.Round, ranges *Partitioner, pulled int) *Worker {
	n := len(ranges.ranges)
	return &Worker{
		ID:          id,
		Term:        term,
		round:       start,
		pulled:      pulled,
		attachments: make([][]float32, n),
		pulls:       make([]*exchange.Request, n),
		pushes:      make([]*exchange.Request, n),
	}
}

// Round returns the round that the worker is in.
func (w *Worker) Round() param.Round { return w.round }

// Pull begins the round with the columns that the round's batch needs, and returns the
// pulls to be sent: one to each range, if only to wait for the version.
func (w *Worker) Pull(columns *ColumnPartition) []*exchange.Request {
	w.partition = columns
	n := columns.keyCount() * w.pulled
	w.state = slices.Grow(w.state[:0], n)[:n]
	w.openPulls = len(w.pulls)
	for i := range w.pulls {
		w.pulls[i] = w.request(i, exchange.Request{Offsets: columns.offsets[i]})
	}
	return slices.Clone(w.pulls)
}

// request addresses r to range i, from this worker in its current round.
func (w *Worker) request(i int, r exchange.Request) *exchange.Request {
	r.Range = param.RangeID(i)
	r.Worker = w.ID
	r.Term = w.Term
	r.Round = w.round
	return &r
}

// Pulled takes a range's response: the slot-major values, followed by the attachment of a full-batch method. It ignores
// duplicates and responses to other rounds.
func (w *Worker) Pulled(id param.RangeID, round param.Round, values []float32) {
	p := w.pulls[id]
	if p == nil || p.Round != round {
		return
	}
	// The range has m of the round's keys, which begin at lo within each slot of the state.
	lo := w.partition.starts[id]
	m := w.partition.starts[id+1] - lo
	if len(values) < m*w.pulled {
		return
	}
	for s := range w.pulled {
		copy(w.state[s*w.partition.keyCount()+lo:], values[s*m:(s+1)*m])
	}
	w.attachments[id] = append(w.attachments[id][:0], values[m*w.pulled:]...)
	w.pulls[id] = nil
	w.openPulls--
}

// Complete reports whether all ranges have answered the round's pulls.
func (w *Worker) Complete() bool { return w.openPulls == 0 }

// State returns the pulled values, slot-major. The caller may modify them.
func (w *Worker) State() []float32 { return w.state }

// Attachment returns what follows the parameters in a range's response (ps.State). It is valid until the next round.
func (w *Worker) Attachment(id param.RangeID) []float32 { return w.attachments[id] }

// DecodeAttachment decodes an attachment that consists of a fixed sequence of numbers into the variables that fields
// lists. The error is param.Invalid.
func (w *Worker) DecodeAttachment(id param.RangeID, fields record.Fields) error {
	if err := fields.Decode(w.attachments[id]); err != nil {
		return param.Errorf(param.Invalid, "range %d: %w", id, err)
	}
	return nil
}

// Push ends the round with a slot-major contribution. It returns one push for each range, which may be empty.
func (w *Worker) Push(change []float32, rows int64, loss float64) []*exchange.Request {
	var memory []float32
	if w.buffers != nil {
		memory = w.buffers.Get(len(change))
	}
	return w.pushParts(w.partition.parts(memory, change, nil), memory, rows, loss)
}

// pushSteps ends a round of several steps with the slot-major values that some columns have after them.
func (w *Worker) pushSteps(columns *ColumnPartition, values []float32, done StepsDone) []*exchange.Request {
	next := w.round + param.Round(done.Steps)
	w.partition = columns
	requests := w.Push(values, done.Rows, done.Loss)
	for _, r := range requests {
		r.Steps = param.Round(done.Steps)
	}
	w.round = next
	return requests
}

// stepsAhead returns by how many steps the furthest range is ahead of the worker. It needs the responses to a pull
// without columns, from ranges whose rounds may have several steps.
func (w *Worker) stepsAhead() (steps param.Round) {
	for _, attachment := range w.attachments {
		if len(attachment) > 0 {
			steps = max(steps, param.Round(attachment[0]))
		}
	}
	return steps
}

// pushParts is Push for a contribution that is divided among the ranges, in memory from the worker's buffers. That
// memory returns to the pool when all ranges have acknowledged their parts, and no sender uses them.
//
// The owner need not wait for Settled first. A range gets its requests in order, so only the last push to it is
// tracked. If an earlier one is still unacknowledged, its memory is left to the garbage collector.
func (w *Worker) pushParts(parts [][]float32, memory []float32, rows int64, loss float64) []*exchange.Request {
	// refs counts the users of memory, at first one for each range, and frees it when the last has released it.
	var refs *exchange.Refs
	if pool := w.buffers; pool != nil {
		refs = exchange.NewRefs(len(w.pushes), func() { pool.Put(memory) })
	}
	for i, part := range parts {
		w.pushes[i] = w.request(i, exchange.Request{
			Push:    true,
			Offsets: w.partition.offsets[i],
			Change:  part,
			Refs:    refs,
			Rows:    rows,
			Loss:    loss,
		})
	}
	w.round++
	w.partition = nil
	return slices.Clone(w.pushes)
}

// Pushed takes a range's acknowledgement.
func (w *Worker) Pushed(id param.RangeID, round param.Round) {
	if p := w.pushes[id]; p != nil && p.Round == round {
		w.pushes[id] = nil
		if p.Refs != nil {
			p.Refs.Release()
		}
	}
}

// waitPhase returns the activity under which the current wait is timed. Until the last push is acknowledged, that is
// pushing. Until the first range responds to the pull, the worker is taken to be waiting for the version to exist, and
// after that to be pulling it.
func (w *Worker) waitPhase() timePhase {
	switch {
	case !w.Settled():
		return pushing
	case w.openPulls == len(w.pulls):
		return waiting
	}
	return pulling
}

// Settled reports whether every range has acknowledged every contribution.
func (w *Worker) Settled() bool {
	return !slices.ContainsFunc(w.pushes, func(p *exchange.Request) bool { return p != nil })
}
