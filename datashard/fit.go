package datashard

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/datashard/cachekey"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file has the step between scanning and training: reading all rows to fit the preprocessing, such as categories
// and means (docs/adr/0010-scan-and-fit.md). The rows are read in units, which are fixed groups of shards. A trainer
// calls a Fitter through a FitPass, and Scanner.Describe calls it directly.
//
// A unit usually has 64 shards. Its statistics (datastats.UnitStats) are a fitting.Fit, which has the counts and sums,
// and descriptions of its bad rows, those that cannot be parsed. Values recur (Spec.ValuesRecur) if the job has terms
// of text, or ids of users and items: different units then have mostly the same ones, so merging shrinks their
// statistics. The manifest has Folds if data.split divides the rows by the values of some columns; folds.go then tells
// the fit which rows are training rows. Sparse formats, such as libsvm, have numbered features instead of columns.

// Fitter computes the statistics that turn the manifest of a scan into the final one. Its units may be read by any
// process and in any order; internal/feature/datastats merges their results.
type Fitter struct {
	loader    *Loader       // reads the rows; it has no transform yet
	plan      *fitting.Plan // says which columns are read, and which statistics each needs
	cacheKey  string        // the hash of all that the statistics depend on; empty if they are not cached
	spareFits sync.Pool     // of *fitting.Fit that have been encoded, and whose memory can be reused
	spareRows sync.Pool     // of *batch.CSR, for sparse rows that are not cached
}

// Fitter returns a fitter for the manifest of a scan. The errors are those of Scanner.Loader.
func (sc *Scanner) Fitter(ctx context.Context, m *plan.Manifest) (*Fitter, error) {
	rows, err := sc.Loader(ctx, m, nil)
	if err != nil {
		return nil, err
	}
	p, err := datastats.CompileFor(sc.listing.policy.SpecFor(m.Names), rows.manifest)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", sc.source.Path, err)
	}
	f := &Fitter{loader: rows, plan: p}
	// Statistics are cached only if there is a disk cache (Blocks), and only for Parquet and Arrow files (Columnar).
	if rows.options.Blocks != nil && sc.listing.format.Columnar != nil && m.FitUnits() <= maxCachedUnits {
		anywhere := *m
		anywhere.Splits = nil // splits name the trainers that hold them, which must not affect the key
		f.cacheKey, err = cachekey.Of(sc.schema.withDeclaredTypes(rows.contentKey, sc.source, &anywhere, p.FitHeader()))
	}
	return f, err
}

// maxCachedUnits is the most units that a dataset may have for its statistics to be cached, which bounds the number of
// cache entries.
const maxCachedUnits = 1024

// maxCachedStatistics bounds the bytes of these entries. With many categories they are half as large as the files.
const maxCachedStatistics = 64 << 20

// MergedUnits returns how many units one call of FitPass.Fit may merge. Merging pays if values recur across units, and
// for hundreds of numeric columns, whose statistics take as long to create and send as to compute. The total size is
// bounded, since a dictionary can be as large as the data. With data.split, each unit needs its own statistics.
func (f *Fitter) MergedUnits() int {
	// These limits trade fewer results to merge against the memory of one result, and the work that a failure loses.
	const (
		mostUnits      = 16
		mostBytes      = 128 << 20 // of text, if values recur
		mostCategories = 1 << 20   // cells that are not numeric, each of which may be a new category
	)
	m := f.loader.manifest
	var others int64 // the columns that the files do not declare numeric
	var units int64  // that are within the limits
	for _, kind := range m.Kinds {
		if kind != string(cell.AsNumber) {
			others++
		}
	}
	switch {
	case m.Folds != nil:
	// This is mostBytes divided by the bytes of a mean unit. The next case divides by a unit's cells likewise.
	case f.loader.source.Spec.ValuesRecur():
		units = mostBytes * int64(m.FitUnits()) / max(1, f.loader.TextBytes())
	case int64(len(m.Kinds)) > 100*max(1, others): // over a hundred columns for each that is not numeric
		units = mostCategories * int64(m.FitUnits()) / max(1, m.Rows*others)
	}
	return int(min(max(1, units), mostUnits))
}

// fitEncoded returns the merged and encoded statistics of some units, and up to limit bad rows of each. Those of
// Parquet and Arrow files are cached, unless there are bad rows. detach encodes the categories apart from the rest, so
// that FitPass can cut them off and keep them on this trainer.
func (f *Fitter) fitEncoded(ctx context.Context, units []int, limit int64,
	detach bool) (encoded []byte, bad []plan.BadRow, err error) {
	var keep func([]byte)
	if f.cacheKey != "" {
		// PartitionLayout is the version of an encoding within the statistics. These types always marshal.
		key, _ := cachekey.Of([]any{f.cacheKey, units, limit, detach, fitting.PartitionLayout})
		// On a miss, keep is the function that stores the result. The key follows from the rows' hash, so no
		// modification time is needed.
		encoded, keep = f.loader.options.recall(key, time.Time{})
	}
	if encoded != nil {
		return encoded, nil, nil
	}
	part, err := f.fitMerged(ctx, units, limit)
	if err != nil {
		return nil, nil, err
	}
	if detach {
		encoded, err = part.EncodeDetached()
	} else {
		encoded, err = part.Encode()
	}
	f.spareFits.Put(part.Fit)
	// Cache the result only if those of all units, at this size, would stay within maxCachedStatistics.
	small := len(encoded)*f.loader.manifest.FitUnits() <= maxCachedStatistics*len(units)
	if err == nil && keep != nil && len(part.Bad) == 0 && small {
		keep(encoded)
	}
	return encoded, part.Bad, err
}

