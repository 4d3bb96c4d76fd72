package plan

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"parley/internal/param"
)

// Shards are the shards of a dataset, in order. Their JSON is packed, since they are most of a manifest, which every
// node reads before a job begins.
type Shards []Shard

// MarshalJSON packs the shards and their pieces as varints. Most are differences from the value that the previous
// shard or piece implies, and so take one byte.
func (s Shards) MarshalJSON() ([]byte, error) {
	if s == nil {
		return []byte("null"), nil
	}
	b := make([]byte, 0, 20*len(s)+8)
	put := func(v int64) { b = binary.AppendVarint(b, v) }
	put(int64(len(s)))
	var last Shard
	var before ShardPiece
	for i, x := range s {
		put(int64(x.ID) - int64(i))
		put(x.FirstRow - last.FirstRow - last.Rows)
		put(x.Rows - last.Rows)
		put(int64(len(x.Pieces)))
		last = x
		for _, p := range x.Pieces {
			put(int64(p.File))
			put(p.Offset - before.Offset - before.Bytes)
			put(p.Bytes - before.Bytes)
			put(p.Line - before.Line - before.Rows)
			put(p.Rows - x.Rows)
			put(int64(p.CRC32C))
			before = p
		}
	}
	return json.Marshal(b)
}

var errShards = errors.New("the data shards of a manifest are corrupt")

// UnmarshalJSON is the inverse of MarshalJSON.
func (s *Shards) UnmarshalJSON(text []byte) error {
	*s = nil
	var b []byte
	if err := json.Unmarshal(text, &b); err != nil || b == nil {
		return err
	}
	good := true
	take := func() int64 {
		v, n := binary.Varint(b)
		good = good && n > 0
		b = b[max(0, n):]
		return v
	}
	count := func() int64 { // of what takes bytes
		n := take()
		good = good && n >= 0 && n <= int64(len(b))
		if good {
			return n
		}
		return 0
	}
	all := make(Shards, count())
	var last Shard
	var before ShardPiece
	for i := range all {
		x := Shard{ID: param.ShardID(int64(i) + take())}
		x.FirstRow = last.FirstRow + last.Rows + take()
		x.Rows = last.Rows + take()
		if n := count(); n > 0 {
			x.Pieces = make([]ShardPiece, n)
		}
		for j := range x.Pieces {
			p := ShardPiece{File: int(take())}
			p.Offset = before.Offset + before.Bytes + take()
			p.Bytes = before.Bytes + take()
			p.Line = before.Line + before.Rows + take()
			p.Rows = x.Rows + take()
			p.CRC32C = uint32(take())
			x.Pieces[j], before = p, p
		}
		if !good {
			return errShards
		}
		all[i], last = x, x
	}
	if !good || len(b) > 0 {
		return errShards
	}
	*s = all
	return nil
}
