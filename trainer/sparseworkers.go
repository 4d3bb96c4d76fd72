package trainer

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// This file has what full-batch methods on sparse rows share on a trainer. The host runs a job's workers there, and
// calls the method's worker half, a FullBatch, in each round. The file uses these terms:
//   - A column is a feature of the model, and has Plan.Width keys, or parameters. A columnSet is a bitmap of some of
//     the columns that the host pulls. A ColumnPartition lists keys by range.
//   - Values are slot-major: they form vectors, called slots, that lie one after another, each with a float for every
//     key. A gradient and the diagonal of a Hessian are two slots.
//   - A team is a run of consecutive workers whose sums are added on the trainer, and pushed as one.
//   - The push to a range has its piece of each slot as float32s, then the scalars, such as the loss, and then its
//     share of the extra sums, which belong to no column. Scalars and extra sums are float64s that take two floats
//     each.
//   - A coded block stores many rows of a table by feature, in fields. It is placed if its columns have been renumbered
//     to those of the worker.

// SparseWorkers is the common part of the worker halves whose passes pull and push only the columns that rows have, and
// whose other rounds relay sums between the ranges (ps.SparseSolver). A FullBatch embeds it.
//
// The host pulls the columns of all its workers. Each worker computes with its own columns alone, which stay in the CPU
// cache, and the sum of a team has the union of its members' columns. So a worker costs little besides its rows, and a
// job can have many (docs/adr/0051-blocks-and-shares.md).
type SparseWorkers struct {
	// Plan is the plan of the job.
	Plan *plan.Plan
	// Model is the model of the job.
	Model Model
	// ExtraOf, unless it is nil, returns which extra sums go to the range with a span of keys, in place of ExtraPart.
	ExtraOf func(param.Span) (from, to int)

	// rows has the workers' rows, and knows their columns.
	rows *hostRowCache
	// none is the empty partition, for the rounds that relay.
	none *ColumnPartition
	// sums has the memory in which passes sum. Its buffers are all zeros.
	sums buffer.SizedPool[float64]
	// floats has the memory for a worker's pulled values and for its rounded sums.
	floats buffer.SizedPool[float32]
	// parts has the memory of the pushes.
	parts BufferPool[float32]
	// pushed has the keys that each team has pushed last, which the next pass mostly pushes again. Only the driver's
	// goroutine uses it.
	pushed map[param.WorkerTeam]pushedKeys
	// current has the keys that passes pull, to which the sets in pushed refer.
	current *ColumnPartition
}

// pushedKeys are the keys of a set of columns.
type pushedKeys struct {
	// set has the columns, as positions among those that the host pulls.
	set columnSet
	// keys has their keys, split by range.
	keys *ColumnPartition
}

// NewSparseWorkers returns the SparseWorkers of a host. A worker whose rows use at least 15 of 16 columns computes with
// all of them, which saves renumbering, unless exact is set.
func NewSparseWorkers(h *Host, exact bool) *SparseWorkers {
	return &SparseWorkers{
		Plan:  h.config.Plan,
		Model: h.config.Model,
		rows:  newHostRowCache(h, exact),
		none:  h.ranges.None(),
	}
}

// UseBlocks makes passes read coded blocks, if the host has them. They must then use SparsePass.EachBlock.
func (w *SparseWorkers) UseBlocks() { w.rows.readsBlocks = w.rows.host.HasBlocks() }

// Include gives every worker some columns, even if its rows lack them, and all keys after those of the columns instead
// of only the biases. It must precede Prepare.
func (w *SparseWorkers) Include(columns []uint32) {
	w.rows.always = columns
	// Layout.Tail counts the keys after those of the data's columns. They are handled as so many more columns.
	w.rows.tail = w.Plan.Layout.Tail / w.Plan.Width
}

// PrepareColumns replaces Prepare for a worker whose rows the method keeps in a form of its own. It takes all columns
// of the worker in ascending order, with those of Include. Its passes cannot read rows from a SparsePass.
func (w *SparseWorkers) PrepareColumns(a Assignment, columns []uint32) {
	w.rows.add(a.Worker(), &workerRowCache{columns: newColumnList(columns)})
}

// Prepare implements FullBatch.
func (w *SparseWorkers) Prepare(a Assignment) error { return w.rows.read(a) }

// Partition returns the keys that a round pulls: those of all the host's rows if the round is a pass over the data, and
// otherwise none.
func (w *SparseWorkers) Partition(pass bool) *ColumnPartition {
	if !pass {
		return w.none
	}
	if keys, changed := w.rows.partition(); changed {
		w.current = keys
		w.pushed = map[param.WorkerTeam]pushedKeys{}
	}
	return w.current
}

