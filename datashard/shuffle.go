package datashard

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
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

// runStore keeps the runs that this process has parsed, so that each is parsed once for all trainers. It is safe for
// concurrent use.
type runStore struct {
	spooler *spooler // holds the encoded runs
	path    string   // of the dataset, for messages
	runs    sync.Map // from the key of a run to its *keptRun
}

// keptRun is a run in a runStore.
type keptRun struct {
	sync.Mutex           // held while the run is parsed, so that concurrent requests share that work
	file       *textFile // the encoded rows; nil until they are parsed
}

// newRunStore returns an empty store for the dataset at a path. The caller closes it.
func newRunStore(spooler *spooler, path string) *runStore {
	return &runStore{spooler: spooler, path: path}
}

// close frees the runs.
func (s *runStore) close() error {
	var errs []error
	for _, kept := range s.runs.Range {
		if file := kept.(*keptRun).file; file != nil {
			errs = append(errs, file.close())
		}
	}
	return errors.Join(errs...)
}

// keyedRun is some consecutive rows, with all that encoding and decoding them takes.
type keyedRun struct {
	plan.Shard        // the rows; ID is that of their first shard, if they begin with one
	key        string // the hash of all that the parsed rows and their folds depend on
	hasFolds   bool   // each row has a fold, from data.split
	hasGroups  bool   // each row has a group, from data.group
}

// parseFunc parses all rows of a run, in the memory of spare.
type parseFunc func(spare *batch.RowBuffer) (*batch.CSR, error)

var runBuffers = sync.Pool{New: func() any { return new(batch.RowBuffer) }}

// EachRun calls add concurrently and in any order with each run of the dataset, without the row caches. Rows that are
// not wanted may be left out or empty, as in batch.CSR.Select.
func (l *Loader) EachRun(ctx context.Context, wanted batch.KeySet, add func(batch.Selection)) error {
	trainer := shuffleTrainer{address: l.options.Address, hasPeers: l.shared}
	return trainer.eachRun(ctx, l.manifest.Shards, func(ctx context.Context, run plan.Shard, spare *batch.RowBuffer) error {
		rows, err := l.loadSelection(ctx, run, wanted, spare)
		if err == nil {
			add(rows)
		}
		return err
	})
}

// shuffleTrainer is the trainer that collects its rows.
type shuffleTrainer struct {
	address  string // its own, which gives it an order of the runs that differs from that of the others
	hasPeers bool   // other trainers hold some of the runs
}

