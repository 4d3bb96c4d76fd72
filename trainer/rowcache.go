package trainer

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file decides which parameters a host, which runs a job's workers on one trainer, pulls for a pass of a
// full-batch method. A column is a feature of the model, and has Plan.Width keys, or parameters. The data has
// Plan.Train.Columns of them. The tail is the keys after these, such as the biases, and counts as further columns here.
//
// Columns are numbered in three ways: as in the model, by their position in the list that the host pulls, and from 0
// within each worker. A columnSet is a bitmap of the positions. Each worker has a workerRowCache, whose columns lists
// the model's numbers of those that its rows use, or is nil for all.

// hostRowCache caches the rows of a host's workers under a full-batch method, and knows which columns they have. With
// feature hashing or large ids most columns may be unused, and these are never pulled, summed or pushed.
//
// It belongs to a SparseWorkers. Workers are added concurrently as they prepare. Between passes, the driver's goroutine
// calls partition, which sets pulled, places, current and widest. Passes only read these.
type hostRowCache struct {
	// host loads the rows, and has the store for them.
	host *Host
	// exact says that a worker lists only the columns that it uses, even if that is nearly all.
	exact bool
	// readsBlocks says that passes take the coded blocks of the host as they are, and not their sparse rows.
	readsBlocks bool
	// always has the columns that every worker has, whatever its rows.
	always []uint32
	// tail is how many columns the keys after those of the data fill, such as 1 for the biases. Every worker has them
	// all.
	tail int

	// pulled has the columns that the host pulls, and then those of the tail. It is nil if the host pulls all.
	pulled []uint32
	// places gives the position of a column in pulled. It is nil if pulled is.
	places *batch.ColumnIndex
	// current has the workers for which pulled was computed.
	current map[param.Worker]*workerRowCache
	// widest is the largest number of columns of one of these workers.
	widest int

	// lastColumns has the columns of the nonzeros of the shard that was kept last.
	lastColumns atomic.Pointer[[]uint32]
	// buffers is a pool of *readBuffers.
	buffers sync.Pool
	mu      struct {
		sync.Mutex
		// workers has all workers that have been prepared and not yet forgotten.
		workers map[param.Worker]*workerRowCache
		// replaced has the former caches of workers that were prepared again. A running pass may still use them.
		replaced []*workerRowCache
	}
}

// fewKeys is the number of parameters up to which a model is always pulled whole. A vector of them has at most 16 KiB,
// so renumbering the columns of all rows would save little.
const fewKeys = 1 << 12

// skipsUnusedColumns reports whether workers leave out the columns that no row has. An Exact solver, for which they
// send the whole Hessian, needs all.
func skipsUnusedColumns(p *plan.Plan) bool {
	return p.Keys > fewKeys && (p.Job.Run.Solver == nil || !p.Job.Run.Solver.Exact)
}

// nearlyAll reports whether so many columns are in use that leaving out the others would save little. That is so from
// 15 of 16 columns on.
func nearlyAll(used int, p *plan.Plan) bool { return int64(used) >= p.Train.Columns/16*15 }

// newHostRowCache returns an empty cache whose tail has only the biases.
func newHostRowCache(h *Host, exact bool) *hostRowCache {
	a := &hostRowCache{host: h, exact: exact, tail: 1}
	a.buffers.New = func() any { return new(readBuffers) }
	a.mu.workers = map[param.Worker]*workerRowCache{}
	return a
}

// keepsShards reports whether workers keep their sparse rows in memory. Rows that are expanded from coded blocks take
// several times the memory of these, and would push them to disk unless there is plenty.
func (c *hostRowCache) keepsShards() bool {
	const (
		nonzeroBytes  = 4 + 4     // a column and a value
		leastBytes    = 256 << 20 // are allowed in any case, also if the limit is unknown
		shareOfMemory = 4         // a quarter of the limit counts as plenty
	)
	// RowValues is the mean number of nonzeros in a row.
	bytes := c.host.HostedRows() * (1 + c.host.config.Plan.RowValues()) * nonzeroBytes
	return !c.host.HasBlocks() || bytes <= max(leastBytes, c.host.memory.limit/shareOfMemory)
}

// read stores a worker's rows, and records their columns.
func (c *hostRowCache) read(of Assignment) error {
	// Pass lists all shards of the worker. The reader's prepare loads them, and fills o.
	o := &workerRowCache{shards: c.host.config.Plan.Pass(of.Worker())}
	r := c.newReader(of, o)
	defer r.close()
	if err := r.prepare(); err != nil {
		o.free()
		return err
	}
	c.add(of.Worker(), o)
	return nil
}

