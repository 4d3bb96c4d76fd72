package datashard

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"parley/datashard/holdout"
	"parley/internal/feature/datastats"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file applies data.split, which divides the rows by the values of some columns, such as a time or a group
// (docs/adr/0038-splits-by-key.md). It has nothing to do with the splits of files. Each row has a key, made of these
// values, and the key decides its fold: a number that is below plan.FoldHeldOut for training rows.
//
// The work has three stages. CountKeys serves the search for the boundaries between folds, foldFit fits the features to
// the training rows, and withFolds gives the folds to the rows that are loaded.
//
// Training rows have the folds 1 to 5, which serve cross-validation. Held-out and unused rows have higher ones. The
// folds are ranges of keys, whose boundaries are in Manifest.Folds. That is nil without data.split, and during the
// search it has the ranges whose keys the next pass must count (Pending). A unit is a fixed group of shards, usually
// 64. A run is some consecutive rows of one file, whose cells a rowParser has in its table.

// CountKeys reads the column of data.split in one unit, and returns its encoded counts for the current pass of the
// datastats.FoldSearch that made the manifest.
func (f *Fitter) CountKeys(ctx context.Context, unit plan.Unit) ([]byte, error) {
	if f.loader.manifest.Folds == nil {
		return nil, param.Errorf(param.Invalid, "%s: unit %d: the manifest has no split", f.loader.source.Path,
			unit.Number)
	}
	var all []uint64
	keys := datastats.NewSplitKeys(&f.loader.source.Spec, f.loader.manifest.Folds)
	err := f.loader.eachKeys(ctx, unit.Shards(f.loader.manifest), keys, func(r *rowParser, _ int64) {
		for row, key := range keys.Keys {
			if !r.table.Bad.Has(row) {
				all = append(all, key)
			}
		}
	})
	if err != nil {
		return nil, err
	}
	// Kinds counts how many of the cells were missing, numbers, times or something else.
	return datastats.CountKeys(all, keys.Kinds, f.loader.manifest.Folds.Pending)
}

// eachKeys reads the data.split columns of consecutive shards into keys, one run of rows at a time. After each run it
// calls each with the position of the run's first row.
func (l *Loader) eachKeys(ctx context.Context, shards []plan.Shard, keys *datastats.SplitKeys,
	each func(r *rowParser, first int64)) error {
	columns := l.schema.splitColumns()
	want := slices.Compact(slices.Sorted(slices.Values(columns))) // parsers take the columns in the data's order
	// From here on, columns has positions in the parsed table, and no longer in the dataset.
	for i := range columns {
		columns[i] = slices.Index(want, columns[i])
	}
	return l.eachCells(ctx, shards, want, func(r *rowParser, run rowRun) error {
		keys.Read(&r.table, columns...)
		each(r, run.first)
		return nil
	})
}

// foldFit collects the statistics of one unit when data.split is set: it assigns each row to its fold, and tells the
// fit which rows are training rows.
type foldFit struct {
	fitter *Fitter              // whose unit this is
	part   *datastats.UnitStats // the statistics that the rows are added to
	keys   *datastats.SplitKeys // reads the keys of a run of rows
	folds  []uint8              // the fold of each row added so far; 0 for bad rows
}

// newFoldFit returns a foldFit that adds the rows of a unit to part.
func (f *Fitter) newFoldFit(unit plan.Unit, part *datastats.UnitStats) *foldFit {
	part.Split = &datastats.SplitStats{Unit: unit.Number}
	return &foldFit{fitter: f, part: part, keys: datastats.NewSplitKeys(&f.loader.source.Spec, f.loader.manifest.Folds)}
}

// add adds the next rows of the unit.
func (s *foldFit) add(r *rowParser, run rowRun) {
	s.keys.Read(&r.table, s.fitter.plan.SplitColumns()...)
	s.folds = appendFolds(s.folds, s.fitter.loader.manifest.Folds, s.keys.Keys, run.first)
	folds := s.folds[len(s.folds)-r.table.Rows:]
	s.part.Fit.AddSplit(&r.table, r.batchOrigin(run), func(row int) bool { return folds[row] < plan.FoldHeldOut })
	for _, bad := range r.table.Bad {
		folds[bad.Row] = 0
	}
}