// fitMerged returns the merged statistics of some units, and up to limit bad rows of each.
func (f *Fitter) fitMerged(ctx context.Context, units []int, limit int64) (sum *datastats.UnitStats, err error) {
	for _, number := range units {
		// Large dictionaries are faster to fill for each unit, and then to merge. Other statistics are added in place.
		if sum != nil && !f.loader.source.Spec.ValuesRecur() {
			if err := f.addUnit(ctx, sum, plan.Unit{Number: number}, limit); err != nil {
				return nil, err
			}
			continue
		}
		part, err := f.Fit(ctx, plan.Unit{Number: number}, limit)
		if err != nil {
			return nil, err
		}
		if sum == nil {
			sum = part
			continue
		}
		sum.Bad = append(sum.Bad, part.Bad...)
		if err := sum.Fit.Merge(part.Fit); err != nil {
			return nil, err
		}
	}
	return sum, nil
}

// Fit returns the feature and label statistics of one of the plan.Manifest.FitUnits, and describes up to limit of its
// bad rows.
func (f *Fitter) Fit(ctx context.Context, unit plan.Unit, limit int64) (*datastats.UnitStats, error) {
	part := &datastats.UnitStats{Fit: f.plan.NewFit()}
	if old, ok := f.spareFits.Get().(*fitting.Fit); ok {
		part.Fit.Reuse(old)
	}
	return part, f.addUnit(ctx, part, unit, limit)
}

// addUnit adds the rows of a unit to part, and describes up to limit of its bad ones.
func (f *Fitter) addUnit(ctx context.Context, part *datastats.UnitStats, unit plan.Unit, limit int64) error {
	shards := unit.FitShards(f.loader.manifest)
	if len(shards) == 0 {
		return nil
	}
	// batchOrigin tells the fit where the rows are in their files, for its messages.
	add := func(r *rowParser, run rowRun) { part.Fit.Add(&r.table, r.batchOrigin(run)) }
	var folds *foldFit
	if f.loader.manifest.Folds != nil {
		folds = f.newFoldFit(unit, part)
		add = folds.add
	}
	// step is the number of shards in a cache block (see fitBlock), so each chunk of a sparse format is one such block.
	// The rows of Parquet and Arrow files are read a whole unit at a time.
	step := f.loader.shardsPerRead(len(shards))
	before := len(part.Bad)
	for some := range slices.Chunk(shards, step) {
		var bad []plan.BadRow
		var err error
		// So many more bad rows of this unit may be described.
		room := max(0, limit-int64(len(part.Bad)-before))
		if f.loader.schema.format.Sparse {
			bad, err = f.fitBlock(ctx, int(some[0].ID)/step, part.Fit)
			if err == nil && folds != nil {
				err = folds.addSparse(ctx, some, bad)
			}
		} else {
			bad, err = f.fitCells(ctx, some, add, room)
		}
		if err != nil {
			return err
		}
		part.Bad = append(part.Bad, bad[:min(int64(len(bad)), room)]...)
	}
	if folds != nil {
		folds.finish(shards)
	}
	return nil
}

// fitBlock parses cache block n of a sparse format, adds its rows to fit, and returns the bad ones. It caches the rows
// if they need no transform and are not for other trainers. A cache block is the consecutive shards that Loader.Load
// parses and caches together.
func (f *Fitter) fitBlock(ctx context.Context, n int, fit *fitting.Fit) ([]plan.BadRow, error) {
	if f.loader.bypassCache && f.loader.diskCache == nil { // nothing would keep the rows
		rows, _ := f.spareRows.Get().(*batch.CSR)
		rows, bad, err := f.loader.parseBlock(ctx, f.loader.blockShards(n), fit, cmp.Or(rows, new(batch.CSR)))
		f.spareRows.Put(rows)
		return bad, err
	}
	block, bad, err := f.loader.parseBlock(ctx, f.loader.blockShards(n), fit, new(batch.CSR))
	// NeedsFit says that the features depend on the statistics, so that rows parsed now are not the final ones.
	// distributed says that several trainers share the rows. keepBlock writes the block to the disk cache.
	if err == nil && !f.loader.schema.plan.NeedsFit() && !f.loader.distributed {
		f.loader.memoryCache.Put(n, block)
		rows := buffer.Map(bad, func(b plan.BadRow) int64 { return b.Row })
		f.loader.keepBlock(n, block, rows)
	}
	return bad, err
}

// fitCells parses consecutive shards of a format with columns, and calls add with each run of rows, whose cells are
// then in the parser's table. It describes up to limit bad rows.
func (f *Fitter) fitCells(ctx context.Context, shards []plan.Shard,
	add func(*rowParser, rowRun), limit int64) (bad []plan.BadRow, err error) {
	err = f.loader.eachCells(ctx, shards, f.plan.Want(), func(r *rowParser, run rowRun) error {
		add(r, run)
		for _, b := range r.table.Bad[:min(int64(len(r.table.Bad)), limit-int64(len(bad)))] {
			bad = append(bad, run.badRow(&r.offsets, f.loader.schema.policy.WithListAdvice(b)))
		}
		return nil
	})
	return bad, err
}
