package trainer

import (
	"sort"
	"sync"

	"parley/internal/exchange"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/record"
)

// Worker is the state machine of one worker under one term. In each round it pulls the
// version from all ranges, and waits until its owner has computed a contribution. Then it
// pushes the contribution to all ranges. It does nothing by itself, and only one
// goroutine at a time may call it.
//
// Requests may be sent any number of times until they are answered. The ranges count each
// contribution once, and the worker ignores second responses.
type Worker struct {
	ID      param.Worker
	Term    param.Term
	ranges  *Partitioner
	pulled  int                  // floats per parameter of pulls
	buffers *BufferPool[float32] // for pushes; nil: they are not reused

	round       param.Round
	partition   *ColumnPartition // the round's columns
	state       []float32
	attachments [][]float32         // by range: what was answered behind the keys' values
	pulls       []*exchange.Request // by range: not answered yet
	pushes      []*exchange.Request
	open        int // pulls not answered
}

// NewWorker returns a worker that begins with the given round; pulled is the
// floats per parameter of its pulls.
func NewWorker(id param.Worker, term param.Term, start param.Round, ranges *Partitioner, pulled int) *Worker {
	n := len(ranges.list)
	return &Worker{
		ID: id, Term: term, round: start, ranges: ranges, pulled: pulled,
		attachments: make([][]float32, n), pulls: make([]*exchange.Request, n), pushes: make([]*exchange.Request, n),
	}
}

// Round returns the round that the worker is in.
func (w *Worker) Round() param.Round { return w.round }

// Partitioner splits lists of columns by the ranges of a job. Workers share it.
type Partitioner struct {
	list []plan.Range
	all  []func() []uint32 // by range: the offsets of all columns
}

// NewPartitioner returns a Partitioner for the given ranges.
func NewPartitioner(list []plan.Range) *Partitioner {
	r := &Partitioner{list: list, all: make([]func() []uint32, len(list))}
	for i, x := range list {
		r.all[i] = sync.OnceValue(func() []uint32 {
			all := make([]uint32, x.Columns())
			for o := range all {
				all[o] = uint32(o)
			}
			return all
		})
	}
	return r
}

// ColumnPartition is a list of columns split by range. It is immutable.
type ColumnPartition struct {
	at      []int      // of the keys of the columns, at[i] to at[i+1] are of range i
	offsets [][]uint32 // by range, shared by requests: never changed
}

// All is the partition of all columns of ranges that are dense.
func (r *Partitioner) All() *ColumnPartition { return r.Partition(nil) }

// Partition splits ascending columns by range. A dense range always gets all of its columns.
func (r *Partitioner) Partition(columns []uint32) *ColumnPartition {
	c := r.None()
	for i, x := range r.list {
		if x.Dense {
			c.offsets[i] = r.all[i]()
		} else {
			lo := uint32(x.Lo / param.Key(x.Width))
			n := countBelow(columns, x.Hi/param.Key(x.Width))
			c.offsets[i] = make([]uint32, n)
			for j, k := range columns[:n] {
				c.offsets[i][j] = k - lo
			}
			columns = columns[n:]
		}
		c.at[i+1] = c.at[i] + len(c.offsets[i])*x.Width
	}
	return c
}

// Keys splits the keys of ascending columns of a width among ranges of single keys, as full-batch methods have them.
func (r *Partitioner) Keys(columns []uint32, width int) *ColumnPartition {
	c, w := r.None(), param.Key(width)
	for i, x := range r.list {
		columns = columns[countBelow(columns, x.Lo/w):]
		some := columns[:countBelow(columns, (x.Hi+w-1)/w)]
		offsets := make([]uint32, 0, len(some)*width)
		for _, column := range some {
			first := param.Key(column) * w
			for key := max(first, x.Lo); key < min(first+w, x.Hi); key++ {
				offsets = append(offsets, uint32(key-x.Lo))
			}
		}
		c.offsets[i], c.at[i+1] = offsets, c.at[i]+len(offsets)
	}
	return c
}

func countBelow(columns []uint32, end param.Key) int {
	return sort.Search(len(columns), func(j int) bool { return param.Key(columns[j]) >= end })
}

// None is the partition of a round that needs no parameters.
func (r *Partitioner) None() *ColumnPartition { return emptyPartition(len(r.list)) }

func emptyPartition(ranges int) *ColumnPartition {
	return &ColumnPartition{at: make([]int, ranges+1), offsets: make([][]uint32, ranges)}
}

// keys returns how many keys there are.
func (c *ColumnPartition) keys() int { return c.at[len(c.at)-1] }

// Pull begins the round with the columns that the round's batch needs, and returns the
// pulls to be sent: one to each range, if only to wait for the version.
func (w *Worker) Pull(columns *ColumnPartition) []*exchange.Request {
	w.partition = columns
	w.state = grow(w.state, columns.keys()*w.pulled)
	w.open = len(w.pulls)
	for i := range w.pulls {
		w.pulls[i] = w.request(i, exchange.Request{Offsets: columns.offsets[i]})
	}
	return append([]*exchange.Request(nil), w.pulls...)
}

func (w *Worker) request(i int, r exchange.Request) *exchange.Request {
	r.Range, r.Worker, r.Term, r.Round = param.RangeID(i), w.ID, w.Term, w.round
	return &r
}

