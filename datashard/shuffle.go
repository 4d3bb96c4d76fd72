package datashard

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"

	"parley/datashard/shardcache"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// A trainer needs all rows of its keys, which are users of events or groups of a ranking, and these rows may be anywhere
// in the data. So the trainers shuffle them, in runs of runShards shards. The holder of a run's first row parses it once,
// keeps the result, and sends each trainer the rows that it asks for. That needs no recovery, since a trainer that does
// not get them parses the whole run itself.
const runShards = 16

// maxShuffledBytes keeps a reply with very wide rows within the size of a message.
const maxShuffledBytes = 48 << 20

// keptRun is a run that this process has parsed for the shuffle.
type keptRun struct {
	sync.Mutex           // held while the run is parsed, so that concurrent requests share that work
	file       *textFile // the result of appendSelection; nil until then
}

var runBuffers = sync.Pool{New: func() any { return new(batch.RowBuffer) }}

// EachRun calls add concurrently and in any order with each run of the dataset, without the row caches. Rows that are
// not wanted may be left out or empty, as in batch.CSR.Select.
func (l *Loader) EachRun(ctx context.Context, wanted batch.KeySet, add func(batch.Selection)) error {
	const requestsPerCore = 4
	runs := slices.Collect(slices.Chunk(l.manifest.Shards, runShards))
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	if l.shared { // in the order of the rows, all trainers would wait for one holder at a time
		rank := func(run plan.Shards) uint64 { return xxh3.HashStringSeed(l.options.Address, uint64(run[0].ID)) }
		slices.SortFunc(runs, func(a, b plan.Shards) int { return cmp.Compare(rank(a), rank(b)) })
		group.SetLimit(requestsPerCore * runtime.GOMAXPROCS(0))
	}
	for _, shards := range runs {
		group.Go(func() error {
			spare := runBuffers.Get().(*batch.RowBuffer)
			defer runBuffers.Put(spare)
			rows, err := l.loadSelection(ctx, l.runAt(shards[0].ID), wanted, spare)
			if err != nil {
				return fmt.Errorf("load data shards %d to %d: %w", shards[0].ID, shards[len(shards)-1].ID, err)
			}
			add(rows)
			return nil
		})
	}
	return group.Wait()
}

// runAt returns the rows of the run that begins with a shard.
func (l *Loader) runAt(id param.ShardID) plan.Shard {
	first, rows := rowSpan(l.manifest.Shards[id:min(int(id)+runShards, len(l.manifest.Shards))])
	return plan.Shard{ID: id, FirstRow: first, Rows: rows}
}

// runKey returns the hash of all that a run's rows and folds depend on. It differs from the key of every shard.
func (l *Loader) runKey(run plan.Shard) string {
	var folds plan.Folds
	if l.manifest.Folds != nil {
		folds = *l.manifest.Folds
		folds.Counts = nil // they are long, and follow from the rest
	}
	return panics.Must(keyOf([]any{run.FirstRow, run.Rows, l.shardKey(run), l.manifest.Absurd(), folds, l.source.Spec.Group})) // all are valid JSON
}

// loadSelection returns the wanted rows of a run from its holder, or else all of them.
func (l *Loader) loadSelection(ctx context.Context, run plan.Shard, wanted batch.KeySet, spare *batch.RowBuffer) (_ batch.Selection, err error) {
	if l.shared && !wanted.All() && ctx.Err() == nil {
		buffer := shardFiles.Get().(*[]byte)
		defer shardFiles.Put(buffer)
		var e *Extent
		key := l.runKey(run)
		split, _ := l.locator.splitOf(run.FirstRow)
		r := ExtentRequest{Split: split.SplitID, Shard: run.ID, ShardKey: key, Wanted: wanted}
		if l.locator.store.Decoded(split.SplitID) {
			e = l.serveSelection(ctx, r, buffer)
		} else if e, err = l.options.Peers(ctx, split.Holder, r, buffer); err != nil {
			return batch.Selection{}, err
		}
		if rows := l.decodeSelection(spare, e, run, key); rows.CSR != nil {
			return rows, nil
		}
	}
	rows, err := l.LoadRun(ctx, run, spare)
	return batch.Selection{CSR: rows}, err
}

