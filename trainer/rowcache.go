package trainer

import (
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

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
	columns []uint32                         // those that the host pulls, and then the bias; nil if it pulls all
	places  *batch.ColumnIndex               // numbers those columns; nil if it pulls all
	current map[param.Worker]*workerRowCache // the workers that these columns are for
	widest  int                              // the largest number of columns of one worker
	bytes   atomic.Int64                     // of the cached rows
	budget  int64                            // the limit on bytes
	buffers sync.Pool                        // of *shardBuffers
	mu      struct {
		sync.Mutex
		workers map[param.Worker]*workerRowCache // all that have been read
	}
}

// workerRowCache caches as many of one worker's shards as fit in memory, renumbered to the columns of all its shards.
type workerRowCache struct {
	shards     []param.ShardID
	rows       []*batch.CSR       // of the first shards
	bytes      int64              // of these
	places     *batch.ColumnIndex // numbers the worker's columns; nil if it has all
	within     columnSet          // its columns and the bias, among those that the host pulls
	curvatures [][]float64        // each shard's second derivatives for Hessian products; empty if unknown
	scratch    []float64
	selections []columnSelection // for tasks of param.Blocks; nil until they are needed
}

// shardBuffers is the memory for a shard that is not cached.
type shardBuffers struct {
	loaded batch.RowBuffer
	placed batch.CSR
}

// A model of up to fewKeys parameters is always pulled whole.
const fewKeys = 1 << 12

// rowCacheBytes returns the memory of a host for cached rows. A host with more cores gets more of the rows, and reading
// them back from disk in every pass would cost each core a quarter of its time. The cache grows only where the node's
// memory limit is known, and to an eighth of it.
func rowCacheBytes(cores int, limit int64) int64 {
	const least, perCore, most = 256 << 20, 128 << 20, 4 << 30
	return max(least, min(int64(cores)*perCore, limit/8, most))
}

// skipsUnusedColumns reports whether workers leave out the columns that no row has. An exact Hessian needs all.
func skipsUnusedColumns(p *plan.Plan) bool {
	return p.Keys > fewKeys && (p.Job.Run.Solver == nil || !p.Job.Run.Solver.Exact)
}

// nearlyAll reports whether so many columns are in use that leaving out the others would save little.
func nearlyAll(used int, p *plan.Plan) bool { return int64(used) >= p.Train.Columns/16*15 }

func newHostRowCache(h *Host, exact bool) *hostRowCache {
	a := &hostRowCache{host: h, exact: exact, budget: rowCacheBytes(runtime.GOMAXPROCS(0), h.memory.limit)}
	a.buffers.New = func() any { return new(shardBuffers) }
	a.mu.workers = map[param.Worker]*workerRowCache{}
	return a
}

// read caches as many of a worker's rows as fit, and records the columns of all.
func (a *hostRowCache) read(of Assignment) error {
	p, w := a.host.config.Plan, of.Worker()
	o := &workerRowCache{shards: p.Pass(w)}
	if skipsUnusedColumns(p) {
		o.places = batch.NewColumnIndexAmong(p.Train.Columns, p.Job.Run.Workers)
	}
	buffers := a.buffers.Get().(*shardBuffers)
	defer a.buffers.Put(buffers)
	for i, id := range o.shards {
		spare := &buffers.loaded
		if len(o.rows) == i && a.hasRoom(o) {
			spare = nil
		}
		rows, err := of.Load(id, spare)
		if err != nil {
			a.bytes.Add(-o.bytes)
			return err
		}
		if o.places != nil {
			o.places.Mark(rows.Columns)
		}
		if spare == nil {
			o.bytes += rows.Bytes()
			a.bytes.Add(rows.Bytes())
			o.rows = append(o.rows, rows)
		}
	}
	if o.places != nil {
		if used := len(o.places.Number()); int64(used) == p.Train.Columns || !a.exact && nearlyAll(used, p) {
			o.places = nil
		}
	}
	for i, rows := range o.rows {
		o.rows[i] = o.placed(rows, new(batch.CSR))
	}
	o.curvatures = make([][]float64, len(o.rows))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forgetLocked(w)
	a.mu.workers[w] = o
	return nil
}

// hasRoom reports whether a worker may cache another shard. The workers of the host share its memory evenly, so that
// they take about the same time for a pass.
func (a *hostRowCache) hasRoom(o *workerRowCache) bool {
	return o.bytes < a.budget/int64(a.host.hosted()) && a.bytes.Load() < a.budget
}

func (a *hostRowCache) forgetLocked(w param.Worker) {
	if o := a.mu.workers[w]; o != nil {
		a.bytes.Add(-o.bytes)
		delete(a.mu.workers, w)
	}
}

