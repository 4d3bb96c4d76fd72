package trainer

import (
	"bytes"
	"encoding/binary"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/storage/rowstore"
)

// This file has one worker's part of a hostRowCache. When the worker prepares, a workerReader finds the columns that
// its rows use. In each pass (SparsePass), another one supplies the rows with these columns renumbered. It takes them
// from the host's store if it can, and otherwise loads them again.
//
// This serves full-batch methods on sparse rows. A column is a feature of the model, and a worker computes with only
// those that its rows use. The host, which runs the job on this trainer, pulls the columns of all its workers, and the
// tail, which is the parameters after the last column. Its store (rowstore.Store) is a cache in memory and on disk.
// Putting a value returns an item, or nil if there is no room, and Get returns nil if the item is nil or lost.
//
// Rows come as shards of sparse rows or, if the method readsBlocks, as the coded blocks that the host keeps. A stored
// shard is wrapped in a coded.Block too, with only its CSR set. A point is a value of the parameters, and curvatures
// are the second derivatives of the rows' losses there.

// workerRowCache has what one worker keeps in the host's store between passes. A worker numbers the columns of its own
// rows from 0, and these numbers are their places.
type workerRowCache struct {
	// shards are the worker's shards, in the order of a pass.
	shards []param.ShardID
	// items has each shard with its columns replaced by their places. If the method reads coded blocks, which the host
	// keeps, it has only a placeList for each block. An element is nil if nothing is stored.
	items []*rowstore.Item
	// columns has the worker's columns. It is nil if the worker has all, which are then their own places.
	columns columnList
	// pulledSet has its columns and the tail, as positions among those that the host pulls.
	pulledSet columnSet
	// curvatures has the second derivatives of the rows' losses, for Hessian-vector products. It has an element for
	// each of the first shards that fitted into memory, which is empty if they are unknown at the current point.
	curvatures [][]float64
	// scratch is the memory for the curvatures of another shard, which are computed in each pass.
	scratch []float64
	// hessians has the worker's exact Hessian for each model of a pass, if these are the same at all points.
	hessians [][]float64
	// hessianTask is the task of that pass, whose folds decide which rows each Hessian has.
	hessianTask param.FullBatchTask
	// selections has the subsets of the worker's columns that the passes of the Gibbs sampler update. It is nil until
	// they are needed.
	selections []columnSelection
}

// placeList has the place of each column that a coded block mentions, in the order of coded.Block.AppendColumns.
type placeList []uint32

// Code implements rowstore.Value.
func (l *placeList) Code(c *rowstore.Codec) { rowstore.Array(c, (*[]uint32)(l)) }

// columnList has ascending columns, as varints of their differences. They mostly take one byte each.
type columnList []byte

// newColumnList encodes ascending columns. It reserves an eighth more than one byte for each.
func newColumnList(columns []uint32) columnList {
	list := make(columnList, 0, len(columns)*9/8)
	last := uint32(0)
	for _, column := range columns {
		list = binary.AppendUvarint(list, uint64(column-last))
		last = column
	}
	return list
}

// decode returns the columns, with room for one more. The result is nil if l is.
func (l columnList) decode() []uint32 {
	if l == nil {
		return nil
	}
	columns := make([]uint32, 0, len(l)+1)
	column := uint32(0)
	shift := 0
	for _, b := range l {
		column += uint32(b&0x7F) << (shift & 31)
		shift += 7
		if b < 0x80 {
			columns = append(columns, column)
			shift = 0
		}
	}
	return columns
}

// workerReader reads the rows of a worker during one pass, or while it prepares.
type workerReader struct {
	// hostRowCache has the host and the settings that all workers share.
	*hostRowCache
	// workerRowCache has what is stored for this worker.
	*workerRowCache
	// readBuffers is borrowed from the pool of the hostRowCache until close.
	*readBuffers

	// assignment is the worker, through which shards are loaded.
	assignment Assignment
	// index gives the places of the worker's columns. It is nil until it is needed.
	index *batch.ColumnIndex
}

// readBuffers is the memory for rows that the store does not have in memory.
type readBuffers struct {
	// loaded is for a shard from the loader.
	loaded batch.RowBuffer
	// storedShard is for a shard from the store's file.
	storedShard rowstore.Buffer[coded.Block]
	// storedPlaces is for a block's places from the store's file.
	storedPlaces rowstore.Buffer[placeList]
	// listed is for the columns or the places of one shard or block.
	listed []uint32
}

// newReader returns a reader of a worker's rows, which must be closed.
func (c *hostRowCache) newReader(of Assignment, o *workerRowCache) *workerReader {
	return &workerReader{
		hostRowCache:   c,
		workerRowCache: o,
		assignment:     of,
		readBuffers:    c.buffers.Get().(*readBuffers),
	}
}

// close returns the reader's buffers to the pool.
func (r *workerReader) close() { r.buffers.Put(r.readBuffers) }

// newWorkerIndex returns an empty index for the columns of one worker, sized for its expected number of nonzeros. Mark
// adds columns to an index, Number ranks and returns them, and Of then translates columns to their ranks.
func newWorkerIndex(p *plan.Plan) *batch.ColumnIndex {
	return batch.NewColumnIndexFor(p.Train.Columns, p.Train.Rows/int64(p.Job.Run.Workers)*p.RowValues())
}