// add records a worker that has been prepared.
func (c *hostRowCache) add(w param.Worker, o *workerRowCache) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.mu.workers[w]; old != nil {
		c.mu.replaced = append(c.mu.replaced, old)
	}
	c.mu.workers[w] = o
}

// forgetDepartedLocked frees the rows of the workers that have left the host, or that were read again.
func (c *hostRowCache) forgetDepartedLocked() {
	for w, o := range c.mu.workers {
		if !c.host.isMember(w) {
			o.free()
			delete(c.mu.workers, w)
		}
	}
	for _, o := range c.mu.replaced {
		o.free()
	}
	c.mu.replaced = nil
}

// partition returns the keys that the host pulls, if workers have come or gone since the last call.
// No worker may be running.
func (c *hostRowCache) partition() (keys *ColumnPartition, changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetDepartedLocked()
	if maps.Equal(c.current, c.mu.workers) {
		return nil, false
	}
	c.current = maps.Clone(c.mu.workers)
	p := c.host.config.Plan
	workers := slices.Collect(maps.Values(c.mu.workers))
	c.places = nil
	c.pulled = nil
	pulled := int(p.Train.Columns) + c.tail
	// The host pulls the union of its workers' columns, unless one of them has all, or the union has nearly all.
	if !slices.ContainsFunc(workers, func(o *workerRowCache) bool { return o.columns == nil }) {
		// A worker's list of columns is stored in encoded form. Mark adds columns to the index, and Number gives them
		// their positions and returns them in ascending order.
		places := batch.NewColumnIndex(p.Train.Columns)
		var marking sync.Mutex
		parallel.Do(len(workers), len(workers)*pulled, func(i int) {
			columns := workers[i].columns.decode()
			marking.Lock()
			defer marking.Unlock()
			places.Mark(columns)
		})
		if columns := places.Number(); !nearlyAll(len(columns), p) {
			c.places = places
			c.pulled = columns
			for i := range c.tail {
				c.pulled = append(c.pulled, uint32(p.Train.Columns)+uint32(i))
			}
			pulled = len(c.pulled)
		}
	}
	// The positions of the pulled columns have changed, so each worker's pulledSet, the positions of its own columns
	// and of the tail, is made again. Its selections, the subsets that the Gibbs sampler updates, are made again when
	// they are next needed.
	parallel.Do(len(workers), len(workers)*pulled, func(i int) {
		o := workers[i]
		o.selections = nil
		if o.columns == nil {
			o.pulledSet = fullColumnSet(pulled)
		} else {
			o.pulledSet = c.setOf(o.columns.decode())
			o.pulledSet.addRun(pulled-c.tail, pulled)
		}
	})
	c.widest = 0
	for _, o := range workers {
		c.widest = max(c.widest, o.pulledSet.count())
	}
	// A round that does not fit in memory fails the job. A ColumnPartition is a list of columns split by range, and
	// host.ranges makes that of none, of all or of some.
	if c.host.memory.admitFullBatch(int64(pulled)*int64(p.Width), len(workers), c.workerBytes()) != nil {
		return c.host.ranges.None(), true // the driver ends the workers
	}
	if c.places == nil {
		return c.host.ranges.All(), true
	}
	return c.host.ranges.Keys(c.pulled, p.Width), true
}

// setOf returns the set of some pulled columns, among which may be the bias. It overwrites the list.
func (c *hostRowCache) setOf(columns []uint32) columnSet {
	if c.places == nil {
		return newColumnSet(int(c.host.config.Plan.Train.Columns)+c.tail, columns)
	}
	// Of turns the model's numbers into positions. The bias, which is beyond the data's columns, gets the first of the
	// tail.
	return newColumnSet(len(c.pulled), c.places.Of(columns[:0], columns))
}

// keysOf returns the keys of a set, given those that the host pulls.
func (c *hostRowCache) keysOf(set columnSet, pulled *ColumnPartition) *ColumnPartition {
	width := c.host.config.Plan.Width
	n := set.count()
	if n*width == pulled.keyCount() {
		return pulled
	}
	columns := set.appendPositions(make([]uint32, 0, n))
	for i := 0; i < n && c.places != nil; i++ {
		columns[i] = c.pulled[columns[i]]
	}
	return c.host.ranges.Keys(columns, width)
}

// workerBytes returns the most memory that a worker needs in a pass. It has the pulled values of its keys, and
// typically up to three sums for each, as float64s and rounded.
func (c *hostRowCache) workerBytes() int64 {
	return int64(c.widest) * int64(c.host.config.Plan.Width) * (4 + 3*(8+4))
}
