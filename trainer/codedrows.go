package trainer

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/storage/rowstore"
)

// This file keeps a large table as coded blocks between the passes of a full-batch method. A coded block (coded.Block)
// stores many rows by feature, as dictionaries and short codes, in a fraction of the memory of sparse rows. Methods
// read the blocks through Host.EachBlock, and evaluations through codedRows.withBlock.
//
// A block has consecutive shards of one worker. Its Fields have the features, and its CSR has the targets (labels,
// weights and exposures) and any nonzeros that are in no field. Training reads rows standardized, which means centered
// and scaled by datasets.scaler, whereas evaluations read them in their original units. The store (rowstore.Store) is a
// cache in memory and on disk, whose Get returns nil for an item that is absent or lost.

// BlockLoader is a ShardLoader that can also load the rows of a table as coded blocks.
type BlockLoader interface {
	// BlockRows returns the most rows of a block, or 0 if the data has no coded blocks.
	BlockRows() int64
	// LoadBlock returns the rows of consecutive shards.
	LoadBlock(ctx context.Context, shards []plan.Shard) (*coded.Block, error)
}

// codedRows keeps the training data of a full-batch method as coded blocks until the job ends, in its original units
// (docs/adr/0059-coded-blocks.md). A block is built when it is first needed, and again if the store has lost it. For
// methods without kernels for blocks, codedRows is a ShardLoader that expands them. It is safe for concurrent use.
type codedRows struct {
	// loader builds the blocks from the data.
	loader BlockLoader
	// store holds the blocks in memory or on disk. It may lose any of them.
	store *rowstore.Store
	// shards has the shards of each block. Blocks are numbered in the order of the rows.
	shards [][]plan.Shard
	// first divides the blocks among the workers: worker w has those from first[w] up to first[w+1].
	first []int
	// items has the stored form of each block, or nil if it is not stored.
	items []atomic.Pointer[rowstore.Item]
	// scaled has what is stored of each block in standardized units: nothing, its targets, or all of it if it has many
	// dense columns. See datasets.withStandardized.
	scaled []atomic.Pointer[rowstore.Item]
	mu     struct {
		sync.Mutex
		// idle has the readers that are not in use, the least recently used one first.
		idle []*blockReader
	}
}

// blockReader holds a block for one user. It stays with that block while it is idle, so that loading the block's shards
// one after another reads it only once.
type blockReader struct {
	// number is the number of the block, or -1 in a new reader.
	number int
	// block is that block in its original units.
	block *coded.Block
	// buffer is the memory for a block that is read from disk.
	buffer rowstore.Buffer[coded.Block]
	// targets is the same for the block's standardized targets (see datasets.targetsOf).
	targets rowstore.Buffer[coded.Block]
	// expander turns rows of the block into sparse rows.
	expander coded.Expander
}

// newCodedRows returns nil if the job does not keep its rows as coded blocks.
func newCodedRows(p *plan.Plan, shards ShardLoader, budget *rowstore.Budget, dir string) *codedRows {
	loader, ok := shards.(BlockLoader)
	method := p.Job.Method()
	// A method that ReadsOnce keeps the rows in a form of its own, so it would not read a stored block again.
	if !ok || !method.FullBatch() || method.ReadsOnce || loader.BlockRows() == 0 {
		return nil
	}
	// A table of fewer than plan.CodedRows (2¹⁸) rows has blocks that are too short for values to recur, so
	// dictionaries would not pay. Dense columns, which have a number in every row, need no recurring values. So the
	// quasi-Newton method (Solver.Path) gains from blocks of any length if most columns are dense.
	dense := p.Job.Run.Solver != nil && p.Job.Run.Solver.Path != nil && p.Job.Run.Solver.Path.Dense
	if !dense && p.Train.Rows < plan.CodedRows {
		return nil
	}
	c := &codedRows{loader: loader, store: budget.NewStore(dir), first: []int{0}}
	for w := range p.Job.Run.Workers {
		c.shards = append(c.shards, p.Blocks(param.Worker(w), loader.BlockRows())...)
		c.first = append(c.first, len(c.shards))
	}
	c.items = make([]atomic.Pointer[rowstore.Item], len(c.shards))
	c.scaled = make([]atomic.Pointer[rowstore.Item], len(c.shards))
	return c
}

