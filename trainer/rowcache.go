package trainer

import (
	"slices"
	"sync"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// hostRowCache caches the rows of a host's workers under a full-batch method, renumbered to the columns that
// occur in them. With feature hashing or large ids most columns may be unused, and these are never pulled,
// summed or pushed.
type hostRowCache struct {
	host    *Host
	exact   bool               // no unused column is listed
	columns []uint32           // in use; nil if that is all or nearly all
	places  *batch.ColumnIndex // numbers those columns; nil if they are
	mu      struct {
		sync.Mutex
		workers map[param.Worker]*workerRowCache
		changed bool // a worker was added since the columns were numbered
	}
}

// workerRowCache caches as many of one worker's shards as fit in memory, and knows the columns of all of
// them.
type workerRowCache struct {
	all        *hostRowCache
	shards     []param.ShardID
	loaded     []*batch.CSR // of the first shards
	rows       []*batch.CSR // the same, with renumbered columns
	curvatures [][]float64  // by shard, at the point of the Hessian products; empty if unknown
	places     *batch.ColumnIndex
	spare      batch.RowBuffer // for shards that are not cached
	other      batch.CSR
	scratch    []float64
}

const (
	// rowCacheBytes is the memory of a host for cached rows.
	rowCacheBytes = 256 << 20
	// A model of up to fewKeys parameters is always pulled whole.
	fewKeys = 1 << 12
)

// skipsUnusedColumns reports whether workers leave out the columns that no row has. An exact Hessian needs all.
func skipsUnusedColumns(p *plan.Plan) bool {
	return p.Keys > fewKeys && (p.Job.Run.Solver == nil || !p.Job.Run.Solver.Exact)
}

func newHostRowCache(h *Host, exact bool) *hostRowCache {
	a := &hostRowCache{host: h, exact: exact}
	a.mu.workers = map[param.Worker]*workerRowCache{}
	return a
}

// read caches as many of a worker's rows as fit, and records the columns of all.
func (a *hostRowCache) read(of Assignment) error {
	p, w := a.host.config.Plan, of.Worker()
	o := &workerRowCache{all: a, shards: p.Pass(w)}
	if skipsUnusedColumns(p) {
		o.places = batch.NewColumnIndex(p.Train.Columns)
	}
	room := int64(rowCacheBytes / p.Job.Run.Workers)
	for i, id := range o.shards {
		spare := &o.spare
		if len(o.loaded) == i && room > 0 {
			spare = nil
		}
		rows, err := of.Load(id, spare)
		if err != nil {
			return err
		}
		if o.places != nil {
			o.places.Mark(rows.Columns)
		}
		if spare == nil {
			room -= rows.Bytes()
			o.loaded = append(o.loaded, rows)
		}
	}
	o.curvatures = make([][]float64, len(o.loaded))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.workers[w] = o
	a.mu.changed = true
	return nil
}

// partition renumbers the cached rows if workers were added, and returns the keys in use. No worker may be running.
func (a *hostRowCache) partition() (keys *ColumnPartition, changed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.mu.changed {
		return nil, false
	}
	a.mu.changed = false
	p := a.host.config.Plan
	a.places, a.columns = nil, nil
	if skipsUnusedColumns(p) {
		a.places = batch.NewColumnIndex(p.Train.Columns)
		for _, o := range a.mu.workers {
			a.places.Join(o.places)
		}
		a.columns = a.places.Number()
		if used := int64(len(a.columns)); used == p.Train.Columns || !a.exact && used >= p.Train.Columns/16*15 { // few would be spared
			a.places, a.columns = nil, nil
		}
	}
	used := int64(p.Keys)
	if a.places != nil {
		used = int64(len(a.columns)+1) * int64(p.Width)
	}
	if a.host.admitFullBatch(used) != nil { // the driver ends the workers
		return a.host.ranges.None(), true
	}
	var group panics.WaitGroup
	for _, o := range a.mu.workers {
		group.Go(o.place)
	}
	group.Wait()
	if a.places == nil {
		return a.host.ranges.All(), true
	}
	return a.host.ranges.Keys(append(a.columns, uint32(p.Train.Columns)), p.Width), true // with that of the bias
}

func (a *hostRowCache) of(w param.Worker) *workerRowCache {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mu.workers[w]
}

// place renumbers the columns of the cached rows.
func (o *workerRowCache) place() {
	if o.all.places == nil {
		o.rows = o.loaded
		return
	}
	o.rows = make([]*batch.CSR, len(o.loaded))
	for i, rows := range o.loaded {
		placed := *rows
		placed.Columns = o.all.places.Of(make([]uint32, 0, len(rows.Columns)), rows.Columns)
		o.rows[i] = &placed
	}
}

// load returns the rows of the worker's data shard i. They are valid until the next call.
func (o *workerRowCache) load(a Assignment, i int) (*batch.CSR, error) {
	if i < len(o.rows) {
		return o.rows[i], nil
	}
	rows, err := a.Load(o.shards[i], &o.spare)
	if err != nil {
		return nil, err
	}
	if o.all.places == nil {
		return rows, nil
	}
	columns := o.all.places.Of(o.other.Columns[:0], rows.Columns)
	o.other = *rows
	o.other.Columns = columns
	return &o.other, nil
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
