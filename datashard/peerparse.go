package datashard

import (
	"cmp"
	"context"
	"sync"

	"parley/datashard/cachekey"
	"parley/datashard/shardcache"
	"parley/datashard/shuffle"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// This file lets a trainer ask the holder of a split, which is the trainer that has decoded it, for parsed rows instead
// of raw ones. It has both the asking and the answering side. There are two uses:
//
//   - The sample. One trainer reads it while the others have nothing to do. With large dictionaries, most of its time
//     would go into extracting features. So the holders do that, and cache the result if training reads
//     shards.
//   - The shuffle (package shuffle), in which each trainer wants only some rows of every run of shards.
//
// A request names a key, the hash of all that the parsed rows depend on. A holder with another key declines, and the
// asking trainer then parses the rows itself. So no failure here changes a result.
//
// A split is a part of a file. The sample is the rows from which the features are scaled before training. The transform
// is the fitted preprocessing. In the shuffle a trainer wants the rows of its users or ranking groups, which a
// batch.KeySet selects. A run is any consecutive rows, described by a plan.Shard that need not be one of the
// manifest's. Quarantined rows are bad rows that the job tolerates, and folds say which rows data.split holds out.
// Requests and replies are the ExtentRequest and Extent that otherwise carry raw rows.

// parsesOnPeers reports whether the holders are asked to parse a sample. The rows must be divided among several
// trainers (distributed). The transform must have at least plan.LargeTransform bytes (isLarge), since only such a one
// is sent to the other trainers before the sample is read.
func (l *Loader) parsesOnPeers() bool { return l.distributed && l.isLarge && l.options.Peers != nil }

// replyBuffers are buffers for the replies of holders.
var replyBuffers = sync.Pool{New: func() any { return new([]byte) }}

// parseOnPeer has the holder of a shard's rows parse them. It returns nil if this trainer must do that itself.
func (l *Loader) parseOnPeer(ctx context.Context, s plan.Shard, dst *batch.RowBuffer) (*batch.CSR, error) {
	// from is the position of the first row within its split.
	split, from := l.locator.splitOf(s.FirstRow)
	// No holder is asked if the shard continues in another split, or if this trainer has decoded the split too.
	if !l.parsesOnPeers() || from+s.Rows > split.Rows || l.locator.store.Decoded(split.SplitID) {
		return nil, nil
	}
	buffer := replyBuffers.Get().(*[]byte)
	defer replyBuffers.Put(buffer)
	r := ExtentRequest{Split: split.SplitID, Shard: s.ID, ShardKey: l.shardKey(s)}
	e, err := l.options.Peers(ctx, split.Holder, r, buffer)
	if e == nil || err != nil {
		return nil, err
	}
	return shardcache.Decode(dst, e.Data, r.ShardKey, uint64(s.ID), s.FirstRow, s.Rows), nil
}

// shardKey returns the hash of all that the parsed rows of a shard depend on, including its quarantined rows.
func (l *Loader) shardKey(s plan.Shard) string {
	return l.blockCacheKey(l.manifest.BadIn(s.FirstRow, s.Rows))
}

// Extent answers another trainer's request for raw or parsed rows of a split that this process has decoded. They may be
// in *buffer. It declines a request for parsed rows with an empty Extent.
func (sc *Scanner) Extent(ctx context.Context, r ExtentRequest, buffer *[]byte) (*Extent, error) {
	if r.ShardKey != "" {
		return cmp.Or(sc.parseForPeer(ctx, r, buffer), new(Extent)), nil
	}
	return sc.splits.Extent(r, buffer)
}

// parseForPeer returns the parsed rows that a request asks for: a shard, the wanted rows of the run that begins with
// it, or some short runs. It returns nil if the latest loader would not parse them as the key says, if they are too
// large for a reply, or after an error, which the other trainer then finds and reports itself.
func (sc *Scanner) parseForPeer(ctx context.Context, r ExtentRequest, buffer *[]byte) *Extent {
	id := r.Shard
	key := r.ShardKey
	sc.mu.Lock()
	l := sc.last
	sc.mu.Unlock()
	if l == nil || int64(id) >= int64(len(l.manifest.Shards)) {
		return nil
	}
	// Only the shuffle sets Wanted. Runs is set for a sample that consists of many short runs instead of whole shards.
	if r.Wanted != "" {
		return l.serveSelection(ctx, r, buffer)
	} else if r.Runs != nil {
		return l.serveRuns(ctx, r, buffer)
	}
	if l.shardKey(l.manifest.Shards[id]) != key {
		return nil
	}
	l.parseSlots <- struct{}{}
	defer func() { <-l.parseSlots }()
	rows, err := l.loadForPeer(ctx, id)
	if err != nil || len(rows.Values)*nonzeroBytes > extentBytes {
		return nil
	}
	*buffer = shardcache.Append((*buffer)[:0], key, uint64(id), rows)
	return &Extent{Data: *buffer}
}

// loadForPeer is load for a shard of the sample. It does not cache rows that training will read as coded blocks.
func (l *Loader) loadForPeer(ctx context.Context, id param.ShardID) (*batch.CSR, error) {
	if l.shardsPerBlock == 1 && l.ExpectsBlocks() {
		return l.loadBlock(ctx, int(id), new(batch.RowBuffer), false)
	}
	return l.load(ctx, id, new(batch.RowBuffer))
}

// EachRun is a trainer's part in the shuffle. It calls add concurrently and in any order with each run of consecutive
// shards of the dataset, without the row caches. Rows that are not wanted may be left out or empty, as in
// batch.CSR.Select.
func (l *Loader) EachRun(ctx context.Context, wanted batch.KeySet, add func(batch.Selection)) error {
	trainer := shuffle.Trainer{Address: l.options.Address, HasPeers: l.distributed}
	load := func(ctx context.Context, run plan.Shard, spare *batch.RowBuffer) error {
		rows, err := l.loadSelection(ctx, run, wanted, spare)
		if err == nil {
			add(rows)
		}
		return err
	}
	return trainer.EachRun(ctx, l.manifest.Shards, load)
}

// keyedRun returns some consecutive rows as a shuffle.Run, which can encode and decode them.
func (l *Loader) keyedRun(run plan.Shard) shuffle.Run {
	return shuffle.Run{Shard: run, Key: l.runKey(run), HasFolds: l.manifest.Folds != nil,
		HasGroups: l.source.Spec.Group != ""}
}

// runKey returns the hash of all that the parsed rows and the folds of some consecutive rows depend on. It differs from
// the key of every shard.
func (l *Loader) runKey(run plan.Shard) string {
	var folds plan.Folds
	if l.manifest.Folds != nil {
		folds = *l.manifest.Folds
		folds.Counts = nil // they are long, and follow from the rest
	}
	// Absurd is not empty if implausibly large values are replaced by 0.
	parts := []any{run.FirstRow, run.Rows, l.shardKey(run), l.manifest.Absurd(), folds, l.source.Spec.Group}
	return panics.Must(cachekey.Of(parts)) // all are valid JSON
}

// loadSelection returns the wanted rows of a run from its holder, or else all of them.
func (l *Loader) loadSelection(ctx context.Context, run plan.Shard, wanted batch.KeySet,
	spare *batch.RowBuffer) (_ batch.Selection, err error) {
	if l.distributed && !wanted.All() && ctx.Err() == nil {
		buffer := replyBuffers.Get().(*[]byte)
		defer replyBuffers.Put(buffer)
		var e *Extent
		keyed := l.keyedRun(run)
		split, _ := l.locator.splitOf(run.FirstRow)
		r := ExtentRequest{Split: split.SplitID, Shard: run.ID, ShardKey: keyed.Key, Wanted: wanted}
		if l.locator.store.Decoded(split.SplitID) {
			e = l.serveSelection(ctx, r, buffer)
		} else if e, err = l.options.Peers(ctx, split.Holder, r, buffer); err != nil {
			return batch.Selection{}, err
		}
		if e != nil {
			// Decode gives no rows for a reply that declines, and the run is then parsed here in full.
			if rows := keyed.Decode(spare, e.Data, e.Rows); rows.CSR != nil {
				return rows, nil
			}
		}
	}
	rows, err := l.LoadRun(ctx, run, spare)
	return batch.Selection{CSR: rows}, err
}

// serveSelection answers a request for the wanted rows of a run. It returns nil if this loader has another runKey, or
// after an error, which the trainer that needs the rows then finds and reports itself.
func (l *Loader) serveSelection(ctx context.Context, r ExtentRequest, buffer *[]byte) *Extent {
	run := l.keyedRun(shuffle.RunAt(l.manifest.Shards, r.Shard))
	if run.Key != r.ShardKey {
		return nil
	}
	parse := func(spare *batch.RowBuffer) (*batch.CSR, error) {
		l.parseSlots <- struct{}{}
		defer func() { <-l.parseSlots }()
		return l.LoadRun(ctx, run.Shard, spare)
	}
	// Every trainer asks for its own rows of this run, so the store keeps it, and calls parse only if it lacks it.
	rows, ok := l.locator.store.shuffled.Select(run, r.Wanted, buffer, parse)
	if !ok {
		return nil
	}
	return &Extent{Data: *buffer, Rows: rows}
}
