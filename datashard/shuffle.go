package datashard

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/zeebo/xxh3"

	"parley/datashard/shardcache"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// A trainer needs all events of its users, which may be anywhere in the data. So the trainers shuffle the events, in
// runs of runShards shards. The holder of a run's first row parses it once, keeps the result, and sends each trainer the
// events that it asks for. That needs no recovery, since a trainer that does not get them parses the whole run itself.
// Rows with data.group are shuffled in the same way, with their groups for users.
const runShards = 16

// maxShuffledBytes keeps a reply with very wide rows within the size of a message.
const maxShuffledBytes = 48 << 20

// keptRun is a run that this process has parsed for the shuffle.
type keptRun struct {
	sync.Mutex           // held while the run is parsed, so that concurrent requests share that work
	file       *textFile // the result of appendEvents; nil until then
}

var runBuffers = sync.Pool{New: func() any { return new(batch.RowBuffer) }}

// EachEvents calls add concurrently and in any order with each run of a dataset of events, without the row caches. The
// events of users that are not wanted may be left out. The rows of groups that are not wanted stay, but may be empty.
func (l *Loader) EachEvents(ctx context.Context, wanted batch.UserSet, add func(batch.Events)) error {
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
			events, err := l.loadEvents(ctx, l.runAt(shards[0].ID), wanted, spare)
			if err != nil {
				return fmt.Errorf("load data shards %d to %d: %w", shards[0].ID, shards[len(shards)-1].ID, err)
			}
			add(events)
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

// loadEvents returns the wanted events of a run from its holder, or else all of them.
func (l *Loader) loadEvents(ctx context.Context, run plan.Shard, wanted batch.UserSet, spare *batch.RowBuffer) (_ batch.Events, err error) {
	if l.shared && !wanted.All() && ctx.Err() == nil {
		buffer := shardFiles.Get().(*[]byte)
		defer shardFiles.Put(buffer)
		var e *Extent
		key := l.runKey(run)
		split, from := l.locator.splitOf(run.FirstRow)
		r := ExtentRequest{Split: split.SplitID, From: from, To: from + 1, Line: split.Line, Shard: run.ID, ShardKey: key + string(wanted)}
		if l.locator.store.Decoded(split.SplitID) {
			e = l.selectEvents(ctx, r.Shard, r.ShardKey, buffer)
		} else if e, err = l.options.Peers(ctx, split.Holder, r, buffer); err != nil {
			return batch.Events{}, err
		}
		if rows := l.decodeEvents(spare, e, run, key); rows != nil {
			return batch.Events{CSR: rows, Selected: rows.Groups == nil}, nil
		}
	}
	rows, err := l.LoadRun(ctx, run, spare)
	return batch.Events{CSR: rows}, err
}

// selectEvents answers a request, which is the key of a run followed by a batch.UserSet. It returns nil if this loader
// has another key, or after an error, which the trainer that needs the events then finds and reports itself.
func (l *Loader) selectEvents(ctx context.Context, first param.ShardID, request string, buffer *[]byte) *Extent {
	run := l.runAt(first)
	key := l.runKey(run)
	wanted, ok := strings.CutPrefix(request, key)
	if !ok || wanted == "" {
		return nil
	}
	spare := runBuffers.Get().(*batch.RowBuffer)
	defer runBuffers.Put(spare)
	rows := l.parseOnce(ctx, run, key, spare, buffer)
	if rows == nil {
		return nil
	}
	if rows.Groups == nil {
		rows = rows.SelectEvents(batch.UserSet(wanted))
	} else if rows = rows.SelectGroups(batch.UserSet(wanted)); rows.Bytes() > maxShuffledBytes {
		return nil
	}
	*buffer = appendEvents((*buffer)[:0], rows, key)
	return &Extent{Data: *buffer, Rows: int64(rows.Rows())}
}

// parseOnce returns the rows of a run in the memory of spare, or nil after an error. It overwrites *buffer.
func (l *Loader) parseOnce(ctx context.Context, run plan.Shard, key string, spare *batch.RowBuffer, buffer *[]byte) *batch.CSR {
	stored, _ := l.locator.store.runs.LoadOrStore(key, new(keptRun))
	kept := stored.(*keptRun)
	kept.Lock()
	defer kept.Unlock()
	if kept.file != nil {
		data, _ := kept.file.view(buffer, 0, kept.file.size) // without data, decoding fails
		return l.decodeEvents(spare, &Extent{Data: data, Rows: run.Rows}, run, key)
	}
	l.parsing <- struct{}{}
	defer func() { <-l.parsing }()
	rows, err := l.LoadRun(ctx, run, spare)
	if err != nil {
		return nil
	}
	*buffer = appendEvents((*buffer)[:0], rows, key)
	// If the disk is full, the next request parses the run again.
	kept.file, _ = l.locator.store.decoder.spooler.spool(l.source.Path, -1, func(w *bufio.Writer) error {
		_, err := w.Write(*buffer)
		return err
	})
	return rows
}

// appendEvents encodes some or all events of a run as a cache file, preceded by the folds and the groups of all.
func appendEvents(dst []byte, rows *batch.CSR, key string) []byte {
	dst, _ = binary.Append(append(dst, rows.Folds...), binary.LittleEndian, rows.Groups) // integers always encode
	return shardcache.Append(dst, key, 0, rows)
}

// decodeEvents reverses appendEvents, in the memory of dst. It returns nil if e has anything else.
func (l *Loader) decodeEvents(dst *batch.RowBuffer, e *Extent, run plan.Shard, key string) *batch.CSR {
	folds, groups := 0, 0
	if l.manifest.Folds != nil {
		folds = int(run.Rows)
	}
	if l.source.Spec.Group != "" {
		groups = int(run.Rows)
	}
	if e == nil || len(e.Data) < folds+8*groups || groups > 0 && e.Rows != run.Rows {
		return nil
	}
	rows := shardcache.Decode(dst, e.Data[folds+8*groups:], key, 0, run.FirstRow, e.Rows)
	if rows != nil && folds > 0 {
		rows.Folds = slices.Clone(e.Data[:folds])
	}
	if rows != nil && groups > 0 {
		rows.Groups = make([]uint64, groups)
		_, _ = binary.Decode(e.Data[folds:], binary.LittleEndian, rows.Groups) // the length was checked
	}
	return rows
}
