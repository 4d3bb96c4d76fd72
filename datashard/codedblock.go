package datashard

import (
	"context"
	"slices"

	"parley/datashard/format"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/coded"
)

// This file loads the rows of a table as coded blocks (docs/adr/0059-coded-blocks.md). A coded block has the features
// of consecutive shards as fields. A field gives each row at most one nonzero, and usually stores its distinct values
// once and a short code for each row. Full-batch methods read all rows in every pass, so package trainer calls
// BlockRows and LoadBlock for them, instead of taking the sparse rows of Loader.Load.
//
// The transform is the fitted preprocessing. A run is some consecutive rows of one file. Quarantined rows are bad rows
// that the job tolerates, and that the manifest lists.

// maxCodedCells bounds the rows times the features of a coded block, and so the memory in which it is built. A block of
// a single shard may exceed it.
const maxCodedCells = 1 << 22

// BlockRows returns the most rows that LoadBlock takes, which are at least those of a shard. It depends only on the job
// and its features. It is 0 for data that has no coded blocks: free text and sparse rows, whose features are not
// fields, and rankings (data.group), since LoadBlock does not read the rows' groups.
func (l *Loader) BlockRows() int64 {
	if l.transform == nil || !l.transform.HasFields() || l.source.Spec.Group != "" {
		return 0
	}
	// A shard has 16 to 1,024 rows, more in a larger dataset. coded.MaxRows is 2¹⁶, so that a code fits into two bytes.
	return max(plan.ShardRows(l.manifest.Rows), int64(min(coded.MaxRows, maxCodedCells/l.transform.Features())))
}

// isDense reports whether the data has coded blocks, at least 32 and three quarters of its features are numbers
// (Transform.IsDense), and it is large enough for matrix products to pay. It depends only on the job and the data.
func (l *Loader) isDense() bool {
	const leastCells = 1 << 20 // a judgement: smaller tables train quickly in any layout
	return l.BlockRows() > 0 && l.featureCells() >= leastCells && l.transform.IsDense()
}

// featureCells returns the rows times the features of the dataset. The loader must have a transform.
func (l *Loader) featureCells() int64 { return l.manifest.Rows * int64(l.transform.Features()) }

// ExpectsBlocks reports whether training will probably use LoadBlock, so that there is no point in caching shards for
// it.
func (l *Loader) ExpectsBlocks() bool {
	// Trainers use coded blocks from plan.CodedRows (2¹⁸) rows on, and may do so for a smaller dense table. The sample
	// from which features are scaled has up to sampleNonzeros (2²³) values. If that is at least half of a dense table,
	// caching the sample's shards is still taken to be worthwhile.
	large := l.manifest.Rows >= plan.CodedRows || l.isDense() && l.featureCells() > 2*sampleNonzeros
	// InOrder says that training will read long stretches of rows, as full-batch methods do.
	return l.source.InOrder && large && l.BlockRows() > 0
}

// LoadBlock returns the rows that Load gives for consecutive shards, as one coded block. It uses no cache. The errors
// are those of Load.
func (l *Loader) LoadBlock(ctx context.Context, shards []plan.Shard) (*coded.Block, error) {
	// parseSlots is a semaphore with a slot for each core, which bounds the parsers and their memory.
	l.parseSlots <- struct{}{}
	defer func() { <-l.parseSlots }()
	r := l.parsers.Get().(*rowParser)
	defer l.parsers.Put(r)
	r.builder.Reset()
	// If training reads each row only once, the builder leaves numbers uncoded, since coding pays only over several
	// passes.
	r.builder.ReadOnce = l.source.ReadOnce
	for some := range slices.Chunk(shards, l.shardsPerRead(len(shards))) {
		// This parses the columns that the transform needs (Want) into r.table, and calls addFields after each run.
		if err := l.locator.eachParsedRun(ctx, r, some, r.applier.Want(), l.addFields); err != nil {
			return nil, err
		}
	}
	first, rows := rowSpan(shards)
	block := r.builder.Finish()
	block.FirstRow = first
	// Under data.split each row also needs its fold, which says whether it is held out.
	if l.manifest.Folds == nil {
		return block, nil
	}
	var err error
	block.Folds, err = l.readFolds(ctx, plan.Shard{FirstRow: first, Rows: rows})
	return block, err
}

// addFields adds the cells of a run, which r has parsed, to r.builder. It fails on a bad row that the manifest has not
// quarantined.
func (l *Loader) addFields(r *rowParser, run rowRun) error {
	// The run must have as many rows as the scan found, or its file has changed.
	if err := run.checkRows(r.table.Rows); err != nil {
		return err
	}
	r.applier.ApplyFields(&r.builder, &r.table)
	for _, b := range r.table.Bad {
		if !l.manifest.IsBad(run.first + int64(b.Row)) {
			return param.Errorf(param.Invalid, "%s", badRowMessage(run.badRow(&r.offsets, b)))
		}
	}
	l.options.Progress()
	return nil
}

// shardsPerRead returns how many of n consecutive shards are read together. Lines of text, such as csv, are parsed as
// many shards at a time as Load caches together, which fit into the processor's cache. Typed rows, those of Parquet and
// Arrow files, are stored in pieces that are not aligned with shards, so all are read at once.
func (l *Loader) shardsPerRead(n int) int {
	if l.schema.format == format.Typed {
		return n
	}
	return l.shardsPerBlock
}