// eachRun calls load concurrently with each run of a dataset's shards, and with memory that is valid during the call. It
// returns the first error.
func (t shuffleTrainer) eachRun(ctx context.Context, all plan.Shards, load func(ctx context.Context, run plan.Shard, spare *batch.RowBuffer) error) error {
	const requestsPerCore = 4
	runs := slices.Collect(slices.Chunk(all, runShards))
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	if t.hasPeers { // in the order of the rows, all trainers would wait for one holder at a time
		rank := func(run plan.Shards) uint64 { return xxh3.HashStringSeed(t.address, uint64(run[0].ID)) }
		slices.SortFunc(runs, func(a, b plan.Shards) int { return cmp.Compare(rank(a), rank(b)) })
		group.SetLimit(requestsPerCore * runtime.GOMAXPROCS(0))
	}
	for _, shards := range runs {
		group.Go(func() error {
			spare := runBuffers.Get().(*batch.RowBuffer)
			defer runBuffers.Put(spare)
			err := load(ctx, runAt(all, shards[0].ID), spare)
			if err != nil {
				return fmt.Errorf("load data shards %d to %d: %w", shards[0].ID, shards[len(shards)-1].ID, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// runAt returns the rows of the run that begins with one of a dataset's shards.
func runAt(all plan.Shards, id param.ShardID) plan.Shard {
	first, last := all[id], all[min(int(id)+runShards, len(all))-1]
	return plan.Shard{ID: id, FirstRow: first.FirstRow, Rows: last.FirstRow + last.Rows - first.FirstRow}
}

// keyedRun returns a run with what encoding it takes.
func (l *Loader) keyedRun(run plan.Shard) keyedRun {
	return keyedRun{Shard: run, key: l.runKey(run), hasFolds: l.manifest.Folds != nil, hasGroups: l.source.Spec.Group != ""}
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
		keyed := l.keyedRun(run)
		split, _ := l.locator.splitOf(run.FirstRow)
		r := ExtentRequest{Split: split.SplitID, Shard: run.ID, ShardKey: keyed.key, Wanted: wanted}
		if l.locator.store.Decoded(split.SplitID) {
			e = l.serveSelection(ctx, r, buffer)
		} else if e, err = l.options.Peers(ctx, split.Holder, r, buffer); err != nil {
			return batch.Selection{}, err
		}
		if e != nil {
			if rows := keyed.decodeSelection(spare, e.Data, e.Rows); rows.CSR != nil {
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
	run := l.keyedRun(runAt(l.manifest.Shards, r.Shard))
	if run.key != r.ShardKey {
		return nil
	}
	rows, ok := l.locator.store.runs.selectRows(run, r.Wanted, buffer, func(spare *batch.RowBuffer) (*batch.CSR, error) {
		l.parsing <- struct{}{}
		defer func() { <-l.parsing }()
		return l.LoadRun(ctx, run.Shard, spare)
	})
	if !ok {
		return nil
	}
	return &Extent{Data: *buffer, Rows: rows}
}

// selectRows sets *buffer to the encoding of the wanted rows of a run, and returns their number. It calls parse unless the
// run is in the store. ok is false if that fails, or if the rows are too large for a message.
func (s *runStore) selectRows(run keyedRun, wanted batch.KeySet, buffer *[]byte, parse parseFunc) (count int64, ok bool) {
	spare := runBuffers.Get().(*batch.RowBuffer)
	defer runBuffers.Put(spare)
	rows := s.parseOnce(run, spare, buffer, parse)
	if rows == nil {
		return 0, false
	}
	some := rows.Select(wanted)
	if some.Bytes() > maxShuffledBytes {
		return 0, false
	}
	*buffer = run.appendSelection((*buffer)[:0], some)
	return int64(some.Rows()), true
}

// parseOnce returns the rows of a run in the memory of spare, or nil after an error. It overwrites *buffer.
func (s *runStore) parseOnce(run keyedRun, spare *batch.RowBuffer, buffer *[]byte, parse parseFunc) *batch.CSR {
	stored, _ := s.runs.LoadOrStore(run.key, new(keptRun))
	kept := stored.(*keptRun)
	kept.Lock()
	defer kept.Unlock()
	if kept.file != nil {
		data, _ := kept.file.view(buffer, 0, kept.file.size) // without data, decoding fails
		return run.decodeSelection(spare, data, run.Rows).CSR
	}
	rows, err := parse(spare)
	if err != nil {
		return nil
	}
	*buffer = run.appendSelection((*buffer)[:0], batch.Selection{CSR: rows})
	// If the disk is full, the next request parses the run again.
	kept.file, _ = s.spooler.spool(s.path, -1, func(w *bufio.Writer) error {
		_, err := w.Write(*buffer)
		return err
	})
	return rows
}

// appendSelection encodes rows of a run as a cache file. Before that come the folds and the groups of the whole run,
// and the positions if rows are left out.
func (run keyedRun) appendSelection(dst []byte, rows batch.Selection) []byte {
	dst, _ = binary.Append(append(dst, rows.Folds...), binary.LittleEndian, rows.Groups) // integers always encode
	if int64(rows.Rows()) < run.Rows {
		dst, _ = binary.Append(dst, binary.LittleEndian, rows.Positions)
	}
	return shardcache.Append(dst, run.key, 0, rows.CSR)
}

// decodeSelection reverses appendSelection, in the memory of dst. selected is the number of rows that were
// encoded. The result has no CSR if data is anything else.
func (run keyedRun) decodeSelection(dst *batch.RowBuffer, data []byte, selected int64) (rows batch.Selection) {
	if selected < 0 {
		return rows
	}
	var folds []uint8
	var groups []uint64
	if run.hasFolds {
		folds = make([]uint8, run.Rows)
	}
	count := run.Rows
	if run.hasGroups {
		groups = make([]uint64, count)
	} else if selected < count {
		count, rows.Positions = selected, make([]uint32, selected)
	}
	for _, field := range []any{folds, groups, rows.Positions} {
		n, err := binary.Decode(data, binary.LittleEndian, field)
		if err != nil {
			return rows
		}
		data = data[n:]
	}
	if rows.CSR = shardcache.Decode(dst, data, run.key, 0, run.FirstRow, count); rows.CSR != nil {
		rows.Folds, rows.Groups = folds, groups
	}
	return rows
}
