package trainer

import (
	"maps"
	"slices"
	"sync"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// hostRowCache caches the rows of a host's workers under a full-batch method, and knows which columns they have. With
// feature hashing or large ids most columns may be unused, and these are never pulled, summed or pushed.
type hostRowCache struct {
	host    *Host
	exact   bool                             // workers list only the columns that they use, even if that is nearly all
	pulled  []uint32                         // those that the host pulls, and then the tail; nil if it pulls all
	places  *batch.ColumnIndex               // numbers those columns; nil if it pulls all
	current map[param.Worker]*workerRowCache // the workers that these columns are for
	widest  int                              // the largest number of columns of one worker
	buffers sync.Pool                        // of *readBuffers
	// readsBlocks says that passes take the coded blocks of the host as they are, and not their sparse rows.
	readsBlocks bool
	always      []uint32 // columns that every worker has, whatever its rows
	tail        int      // how many columns the keys after those of the data fill; every worker has them all
	mu          struct {
		sync.Mutex
		workers  map[param.Worker]*workerRowCache // all that have been read
		replaced []*workerRowCache                // those that a running pass may still use
	}
}

// A model of up to fewKeys parameters is always pulled whole.
const fewKeys = 1 << 12

// skipsUnusedColumns reports whether workers leave out the columns that no row has. An exact Hessian needs all.
func skipsUnusedColumns(p *plan.Plan) bool {
	return p.Keys > fewKeys && (p.Job.Run.Solver == nil || !p.Job.Run.Solver.Exact)
}

// nearlyAll reports whether so many columns are in use that leaving out the others would save little.
func nearlyAll(used int, p *plan.Plan) bool { return int64(used) >= p.Train.Columns/16*15 }

func newHostRowCache(h *Host, exact bool) *hostRowCache {
	a := &hostRowCache{host: h, exact: exact, tail: 1}
	a.buffers.New = func() any { return new(readBuffers) }
	a.mu.workers = map[param.Worker]*workerRowCache{}
	return a
}

// keepsShards reports whether workers keep their sparse rows in memory. Rows that are expanded from coded blocks take
// several times the memory of these, and would push them to disk unless there is plenty.
func (a *hostRowCache) keepsShards() bool {
	const nonzeroBytes, leastBytes, shareOfMemory = 8, 256 << 20, 4
	bytes := a.host.HostedRows() * (1 + a.host.config.Plan.RowValues()) * nonzeroBytes
	return !a.host.HasBlocks() || bytes <= max(leastBytes, a.host.memory.limit/shareOfMemory)
}

// read stores a worker's rows, and records their columns.
func (a *hostRowCache) read(of Assignment) error {
	o := &workerRowCache{shards: a.host.config.Plan.Pass(of.Worker())}
	r := a.newReader(of, o)
	defer r.close()
	if err := r.prepare(); err != nil {
		o.free()
		return err
	}
	a.add(of.Worker(), o)
	return nil
}

// add records a worker that has been prepared.
func (a *hostRowCache) add(w param.Worker, o *workerRowCache) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if old := a.mu.workers[w]; old != nil {
		a.mu.replaced = append(a.mu.replaced, old)
	}
	a.mu.workers[w] = o
}

// forgetDepartedLocked frees the rows of the workers that have left the host, or that were read again.
func (a *hostRowCache) forgetDepartedLocked() {
	for w, o := range a.mu.workers {
		if !a.host.isMember(w) {
			o.free()
			delete(a.mu.workers, w)
		}
	}
	for _, o := range a.mu.replaced {
		o.free()
	}
	a.mu.replaced = nil
}

// partition returns the keys that the host pulls, if workers have come or gone since the last call.
// No worker may be running.
func (a *hostRowCache) partition() (keys *ColumnPartition, changed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forgetDepartedLocked()
	if maps.Equal(a.current, a.mu.workers) {
		return nil, false
	}
	a.current = maps.Clone(a.mu.workers)
	p, workers := a.host.config.Plan, slices.Collect(maps.Values(a.mu.workers))
	a.places, a.pulled = nil, nil
	pulled := int(p.Train.Columns) + a.tail
	if !slices.ContainsFunc(workers, func(o *workerRowCache) bool { return o.columns == nil }) {
		places := batch.NewColumnIndex(p.Train.Columns)
		for _, o := range workers {
			places.Mark(o.columns.decode())
		}
		if columns := places.Number(); !nearlyAll(len(columns), p) {
			a.places, a.pulled = places, columns
			for i := range a.tail {
				a.pulled = append(a.pulled, uint32(p.Train.Columns)+uint32(i))
			}
			pulled = len(a.pulled)
		}
	}
	parallel.Do(len(workers), len(workers)*pulled, func(i int) {
		o := workers[i]
		o.selections = nil
		if o.columns == nil {
			o.within = fullColumnSet(pulled)
		} else {
			o.within = a.setOf(o.columns.decode())
			o.within.addRun(pulled-a.tail, pulled)
		}
	})
	a.widest = 0
	for _, o := range workers {
		a.widest = max(a.widest, o.within.count())
	}
	if a.host.memory.admitFullBatch(int64(pulled)*int64(p.Width), len(workers), a.workerBytes()) != nil {
		return a.host.ranges.None(), true // the driver ends the workers
	}
	if a.places == nil {
		return a.host.ranges.All(), true
	}
	return a.host.ranges.Keys(a.pulled, p.Width), true
}

// setOf returns the set of some pulled columns, among which may be the bias. It overwrites the list.
func (a *hostRowCache) setOf(columns []uint32) columnSet {
	if a.places == nil {
		return newColumnSet(int(a.host.config.Plan.Train.Columns)+a.tail, columns)
	}
	return newColumnSet(len(a.pulled), a.places.Of(columns[:0], columns))
}

// keysOf returns the keys of a set, given those that the host pulls.
func (a *hostRowCache) keysOf(set columnSet, pulled *ColumnPartition) *ColumnPartition {
	width, n := a.host.config.Plan.Width, set.count()
	if n*width == pulled.keys() {
		return pulled
	}
	columns := set.appendPositions(make([]uint32, 0, n))
	for i := 0; i < n && a.places != nil; i++ {
		columns[i] = a.pulled[columns[i]]
	}
	return a.host.ranges.Keys(columns, width)
}

// workerBytes returns the most memory that a worker needs in a pass. It has the pulled values of its keys, and
// typically up to three sums for each, as float64s and rounded.
func (a *hostRowCache) workerBytes() int64 {
	return int64(a.widest) * int64(a.host.config.Plan.Width) * (4 + 3*(8+4))
}
