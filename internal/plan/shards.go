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

// MarshalJSON packs the shards as varints. They are differences from the value that the previous shard implies, and so
// take one byte.
func (s Shards) MarshalJSON() ([]byte, error) {
	if s == nil {
		return []byte("null"), nil
	}
	b := make([]byte, 0, 4*len(s)+8)
	put := func(v int64) { b = binary.AppendVarint(b, v) }
	put(int64(len(s)))
	var last Shard
	for i, x := range s {
		put(int64(x.ID) - int64(i))
		put(x.FirstRow - last.FirstRow - last.Rows)
		put(x.Rows - last.Rows)
		put(0) // unused, but the checkpoints of streams store this format
		last = x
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
	count := take()
	if count < 0 || count > int64(len(b)) {
		return errShards
	}
	all := make(Shards, count)
	var last Shard
	for i := range all {
		x := Shard{ID: param.ShardID(int64(i) + take())}
		x.FirstRow = last.FirstRow + last.Rows + take()
		x.Rows = last.Rows + take()
		if take() != 0 || !good {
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