// serveSelection answers a request for the wanted rows of a run. It returns nil if this loader has another runKey, or
// after an error, which the trainer that needs the rows then finds and reports itself.
func (l *Loader) serveSelection(ctx context.Context, r ExtentRequest, buffer *[]byte) *Extent {
	run := l.runAt(r.Shard)
	key := l.runKey(run)
	if key != r.ShardKey {
		return nil
	}
	spare := runBuffers.Get().(*batch.RowBuffer)
	defer runBuffers.Put(spare)
	rows := l.parseOnce(ctx, run, key, spare, buffer)
	if rows == nil {
		return nil
	}
	some := rows.Select(r.Wanted)
	if some.Bytes() > maxShuffledBytes {
		return nil
	}
	*buffer = appendSelection((*buffer)[:0], some, run, key)
	return &Extent{Data: *buffer, Rows: int64(some.Rows())}
}

// parseOnce returns the rows of a run in the memory of spare, or nil after an error. It overwrites *buffer.
func (l *Loader) parseOnce(ctx context.Context, run plan.Shard, key string, spare *batch.RowBuffer, buffer *[]byte) *batch.CSR {
	stored, _ := l.locator.store.runs.LoadOrStore(key, new(keptRun))
	kept := stored.(*keptRun)
	kept.Lock()
	defer kept.Unlock()
	if kept.file != nil {
		data, _ := kept.file.view(buffer, 0, kept.file.size) // without data, decoding fails
		return l.decodeSelection(spare, &Extent{Data: data, Rows: run.Rows}, run, key).CSR
	}
	l.parsing <- struct{}{}
	defer func() { <-l.parsing }()
	rows, err := l.LoadRun(ctx, run, spare)
	if err != nil {
		return nil
	}
	*buffer = appendSelection((*buffer)[:0], batch.Selection{CSR: rows}, run, key)
	// If the disk is full, the next request parses the run again.
	kept.file, _ = l.locator.store.decoder.spooler.spool(l.source.Path, -1, func(w *bufio.Writer) error {
		_, err := w.Write(*buffer)
		return err
	})
	return rows
}

// appendSelection encodes rows of a run as a cache file. Before that come the folds and the groups of the whole run,
// and the positions if rows are left out.
func appendSelection(dst []byte, rows batch.Selection, run plan.Shard, key string) []byte {
	dst, _ = binary.Append(append(dst, rows.Folds...), binary.LittleEndian, rows.Groups) // integers always encode
	if int64(rows.Rows()) < run.Rows {
		dst, _ = binary.Append(dst, binary.LittleEndian, rows.Positions)
	}
	return shardcache.Append(dst, key, 0, rows.CSR)
}

// decodeSelection reverses appendSelection, in the memory of dst. The result has no CSR if e has anything else.
func (l *Loader) decodeSelection(dst *batch.RowBuffer, e *Extent, run plan.Shard, key string) (rows batch.Selection) {
	if e == nil || e.Rows < 0 {
		return rows
	}
	var folds []uint8
	var groups []uint64
	if l.manifest.Folds != nil {
		folds = make([]uint8, run.Rows)
	}
	count := run.Rows
	if l.source.Spec.Group != "" {
		groups = make([]uint64, count)
	} else if e.Rows < count {
		count, rows.Positions = e.Rows, make([]uint32, e.Rows)
	}
	data := e.Data
	for _, field := range []any{folds, groups, rows.Positions} {
		n, err := binary.Decode(data, binary.LittleEndian, field)
		if err != nil {
			return rows
		}
		data = data[n:]
	}
	if rows.CSR = shardcache.Decode(dst, data, key, 0, run.FirstRow, count); rows.CSR != nil {
		rows.Folds, rows.Groups = folds, groups
	}
	return rows
}