// addSparse adds the folds of the next shards of a sparse format, such as libsvm. The caller has already fitted these
// shards, and found these bad rows in them.
func (s *foldFit) addSparse(ctx context.Context, shards []plan.Shard, bad []plan.BadRow) error {
	first, rows := rowSpan(shards)
	folds, err := s.fitter.loader.readFolds(ctx, plan.Shard{FirstRow: first, Rows: rows})
	if err != nil {
		return err
	}
	for _, b := range bad {
		folds[b.Row-first] = 0
	}
	s.folds = append(s.folds, folds...)
	return nil
}

// finish records how many rows each shard of the unit has in each fold.
func (s *foldFit) finish(shards []plan.Shard) {
	for _, shard := range shards {
		s.part.Split.AddShard(s.folds[shard.FirstRow-shards[0].FirstRow:][:shard.Rows])
	}
}

// appendFolds appends the fold of each key. first is the position in the dataset of the first key's row. The position
// matters only if the training rows have no boundaries among them, and then draws a row's fold at random.
func appendFolds(dst []uint8, f *plan.Folds, keys []uint64, first int64) []uint8 {
	for i, key := range keys {
		dst = append(dst, f.Of(key, first+int64(i)))
	}
	return dst
}

// foldCacheRows bounds a foldCache, which takes a byte for each row. The folds of further rows are computed
// each time that they are loaded.
const foldCacheRows = 64 << 20

// foldCache keeps the folds of the shards that were loaded first.
type foldCache struct {
	shards sync.Map     // from param.ShardID to []uint8
	rows   atomic.Int64 // how many rows have been offered to the cache, including those beyond foldCacheRows
}

// withFolds returns the rows of a shard with their folds, if the manifest has a split.
func (l *Loader) withFolds(ctx context.Context, id param.ShardID, rows *batch.CSR) (_ *batch.CSR, err error) {
	if l.manifest.Folds == nil {
		return rows, nil
	}
	with := *rows
	if cached, ok := l.folds.shards.Load(id); ok {
		with.Folds = cached.([]uint8)
		return &with, nil
	}
	with.Folds, err = l.readFolds(ctx, l.manifest.Shards[id])
	if err != nil {
		return nil, err
	}
	if l.folds.rows.Add(int64(len(with.Folds))) <= foldCacheRows {
		l.folds.shards.Store(id, with.Folds)
	}
	return &with, nil
}

// readFolds returns the fold of each of some consecutive rows, without the cache. It ignores s.ID.
func (l *Loader) readFolds(ctx context.Context, s plan.Shard) ([]uint8, error) {
	f := l.manifest.Folds
	folds := make([]uint8, 0, s.Rows)
	keys := datastats.NewSplitKeys(&l.source.Spec, f)
	err := l.eachKeys(ctx, []plan.Shard{s}, keys, func(_ *rowParser, first int64) {
		folds = appendFolds(folds, f, keys.Keys, first)
	})
	return folds, err
}

// readKeys returns the sort key of each row of a shard.
func (l *Loader) readKeys(ctx context.Context, s plan.Shard) ([]uint64, error) {
	all := make([]uint64, 0, s.Rows)
	keys := datastats.NewSplitKeys(&l.source.Spec, l.manifest.Folds)
	err := l.eachKeys(ctx, []plan.Shard{s}, keys, func(*rowParser, int64) { all = append(all, keys.Keys...) })
	return all, err
}

// Holdout finds the held-out rows of a dataset that a trainer is training on. fraction and fold are data.holdout and
// data.fold. Under data.split it reads the split's columns of the shards that may have such rows.
func (l *Loader) Holdout(ctx context.Context, fraction float64, fold int) (*holdout.Set, error) {
	return holdout.Find(ctx, l.manifest, fraction, fold, l.readKeys)
}

// Training returns the loader with the manifest that training uses, which is the newest one.
func (sc *Scanner) Training() (*Loader, error) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if sc.last == nil {
		return nil, param.Errorf(param.Retryable, "%s: is not open on this trainer", sc.source.Path)
	}
	return sc.last, nil
}