// WorkerBytes implements WorkerSizer.
func (w *SparseWorkers) WorkerBytes() int64 { return w.rows.workerBytes() }

// Relay returns the contribution that carries totals to every range. It is for the rounds between passes, in which only
// worker 0 takes part.
func (w *SparseWorkers) Relay(totals []float64) *Contribution {
	return &Contribution{Parts: w.none.parts(nil, nil, totals), Scalars: len(totals)}
}

// Sums returns n zeros for the sums of a pass, which SparsePass.Finish takes back.
func (w *SparseWorkers) Sums(n int) []float64 { return w.sums.Get(n) }

// SparsePass is one worker's pass over its rows. Its columns are numbered from 0, and the bias follows them. A method's
// Contribute gets it from SparseWorkers.Begin, visits the rows, and calls Finish.
type SparsePass struct {
	// State has the pulled values of the worker's keys, slot-major. It must not be changed.
	State []float32

	// workers has the pools and the keys of the host.
	workers *SparseWorkers
	// assignment is the worker.
	assignment Assignment
	// rows has the worker's stored rows and its columns.
	rows *workerRowCache
	// set has the columns that the sums are for: all of the worker's, or a columnSelection.
	set columnSet
	// shared says that the worker has all pulled columns, so that State is that of the host and not a copy.
	shared bool
}

// Begin starts a worker's pass, given the values that the host has pulled.
func (w *SparseWorkers) Begin(a Assignment, state []float32) *SparsePass {
	// pulledSet has the positions of the worker's columns among the pulled ones, and gather copies their values.
	rows := w.rows.current[a.Worker()]
	p := &SparsePass{State: state, workers: w, assignment: a, rows: rows, set: rows.pulledSet}
	pulled := w.current.keyCount()
	own := rows.pulledSet.count() * w.Plan.Width
	if p.shared = own == pulled; p.shared {
		return p
	}
	p.State = w.floats.Get(len(state) / pulled * own)
	for s := range len(state) / pulled {
		rows.pulledSet.gather(p.State[s*own:(s+1)*own], state[s*pulled:(s+1)*pulled], w.Plan.Width)
	}
	return p
}

// Places returns the numbers that some columns have in the worker's rows, and -1 for those that no row has.
func (p *SparsePass) Places(columns []uint32) []int {
	own := p.rows.columns.decode()
	places := make([]int, len(columns))
	for i, column := range columns {
		switch at, found := slices.BinarySearch(own, column); {
		case own == nil: // the worker has all columns, under their own numbers
			places[i] = int(column)
		case found:
			places[i] = at
		default:
			places[i] = -1
		}
	}
	return places
}

// EachBlock calls add with all rows of the worker: with its coded blocks after SparseWorkers.UseBlocks, and otherwise
// with each shard as a block without fields.
func (p *SparsePass) EachBlock(add func(b *coded.Block)) error {
	if !p.workers.rows.readsBlocks {
		var b coded.Block
		return p.EachShard(func(rows *batch.CSR) {
			b.CSR = *rows
			add(&b)
		})
	}
	return p.EachCodedBlock(func(_, placed *coded.Block) { add(placed) })
}

// EachCodedBlock is like EachBlock after SparseWorkers.UseBlocks, but also gives each block with its original columns.
func (p *SparsePass) EachCodedBlock(add func(original, placed *coded.Block)) error {
	r := p.workers.rows.newReader(p.assignment, p.rows)
	defer r.close()
	return r.host.EachBlock(p.assignment, func(i int, b *coded.Block) {
		placed := r.placeBlock(i, b)
		p.assignment.Compute(func() { add(b, placed) })
	})
}

// EachShard calls add with each shard of the worker's rows.
func (p *SparsePass) EachShard(add func(rows *batch.CSR)) error {
	return p.eachShard(func(_ int, rows *batch.CSR) { add(rows) })
}

// eachShard is like EachShard, but also gives the index of each shard among those of the worker.
func (p *SparsePass) eachShard(add func(shard int, rows *batch.CSR)) error {
	r := p.workers.rows.newReader(p.assignment, p.rows)
	defer r.close()
	for i := range p.rows.shards {
		rows, err := r.shard(i)
		if err != nil {
			return err
		}
		p.assignment.Compute(func() { add(i, rows) })
	}
	return nil
}