// partition returns the keys that the host pulls, if workers have come or gone since the last call.
// No worker may be running.
func (a *hostRowCache) partition() (keys *ColumnPartition, changed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for w := range a.mu.workers {
		if !a.host.isMember(w) {
			a.forgetLocked(w)
		}
	}
	if maps.Equal(a.current, a.mu.workers) {
		return nil, false
	}
	a.current = maps.Clone(a.mu.workers)
	p, workers := a.host.config.Plan, slices.Collect(maps.Values(a.mu.workers))
	a.places, a.columns = nil, nil
	pulled := int(p.Train.Columns) + 1
	if !slices.ContainsFunc(workers, func(o *workerRowCache) bool { return o.places == nil }) {
		places := batch.NewColumnIndexAmong(p.Train.Columns, p.Job.Run.Workers)
		for _, o := range workers {
			places.Join(o.places)
		}
		if columns := places.Number(); !nearlyAll(len(columns), p) {
			a.places, a.columns = places, append(columns, uint32(p.Train.Columns))
			pulled = len(a.columns)
		}
	}
	if a.host.admitFullBatch(int64(pulled)*int64(p.Width)) != nil { // the driver ends the workers
		return a.host.ranges.None(), true
	}
	parallel.Do(len(workers), len(workers)*pulled, func(i int) {
		o := workers[i]
		o.selections = nil
		if o.places == nil {
			o.within = fullColumnSet(pulled)
		} else {
			o.within = a.setOf(append(o.places.Number(), uint32(p.Train.Columns)))
		}
	})
	a.widest = 0
	for _, o := range workers {
		a.widest = max(a.widest, o.within.count())
	}
	if a.places == nil {
		return a.host.ranges.All(), true
	}
	return a.host.ranges.Keys(a.columns, p.Width), true
}

// setOf returns the set of some pulled columns, among which may be the bias. It overwrites the list.
func (a *hostRowCache) setOf(columns []uint32) columnSet {
	if a.places == nil {
		return newColumnSet(int(a.host.config.Plan.Train.Columns)+1, columns)
	}
	return newColumnSet(len(a.columns), a.places.Of(columns[:0], columns))
}

// keysOf returns the keys of a set, given those that the host pulls.
func (a *hostRowCache) keysOf(set columnSet, pulled *ColumnPartition) *ColumnPartition {
	width, n := a.host.config.Plan.Width, set.count()
	if n*width == pulled.keys() {
		return pulled
	}
	columns := set.appendPositions(make([]uint32, 0, n))
	for i := 0; i < n && a.places != nil; i++ {
		columns[i] = a.columns[columns[i]]
	}
	return a.host.ranges.Keys(columns, width)
}

// placed returns rows with their columns renumbered to the worker's own numbering. It may use the memory of dst.
func (o *workerRowCache) placed(rows, dst *batch.CSR) *batch.CSR {
	if o.places == nil {
		return rows
	}
	columns := o.places.Of(dst.Columns[:0], rows.Columns)
	*dst = *rows
	dst.Columns = columns
	return dst
}

// load returns the rows of the worker's data shard i. They are valid until the buffers are used again.
func (o *workerRowCache) load(a Assignment, i int, buffers *shardBuffers) (*batch.CSR, error) {
	if i < len(o.rows) {
		return o.rows[i], nil
	}
	rows, err := a.Load(o.shards[i], &buffers.loaded)
	if err != nil {
		return nil, err
	}
	return o.placed(rows, &buffers.placed), nil
}

// trialCurvatures returns the buffer for the curvatures of shard i at a trial point, or nil if the shard is not cached.
// If the point is accepted, the following Hessian products use them.
func (o *workerRowCache) trialCurvatures(model HessianMultiplier, i int, rows *batch.CSR) []float64 {
	if i >= len(o.curvatures) {
		return nil
	}
	return curvatureBuffer(&o.curvatures[i], model, rows)
}

// curvatureBuffer returns the memory for the curvatures of rows.
func curvatureBuffer(curvatures *[]float64, model HessianMultiplier, rows *batch.CSR) []float64 {
	n := rows.Rows() * model.RowHessianSize()
	*curvatures = slices.Grow((*curvatures)[:0], n)[:n]
	return *curvatures
}

// invalidateCurvatures discards the cached curvatures when the point changes.
func (o *workerRowCache) invalidateCurvatures() {
	for i := range o.curvatures {
		o.curvatures[i] = o.curvatures[i][:0]
	}
}

// curvaturesAt returns the curvatures at a point of the rows that load has returned for shard i.
func (o *workerRowCache) curvaturesAt(model HessianMultiplier, i int, rows *batch.CSR, point []float32) []float64 {
	curvatures := &o.scratch
	if i < len(o.curvatures) {
		curvatures = &o.curvatures[i]
		if len(*curvatures) > 0 {
			return *curvatures
		}
	}
	model.RowHessians(curvatureBuffer(curvatures, model, rows), rows, point)
	return *curvatures
}