func grow(s []float32, n int) []float32 {
	if cap(s) < n {
		return make([]float32, n)
	}
	return s[:n]
}

// Pulled takes a range's response, slot-major values of the columns that were asked
// for and, of a full-batch method, its attachment. Responses to other rounds, and second responses,
// change nothing.
func (w *Worker) Pulled(id param.RangeID, round param.Round, values []float32) {
	p := w.pulls[id]
	if p == nil || p.Round != round {
		return
	}
	lo := w.partition.at[id]
	m := w.partition.at[id+1] - lo
	if len(values) < m*w.pulled {
		return
	}
	for s := range w.pulled {
		copy(w.state[s*w.partition.keys()+lo:], values[s*m:(s+1)*m])
	}
	w.attachments[id] = append(w.attachments[id][:0], values[m*w.pulled:]...)
	w.pulls[id] = nil
	w.open--
}

// Complete reports whether all ranges have answered the round's pulls.
func (w *Worker) Complete() bool { return w.open == 0 }

// State returns the state of the keys of the round's columns, slot-major, as it was pulled. The
// owner may compute in place.
func (w *Worker) State() []float32 { return w.state }

// Attachment returns what follows the parameters in a range's response (ps.State). It is valid until the next round.
func (w *Worker) Attachment(id param.RangeID) []float32 { return w.attachments[id] }

// DecodeAttachment reads an attachment that consists of float32s and then a record. The error is param.Invalid.
func (w *Worker) DecodeAttachment(id param.RangeID, floats []float32, fields record.Fields) error {
	values := w.attachments[id]
	if len(values) < len(floats) {
		return param.Errorf(param.Invalid, "range %d: the response has %d values for %d parameters", id, len(values), len(floats))
	}
	copy(floats, values)
	if err := fields.Decode(values[len(floats):]); err != nil {
		return param.Errorf(param.Invalid, "range %d: %w", id, err)
	}
	return nil
}

// parts divides a contribution among the ranges: change has slot-major values of the
// keys of the columns, some floats per parameter, and scalars go to every range behind them
// (linalg.AppendWords). The parts lie in memory, which has room for all of them, or in new memory if it is nil.
func (c *ColumnPartition) parts(memory, change []float32, scalars []float64) [][]float32 {
	parts, n := make([][]float32, len(c.offsets)), c.keys()
	pushed := len(change) / max(1, n)
	for i := range parts {
		lo, hi := c.at[i], c.at[i+1]
		var part []float32
		if size := (hi-lo)*pushed + 2*len(scalars); memory == nil {
			part = make([]float32, 0, size)
		} else {
			part, memory = memory[:0:size], memory[size:]
		}
		for s := range pushed {
			part = append(part, change[s*n+lo:s*n+hi]...)
		}
		parts[i] = linalg.AppendWords(part, scalars)
	}
	return parts
}

// roundedPart returns the part of a range of sums that are laid out as in parts, rounded, in a
// buffer that take gives, with room for the scalars of a gathering round. What it takes of the
// sums is 0 then.
func (c *ColumnPartition) roundedPart(i int, sums []float64, take func(n int) []float32) []float32 {
	lo, hi, n := c.at[i], c.at[i+1], c.keys()
	m, pushed := hi-lo, len(sums)/max(1, n)
	part := take(m*pushed + 4)[:m*pushed]
	for s := range pushed {
		from := sums[s*n+lo : s*n+hi]
		linalg.Round(part[s*m:(s+1)*m], from)
		clear(from) // while it is near
	}
	return part
}

// Push ends the round with a contribution, slot-major values of the keys of the round's
// columns. It returns the pushes to be sent, one to each range; a range of which none
// are among the round's is told so by an empty one. The worker is in the next round then.
func (w *Worker) Push(change []float32, rows int64, loss float64) []*exchange.Request {
	var memory []float32
	var refs *exchange.Refs
	if pool := w.buffers; pool != nil {
		memory = pool.Get(len(change))
		refs = exchange.NewRefs(len(w.pushes), func() { pool.Put(memory) })
	}
	for i, part := range w.partition.parts(memory, change, nil) {
		w.pushes[i] = w.request(i, exchange.Request{Push: true, Offsets: w.partition.offsets[i], Change: part, Refs: refs, Rows: rows, Loss: loss})
	}
	w.round, w.partition = w.round+1, nil
	return append([]*exchange.Request(nil), w.pushes...)
}

// Pushed takes a range's acknowledgement.
func (w *Worker) Pushed(id param.RangeID, round param.Round) {
	if p := w.pushes[id]; p != nil && p.Round == round {
		if w.pushes[id] = nil; p.Refs != nil {
			p.Refs.Release()
		}
	}
}

// awaits says what the worker awaits while it has open requests.
func (w *Worker) awaits() timePhase {
	switch {
	case !w.Settled():
		return pushing
	case w.open == len(w.pulls):
		return waiting
	}
	return pulling
}

// Settled reports whether every range has acknowledged every contribution.
func (w *Worker) Settled() bool {
	for _, p := range w.pushes {
		if p != nil {
			return false
		}
	}
	return true
}