// blockOf returns the number of the block that has a shard.
func (c *codedRows) blockOf(id param.ShardID) int {
	return sort.Search(len(c.shards), func(i int) bool { return c.shards[i][0].ID > id }) - 1
}

// areWholeBlocks reports whether some shards are exactly those of one block after another.
func (c *codedRows) areWholeBlocks(shards []plan.Shard) bool {
	for len(shards) > 0 {
		block := c.shards[c.blockOf(shards[0].ID)]
		if len(block) > len(shards) || !slices.Equal(block, shards[:len(block)]) {
			return false
		}
		shards = shards[len(block):]
	}
	return true
}

// withBlock calls use with a reader that has block n. It takes the block from the store, or else builds and stores it.
// Blocks are mostly read in order, so it prefetches the next one.
func (c *codedRows) withBlock(ctx context.Context, n int, use func(*blockReader)) (err error) {
	r := c.takeReader(n)
	if r.number != n {
		r.number = n
		r.block = rowstore.Get(c.items[n].Load(), &r.buffer)
		if n+1 < len(c.items) {
			c.items[n+1].Load().Prefetch()
		}
	}
	if r.block == nil {
		r.block, err = c.loader.LoadBlock(ctx, c.shards[n])
		if err != nil {
			return err
		}
		// The item that is replaced is nil, lost, or another goroutine's copy of the same block. Free accepts nil.
		c.items[n].Swap(c.store.Put(r.block)).Free()
	}
	use(r)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.idle = append(c.mu.idle, r)
	return nil
}

// takeReader returns the idle reader that has block n. If there is none, it returns a new reader, or the least recently
// used one if enough are idle.
func (c *codedRows) takeReader(n int) *blockReader {
	// Two workers prepare their rows on a core at a time. Each keeps its block in a reader, and one more is spare.
	const readersPerCore = preparersPerCore + 1
	c.mu.Lock()
	defer c.mu.Unlock()
	at := slices.IndexFunc(c.mu.idle, func(r *blockReader) bool { return r.number == n })
	if at < 0 && len(c.mu.idle) < readersPerCore*runtime.GOMAXPROCS(0) {
		return &blockReader{number: -1}
	}
	at = max(at, 0)
	r := c.mu.idle[at]
	c.mu.idle = slices.Delete(c.mu.idle, at, at+1)
	return r
}

// Load implements ShardLoader.
func (c *codedRows) Load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	n := c.blockOf(id)
	shard := c.shards[n][id-c.shards[n][0].ID]
	rows := cmp.Or(spare, new(batch.RowBuffer))
	err := c.withBlock(ctx, n, func(r *blockReader) {
		first := int(shard.FirstRow - r.block.FirstRow)
		r.expander.Expand(&rows.Rows, r.block, first, first+int(shard.Rows))
	})
	return &rows.Rows, err
}

// release frees the blocks of a worker that has moved to another trainer. c may be nil.
func (c *codedRows) release(w param.Worker) {
	if c == nil {
		return
	}
	for n := c.first[w]; n < c.first[w+1]; n++ {
		c.items[n].Swap(nil).Free()
		c.scaled[n].Swap(nil).Free()
	}
}

// HasBlocks reports whether the host keeps the training data as coded blocks. That is the same on all trainers.
func (h *Host) HasBlocks() bool { return h.data.coded != nil }

// EachBlock calls visit with each coded block of a worker, standardized and with class weights, as Assignment.Load
// returns its shards. Unlike there, rows of weight 0 may have nonzeros. A block is valid during the call. HasBlocks
// must be true.
func (h *Host) EachBlock(a Assignment, visit func(i int, b *coded.Block)) error {
	c := h.data.coded
	worker := a.(*activeWorker)
	first := c.first[a.Worker()]
	var buffer rowstore.Buffer[coded.Block]
	for n := first; n < c.first[a.Worker()+1]; n++ {
		err := h.data.withStandardized(a.Context(), n, &buffer, func(b *coded.Block) {
			// This counts the rows as the worker's progress, and the time since its last note as reading.
			worker.noteLoaded(b.Rows())
			visit(n-first, b)
		})
		if err != nil {
			return fmt.Errorf("load data shard %d: %w", c.shards[n][0].ID, err)
		}
	}
	return nil
}

