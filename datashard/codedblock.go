package datashard

import (
	"context"
	"slices"

	"parley/datashard/format"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/coded"
)

// This file loads the rows of a table as coded blocks, in which each column is stored as its distinct values and a
// short code for each row (docs/adr/0059-coded-blocks.md). Full-batch methods, which read all rows in every pass, use
// these instead of the sparse rows of Loader.Load.

// maxCodedCells bounds the rows times the features of a coded block, and so the memory in which it is built.
const maxCodedCells = 1 << 22

// BlockRows returns the most rows that LoadBlock takes, which are at least those of a shard. It is 0 for data that has
// no coded blocks, such as text and sparse rows. It depends only on the job and its features.
func (l *Loader) BlockRows() int64 {
	if l.transform == nil || !l.transform.HasFields() || l.source.Spec.Group != "" {
		return 0
	}
	return max(plan.ShardRows(l.manifest.Rows), int64(min(coded.MaxRows, maxCodedCells/l.transform.Features())))
}

// isDense reports whether the data has coded blocks that are mostly numbers, and enough of them for matrix products to
// pay. It depends only on the job and the data.
func (l *Loader) isDense() bool {
	const leastCells = 1 << 20 // a judgement: smaller tables train quickly in any layout
	return l.BlockRows() > 0 && l.featureCells() >= leastCells && l.transform.IsDense()
}

// featureCells returns the rows times the features of the dataset. The loader must have a transform.
func (l *Loader) featureCells() int64 { return l.manifest.Rows * int64(l.transform.Features()) }

// ExpectsBlocks reports whether training will probably use LoadBlock, so that there is no point in caching shards for
// it.
func (l *Loader) ExpectsBlocks() bool {
	// A dense table also counts as large if the sample, which would be cached, has less than half of it.
	large := l.manifest.Rows >= plan.CodedRows || l.isDense() && l.featureCells() > 2*sampleNonzeros
	return l.source.InOrder && large && l.BlockRows() > 0
}

// LoadBlock returns the rows that Load gives for consecutive shards, as one coded block. It uses no cache. The errors
// are those of Load.
func (l *Loader) LoadBlock(ctx context.Context, shards []plan.Shard) (*coded.Block, error) {
	l.parseSlots <- struct{}{}
	defer func() { <-l.parseSlots }()
	r := l.parsers.Get().(*rowParser)
	defer l.parsers.Put(r)
	r.builder.Reset()
	r.builder.ReadOnce = l.source.ReadOnce
	for some := range slices.Chunk(shards, l.shardsPerRead(len(shards))) {
		if err := l.locator.eachParsedRun(ctx, r, some, r.applier.Want(), l.addFields); err != nil {
			return nil, err
		}
	}
	first, rows := rowSpan(shards)
	block := r.builder.Finish()
	block.FirstRow = first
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

// shardsPerRead returns how many of n consecutive shards are read together. Text is parsed in parts that fit into the
// processor's cache. Typed blocks are not aligned with shards, so all are read at once.
func (l *Loader) shardsPerRead(n int) int {
	if l.schema.format == format.Typed {
		return n
	}
	return l.shardsPerBlock
}