// prepare reads all rows of the worker, and finds its columns.
func (r *workerReader) prepare() (err error) {
	p := r.host.config.Plan
	mark := func([]uint32) {}
	// Small models, and solvers that need the whole Hessian, keep all columns. always has those that the method wants
	// every worker to have.
	if skipsUnusedColumns(p) {
		r.index = newWorkerIndex(p)
		mark = r.index.Mark
		mark(r.always)
	}
	if r.readsBlocks {
		err = r.host.EachBlock(r.assignment, func(_ int, b *coded.Block) {
			r.items = append(r.items, nil)
			r.listed = b.AppendColumns(r.listed[:0])
			mark(r.listed)
		})
	} else {
		err = r.readShards(mark)
	}
	if err != nil || r.index == nil {
		return err
	}
	used := r.index.Number()
	// Renumbering would save little if nearly all columns are used (15 of 16), so it is then done only if the method
	// asks for the exact list.
	if int64(len(used)) == p.Train.Columns || !r.exact && nearlyAll(len(used), p) {
		return nil
	}
	r.columns = newColumnList(used)
	// The shards were stored with their original columns. Those that are still in memory are stored again with places,
	// and the first pass loads the others again.
	for i, item := range r.items {
		r.items[i] = nil
		if b := rowstore.Get(item, &r.storedShard); b != nil && item.InMemory() {
			r.items[i] = r.host.store.Put(b.WithColumns(r.placesOf(nil, b.Columns)))
		}
		item.Free()
	}
	return nil
}

// readShards passes the columns of all shards to mark, and keeps the first shards as far as they fit into memory. The
// others are stored by the first pass, when their places are known.
func (r *workerReader) readShards(mark func([]uint32)) error {
	r.items = make([]*rowstore.Item, len(r.shards))
	// keeps is false if the host has the rows as coded blocks too, and too little memory for both forms.
	keeps := r.keepsShards()
	for i, id := range r.shards {
		rows, err := r.assignment.Load(id, &r.loaded)
		if err != nil {
			return err
		}
		mark(rows.Columns)
		// curvatures has an element for each shard that was kept. The next one is kept only while all were.
		if keeps && len(r.curvatures) == i {
			r.items[i] = r.host.store.PutInMemory(&coded.Block{CSR: r.copyToKeep(rows)})
		}
		if r.items[i] != nil {
			r.curvatures = append(r.curvatures, nil)
		}
	}
	return nil
}

// copyToKeep returns a copy of a shard that outlives the reader's buffers. The shards of a dense matrix all have the
// same columns, so they share one list of them, which also stays in the processor's cache.
func (c *hostRowCache) copyToKeep(rows *batch.CSR) batch.CSR {
	kept := *rows
	kept.Labels = slices.Clone(rows.Labels)
	kept.Offsets = slices.Clone(rows.Offsets)
	kept.Values = slices.Clone(rows.Values)
	kept.Weights = slices.Clone(rows.Weights)
	kept.Exposure = slices.Clone(rows.Exposure)
	kept.Folds = slices.Clone(rows.Folds)
	kept.Groups = slices.Clone(rows.Groups)
	if last := c.lastColumns.Load(); last != nil && bytes.HasPrefix(buffer.View[byte](*last), buffer.View[byte](rows.Columns)) {
		kept.Columns = slices.Clip((*last)[:len(rows.Columns)])
		return kept
	}
	kept.Columns = slices.Clone(rows.Columns)
	c.lastColumns.Store(new(kept.Columns))
	return kept
}

// placesOf appends the places of some of the worker's columns.
func (r *workerReader) placesOf(dst, columns []uint32) []uint32 {
	if r.index == nil {
		r.index = newWorkerIndex(r.host.config.Plan)
		r.index.Mark(r.columns.decode())
		r.index.Number()
	}
	return r.index.Of(dst, columns)
}

// shard returns the worker's shard i, with places for columns. It is valid until the next call.
func (r *workerReader) shard(i int) (*batch.CSR, error) {
	// Shards on disk are prefetched so far ahead. A longer distance hides a slower disk, but holds more in the page
	// cache.
	const shardsAhead = 8
	if i+shardsAhead < len(r.items) {
		r.items[i+shardsAhead].Prefetch()
	}
	if b := rowstore.Get(r.items[i], &r.storedShard); b != nil {
		return &b.CSR, nil
	}
	rows, err := r.assignment.Load(r.shards[i], &r.loaded)
	if err != nil {
		return nil, err
	}
	b := &coded.Block{CSR: *rows}
	if r.columns != nil {
		r.listed = r.placesOf(r.listed[:0], rows.Columns)
		b.Columns = r.listed
	}
	if !r.host.HasBlocks() { // expanding a block again is as fast as reading its sparse rows from disk
		r.items[i] = r.host.store.PutOnDisk(b)
	}
	return &b.CSR, nil
}

// placeBlock returns the worker's coded block i with places for columns. It is valid until the next call.
func (r *workerReader) placeBlock(i int, b *coded.Block) *coded.Block {
	if r.columns == nil {
		return b
	}
	places := rowstore.Get(r.items[i], &r.storedPlaces)
	if places == nil {
		r.listed = b.AppendColumns(r.listed[:0])
		places = new(placeList(r.placesOf(nil, r.listed)))
		r.items[i] = r.host.store.Put(places)
	}
	return b.WithColumns(*places)
}

// free removes the worker's items from the store.
func (o *workerRowCache) free() {
	for _, item := range o.items {
		item.Free()
	}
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
	*curvatures = buffer.Resize(*curvatures, rows.Rows()*model.RowHessianSize())
	return *curvatures
}

// invalidateCurvatures discards the cached curvatures when the point changes.
func (o *workerRowCache) invalidateCurvatures() {
	for i := range o.curvatures {
		o.curvatures[i] = o.curvatures[i][:0]
	}
}

// curvaturesAt returns the curvatures at a point of the rows that workerReader.shard has returned for shard i. It
// computes them, unless they are cached.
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
