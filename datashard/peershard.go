package datashard

import (
	"cmp"
	"context"
	"sync"

	"parley/datashard/shardcache"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// One trainer reads the sample while the others have nothing to do. With large dictionaries, most of its time would go
// into extracting features. So it asks the holders of the rows to do that, and they cache the result for training.

// parsesOnPeers reports whether the holders are asked to parse a sample. They only get a large transform early enough.
func (l *Loader) parsesOnPeers() bool { return l.shared && l.large && l.options.Peers != nil }

// shardFiles are buffers for the replies of holders.
var shardFiles = sync.Pool{New: func() any { return new([]byte) }}

// parseOnPeer has the holder of a shard's rows parse them. It returns nil if this trainer must do that itself.
func (l *Loader) parseOnPeer(ctx context.Context, s plan.Shard, dst *batch.RowBuffer) (*batch.CSR, error) {
	split, from := l.locator.splitOf(s.FirstRow)
	if !l.parsesOnPeers() || from+s.Rows > split.Rows || l.locator.store.Decoded(split.SplitID) {
		return nil, nil
	}
	buffer := shardFiles.Get().(*[]byte)
	defer shardFiles.Put(buffer)
	r := ExtentRequest{Split: split.SplitID, Shard: s.ID, ShardKey: l.shardKey(s)}
	e, err := l.options.Peers(ctx, split.Holder, r, buffer)
	if e == nil || err != nil {
		return nil, err
	}
	return shardcache.Decode(dst, e.Data, r.ShardKey, uint64(s.ID), s.FirstRow, s.Rows), nil
}

// shardKey returns the hash of all that the parsed rows of a shard depend on.
func (l *Loader) shardKey(s plan.Shard) string {
	return l.blockName(l.manifest.BadIn(s.FirstRow, s.Rows))
}

// Extent answers another trainer's request for rows of a split that this process has decoded. They may be in *buffer.
func (sc *Scanner) Extent(ctx context.Context, r ExtentRequest, buffer *[]byte) (*Extent, error) {
	if r.ShardKey != "" {
		return cmp.Or(sc.parseForPeer(ctx, r, buffer), new(Extent)), nil
	}
	return sc.splits.Extent(r, buffer)
}

// parseForPeer returns the parsed rows of a shard, or some of the run that begins with it. It returns nil if the latest
// loader would not parse them as the key says, if they are too large for a reply, or after an error, which the other
// trainer then finds and reports itself.
func (sc *Scanner) parseForPeer(ctx context.Context, r ExtentRequest, buffer *[]byte) *Extent {
	id, key := r.Shard, r.ShardKey
	sc.mu.Lock()
	l := sc.last
	sc.mu.Unlock()
	if l == nil || int64(id) >= int64(len(l.manifest.Shards)) {
		return nil
	}
	if r.Wanted != "" {
		return l.serveSelection(ctx, r, buffer)
	} else if r.Runs != nil {
		return l.serveRuns(ctx, r, buffer)
	}
	if l.shardKey(l.manifest.Shards[id]) != key {
		return nil
	}
	l.parsing <- struct{}{}
	defer func() { <-l.parsing }()
	rows, err := l.load(ctx, id, new(batch.RowBuffer))
	if err != nil || len(rows.Values)*nonzeroBytes > extentBytes {
		return nil
	}
	*buffer = shardcache.Append((*buffer)[:0], key, uint64(id), rows)
	return &Extent{Data: *buffer}
}