const (
	// OverflowLoss is reported as the loss at a point where the sums overflow, so that the solver rejects the point. It
	// is small enough to be summed over all workers. Their number is far below the divisor of 2²⁰.
	OverflowLoss = math.MaxFloat64 / (1 << 20)
	// maxGradientNorm bounds a worker's gradient for the same reason.
	maxGradientNorm = math.MaxFloat32 / (1 << 20)
)

// Finish ends the pass, and returns its contribution without scalars. sums are slot-major, and are rounded to float32.
// extra, which may be empty, is divided among the ranges by ExtraPart, and follows the scalars. Both come from
// SparseWorkers.Sums. loss is that of the standardized rows, and is converted to the label's units for reports. If the
// sums are too large, finite is false and the contribution has zeros. The caller should then give the ranges
// OverflowLoss as the loss among the scalars.
func (p *SparsePass) Finish(rows int64, loss float64, sums, extra []float64) (c *Contribution, finite bool) {
	w := p.workers
	if !p.shared {
		w.floats.Put(p.State)
	}
	values := w.floats.Get(len(sums))
	// The sums are rounded and cleared in pieces of 32 KiB, so that each is cleared while it is in the CPU cache.
	const cachedSums = 1 << 12
	for at := 0; at < len(sums); at += cachedSums {
		some := sums[at:min(len(sums), at+cachedSums)]
		linalg.Round(values[at:at+len(some)], some)
		clear(some)
	}
	w.sums.Put(sums)
	finite = math.Abs(loss) < OverflowLoss && linalg.SumSquares(values) < maxGradientNorm*maxGradientNorm
	if !finite {
		loss = 0 // this one is only for the log, whose running total would lose all later losses beside OverflowLoss
		clear(values)
	}
	slots := max(1, len(sums)/max(1, p.set.count()*w.Plan.Width))
	return &Contribution{
		Parts:  make([][]float32, len(w.Plan.Ranges)),
		Rows:   rows,
		Loss:   min(OverflowLoss, w.Plan.Scaling.RawLoss(loss)),
		sparse: &sparseSums{columnValues{p.set, w.Plan.Width, slots, values}, extra, w},
	}, finite
}

// ExtraPart returns which of the n extra sums of a pass go to the range with a span. Each range gets the same share as
// of the model's keys, and the last one gets at least one.
func ExtraPart(n int, span param.Span, keys param.Key) (from, to int) {
	return int(param.Key(n) * span.Lo / keys), int(param.Key(n) * span.Hi / keys)
}

// sparseSums are the sums of a team in a pass.
type sparseSums struct {
	// columnValues has the rounded sums for the union of the members' columns.
	columnValues
	// extra has the sums that belong to no column (see SparsePass.Finish). It may be empty.
	extra []float64
	// workers has the pools from which both come.
	workers *SparseWorkers
}

// add adds the sums of a sibling team, and returns their memory to the pools.
func (s *sparseSums) add(other *sparseSums) {
	s.columnValues.add(&other.columnValues, &s.workers.floats)
	linalg.AddScaled(s.extra, other.extra, 1)
	other.freeExtra()
}

// freeExtra returns extra to its pool, whose buffers must be zeros.
func (s *sparseSums) freeExtra() {
	clear(s.extra)
	s.workers.sums.Put(s.extra)
}

// moveTo puts the sums into the parts of a contribution, around its scalars, and returns their keys.
func (s *sparseSums) moveTo(c *Contribution) *ColumnPartition {
	w := s.workers
	last := w.pushed[c.team]
	if !slices.Equal(last.set, s.set) {
		last = pushedKeys{s.set, w.rows.keysOf(s.set, w.current)}
		w.pushed[c.team] = last
	}
	for i, scalars := range c.Parts {
		from, to := ExtraPart(len(s.extra), w.Plan.Ranges[i].Span, w.Plan.Keys)
		if w.ExtraOf != nil && len(s.extra) > 0 {
			from, to = w.ExtraOf(w.Plan.Ranges[i].Span)
		}
		extra := s.extra[from:to]
		lo, hi := last.keys.starts[i], last.keys.starts[i+1]
		part := w.parts.Get((hi-lo)*s.slots + len(scalars) + 2*len(extra))[:0]
		for slot := range s.slots {
			part = append(part, s.slot(slot)[lo:hi]...)
		}
		c.Parts[i] = linalg.AppendWords(append(part, scalars...), extra)
	}
	c.Pool = &w.parts
	c.sparse = nil
	w.floats.Put(s.values)
	s.freeExtra()
	return last.keys
}
