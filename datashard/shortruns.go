package datashard

import (
	"cmp"
	"context"
	"encoding/binary"
	"iter"
	"runtime"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file loads a sample of thousands of short runs of consecutive rows, for Loader.loadSample under
// Source.ShortRuns. A run is far shorter than a decoded block, and not worth a request of its own, so neighboring runs
// are loaded together. As in peerparse.go, the trainer that holds their split may be asked to parse them.
//
// Such a sample represents sorted data better than whole shards do. A run is described by a plan.Shard without an ID. A
// split is a part of a file, whose rows its holder has decoded and reads in blocks of many. l.distributed says that
// several trainers share the rows. A runKey is the hash of all that the parsed rows of a run depend on, by which a
// holder checks that it would parse them as the asking trainer does. keyedRun encodes and decodes rows under that key.

// spreadRuns divides the rows into runs of the given length, and yields them in groups. Each run starts about 0.618
// (the golden ratio) of the dataset after the previous one, wrapping around. So any prefix of the runs is spread
// evenly, without a fixed stride that periodic data could match.
func spreadRuns(rows, length int64, groupRuns int) iter.Seq[[]plan.Shard] {
	step, end := length, length // these become length times two consecutive Fibonacci numbers
	for end < rows {
		step, end = end, step+end
	}
	return func(yield func([]plan.Shard) bool) {
		// Consecutive Fibonacci numbers have no common factor, so the steps reach every run below end exactly once.
		// Runs beyond the last row are skipped.
		for first, left := int64(0), rows; left > 0; {
			var group []plan.Shard
			for ; left > 0 && len(group) < groupRuns; first = (first + step) % end {
				if n := min(length, rows-first); n > 0 {
					group = append(group, plan.Shard{FirstRow: first, Rows: n})
					left = left - n
				}
			}
			if !yield(group) {
				return
			}
		}
	}
}

// maxRunsPerRequest is the most runs that are loaded by one call or request. More would save requests, but leave fewer
// tasks to spread over cores and trainers.
const maxRunsPerRequest = 16

// loadRuns yields the rows of some groups of runs, in their order. They are valid until the next ones.
func (l *Loader) loadRuns(ctx context.Context, groups iter.Seq[[]plan.Shard]) iter.Seq2[*batch.CSR, error] {
	calls := runtime.GOMAXPROCS(0)
	if l.distributed { // keep the other trainers busy
		calls += min(2*l.options.Trainers(), maxConcurrentLoads)
	}
	return func(yield func(*batch.CSR, error) bool) {
		var spare []batch.RowBuffer
		for runs := range groups {
			spare = append(spare, make([]batch.RowBuffer, max(0, len(runs)-len(spare)))...)
			rows := make([]*batch.CSR, len(runs))
			errs := make([]error, len(runs))
			neighbors := l.locator.groupNeighbors(runs)
			err := parallel.TryAtOnce(ctx, len(neighbors), calls, func(ctx context.Context, n int) error {
				together := buffer.Map(neighbors[n], func(i int) plan.Shard { return runs[i] })
				encoded, err := l.parseRunsOnPeer(ctx, together)
				for at, i := range neighbors[n] {
					if at < len(encoded) {
						rows[i] = l.keyedRun(runs[i]).Decode(&spare[i], encoded[at], runs[i].Rows).CSR
					}
					// A run that the holder has left out, or that could not be decoded, is parsed here.
					if rows[i] == nil && err == nil {
						rows[i], errs[i] = l.LoadRun(ctx, runs[i], &spare[i])
					}
				}
				return err
			})
			for i := range runs {
				if !yield(rows[i], cmp.Or(err, errs[i])) {
					return
				}
			}
		}
	}
}

// groupNeighbors divides the indexes of some runs into lists of up to maxRunsPerRequest, which follow each other in one
// split. Any few consecutive lists are far apart, so that they have different holders.
func (l *rowLocator) groupNeighbors(runs []plan.Shard) (lists [][]int) {
	order := buffer.Sequence[int](len(runs))
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(runs[a].FirstRow, runs[b].FirstRow) })
	for len(order) > 0 {
		// from is the position of the row within its split, so end is the first row of the dataset after that split.
		split, from := l.splitOf(runs[order[0]].FirstRow)
		n := 1
		end := runs[order[0]].FirstRow - from + split.Rows
		for n < min(maxRunsPerRequest, len(order)) && runs[order[n]].FirstRow < end {
			n++
		}
		lists = append(lists, order[:n])
		order = order[n:]
	}
	slices.SortFunc(lists, func(a, b []int) int { return a[0] - b[0] }) // the runs came in such an order
	return lists
}

// parseRunsOnPeer has the holder of some runs parse them, and returns the result of shuffle.Run.Append for each. It
// returns none if this trainer must parse them itself.
func (l *Loader) parseRunsOnPeer(ctx context.Context, runs []plan.Shard) (encoded [][]byte, err error) {
	split, _ := l.locator.splitOf(runs[0].FirstRow)
	// Holders need the fitted preprocessing to parse, and get it before the sample only if it is large (parsesOnPeers).
	// A split that this process has Decoded itself needs no request.
	if !l.parsesOnPeers() || l.locator.store.Decoded(split.SplitID) {
		return nil, nil
	}
	r := ExtentRequest{Split: split.SplitID, ShardKey: l.runKey(runs[0]), Runs: runs}
	// Peers sends the request to the holder. An Extent is the bytes of its reply, and is nil if it has declined.
	e, err := l.options.Peers(ctx, split.Holder, r, new([]byte))
	if e == nil || err != nil {
		return nil, err
	}
	// In the reply, each run follows its length, a little-endian uint32.
	for data := e.Data; len(data) >= 4; {
		size := min(len(data)-4, int(binary.LittleEndian.Uint32(data)))
		encoded = append(encoded, data[4:][:size])
		data = data[4+size:]
	}
	return encoded, nil
}

// serveRuns answers the request of parseRunsOnPeer. It leaves out the runs from the first one on that has an error or
// does not fit into the reply, and all of them if this loader has another runKey.
func (l *Loader) serveRuns(ctx context.Context, r ExtentRequest, reply *[]byte) *Extent {
	isInvalid := func(run plan.Shard) bool {
		return run.FirstRow < 0 || run.Rows < 1 || run.Rows > min(SampleRows, l.manifest.Rows-run.FirstRow)
	}
	if slices.ContainsFunc(r.Runs, isInvalid) || l.runKey(r.Runs[0]) != r.ShardKey {
		return nil
	}
	// parseSlots is a semaphore that allows one parser for each core.
	l.parseSlots <- struct{}{}
	defer func() { <-l.parseSlots }()
	var spare batch.RowBuffer
	*reply = (*reply)[:0]
	for _, run := range r.Runs {
		rows, err := l.LoadRun(ctx, run, &spare)
		// extentBytes, 4 MiB, is the limit of a reply.
		if err != nil || int64(len(*reply))+rows.Bytes() > extentBytes {
			break
		}
		at := len(*reply) // of four bytes for the length of the run
		*reply = l.keyedRun(run).Append(append(*reply, 0, 0, 0, 0), batch.Selection{CSR: rows})
		binary.LittleEndian.PutUint32((*reply)[at:], uint32(len(*reply)-at-4))
	}
	return &Extent{Data: *reply}
}