// withStandardized calls use with block n as EachBlock gives it. To scale many columns takes far longer than a pass
// over them, so such blocks are stored with the result, and in their original units only if the evaluation needs them.
func (d *datasets) withStandardized(ctx context.Context, n int, buffer *rowstore.Buffer[coded.Block],
	use func(*coded.Block)) error {
	// The threshold weighs scaling in every pass against building the block once more for the evaluation. In the
	// statistics of the data, Dense says that it is a table of many numeric columns.
	const manyColumns = 16
	c := d.coded
	if s := d.config.Plan.Train.Statistics; s == nil || !s.Dense || len(s.Columns) < manyColumns {
		return c.withBlock(ctx, n, func(r *blockReader) {
			use(&coded.Block{CSR: d.targetsOf(r), Fields: d.scaler.ApplyToFields(r.block)})
		})
	}
	b := rowstore.Get(c.scaled[n].Load(), buffer)
	if n+1 < len(c.scaled) {
		c.scaled[n+1].Load().Prefetch()
	}
	if b == nil {
		raw, err := c.loader.LoadBlock(ctx, c.shards[n])
		if err != nil {
			return err
		}
		b = &coded.Block{CSR: d.scaler.ApplyToTargets(&d.weighClasses(raw).CSR), Fields: d.scaler.ApplyToFields(raw)}
		c.scaled[n].Swap(c.store.Put(b)).Free()
	}
	use(b)
	return nil
}

// BlockRows returns the most rows that LoadSetBlock takes, or 0 if it cannot be used. h.data.unweighted loads the
// training data without class weights.
func (h *Host) BlockRows() int64 {
	if loader, ok := h.data.unweighted.(BlockLoader); ok {
		return loader.BlockRows()
	}
	return 0
}

// LoadSetBlock returns consecutive shards of the training data as one block, in their original units. It is for methods
// that read their rows only once, so the block is not stored. set says whether the caller wants the training rows or
// the holdout. That decides only about the class weights: the holdout gets them if early stopping uses the weighted
// loss (Plan.WeighsStop).
func (h *Host) LoadSetBlock(a Assignment, set plan.Set, shards []plan.Shard) (*coded.Block, error) {
	b, err := h.data.unweighted.(BlockLoader).LoadBlock(a.Context(), shards)
	if err != nil {
		return nil, fmt.Errorf("load data shard %d: %w", shards[0].ID, err)
	}
	a.(*activeWorker).noteLoaded(b.Rows())
	if set == plan.SetTrain || h.config.Plan.WeighsStop() {
		b = h.data.weighClasses(b)
	}
	return b, nil
}

// targetsOf returns the standardized labels, weights and exposures of a reader's block. They are stored if computing
// them would take a good part of each pass. That is so with an offset or with class weights. An offset is a column
// (data.offset) that is added to the margin, and that ApplyToTargets has to move out of the features.
func (d *datasets) targetsOf(r *blockReader) batch.CSR {
	item := &d.coded.scaled[r.number]
	if stored := rowstore.Get(item.Load(), &r.targets); stored != nil {
		return stored.CSR
	}
	rows := d.scaler.ApplyToTargets(&d.weighClasses(r.block).CSR)
	if j := d.config.Plan.Job; j.Data.Offset != nil || j.Model.ClassWeight != "" {
		item.Swap(d.coded.store.Put(&coded.Block{CSR: rows})).Free()
	}
	return rows
}

// weighClasses returns a block with the class weights of the job, if it has any.
func (d *datasets) weighClasses(b *coded.Block) *coded.Block {
	p := d.config.Plan
	weights := p.ClassWeights()
	if weights == nil {
		return b
	}
	return &coded.Block{CSR: *ClassWeighted(&b.CSR, p.Train.LabelValues(), weights), Fields: b.Fields}
}
