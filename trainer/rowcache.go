package trainer

import (
	"slices"
	"sync"

	"parley/internal/batch"
	"parley/internal/panics"
	"parley/internal/param"
	"parley/internal/plan"
)

// hostRowCache caches the rows of a host's workers under a full-batch method, renumbered to the columns that
// occur in them. With feature hashing or large ids most columns may be unused, and these are never pulled,
// summed or pushed.
type hostRowCache struct {
	host    *Host
	columns []uint32           // that there are; nil: all of the data's, or nearly so
	places  *batch.ColumnIndex // of the columns, nil with them
	mu      struct {
		sync.Mutex
		workers map[param.Worker]*workerRowCache
		news    bool // a worker's columns are not among those above yet
	}
}

// workerRowCache caches as many of one worker's shards as fit in memory, and knows the columns of all of
// them.
type workerRowCache struct {
	all        *hostRowCache
	shards     []param.ShardID
	loaded     []*batch.CSR // of the first shards
	rows       []*batch.CSR // the same, with the places of their columns
	curvatures [][]float64  // of rows, at the point that products are of; empty: not known
	places     *batch.ColumnIndex
	spare      batch.RowBuffer // of a shard behind those
	other      batch.CSR
	scratch    []float64
}

const (
	// rowCacheBytes is the memory for rows that a host's workers go over again and again.
	rowCacheBytes = 256 << 20
	// fewKeys is the size of a model up to which workers go over all keys.
	fewKeys = 1 << 12
)

// skipsUnusedColumns reports whether workers leave out the columns that no row has. An exact Hessian is of all.
func skipsUnusedColumns(p *plan.Plan) bool {
	return p.Keys > fewKeys && (p.Job.Run.Solver == nil || !p.Job.Run.Solver.Exact)
}

func newHostRowCache(h *Host) *hostRowCache {
	a := &hostRowCache{host: h}
	a.mu.workers = map[param.Worker]*workerRowCache{}
	return a
}

// read keeps what it can of a worker's rows, and finds out which columns they have.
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
	a.mu.workers[w], a.mu.news = o, true
	return nil
}

// partition returns the keys of all workers' columns, and has their rows refer to them. It is
// called when none of them is being read.
func (a *hostRowCache) partition() (keys *ColumnPartition, news bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.mu.news {
		return nil, false
	}
	a.mu.news = false
	p := a.host.config.Plan
	a.places, a.columns = nil, nil
	if skipsUnusedColumns(p) {
		a.places = batch.NewColumnIndex(p.Train.Columns)
		for _, o := range a.mu.workers {
			a.places.Join(o.places)
		}
		if a.columns = a.places.Number(); int64(len(a.columns)) >= p.Train.Columns/16*15 { // few would be spared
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

// place has the rows that are kept refer to the places of their columns.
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

// trialCurvatures returns where to note the curves of shard i's rows at a trial point: if the method
// accepts it, products are of this point until the next one is tried. It is nil for rows that
// are not kept.
func (o *workerRowCache) trialCurvatures(model HessianMultiplier, i int, rows *batch.CSR) []float64 {
	if i >= len(o.curvatures) {
		return nil
	}
	return curvatureBuffer(&o.curvatures[i], model, rows)
}

// curvatureBuffer returns the memory for the curves of rows.
func curvatureBuffer(curves *[]float64, model HessianMultiplier, rows *batch.CSR) []float64 {
	n := rows.Rows() * model.Curves()
	*curves = slices.Grow((*curves)[:0], n)[:n]
	return *curves
}

// invalidateCurvatures says that products will be of another point.
func (o *workerRowCache) invalidateCurvatures() {
	for i := range o.curvatures {
		o.curvatures[i] = o.curvatures[i][:0]
	}
}

// curvaturesAt returns the curves at a point of the rows that load has returned for shard i.
func (o *workerRowCache) curvaturesAt(model HessianMultiplier, i int, rows *batch.CSR, point []float32) []float64 {
	curves := &o.scratch
	if i < len(o.curvatures) {
		curves = &o.curvatures[i]
		if len(*curves) > 0 {
			return *curves
		}
	}
	model.Curve(curvatureBuffer(curves, model, rows), rows, point)
	return *curves
}
