package kudu

import (
	"bytes"
	"context"
	"slices"

	"parley/datashard/connector/store/protobuf"
)

// tablet is a partition of the table, with the servers that host it.
type tablet struct {
	id      []byte
	servers []string // the leader first
}

// keyRange is a part of the table: a range of primary keys in some tablets. An empty key is
// unbounded.
type keyRange struct {
	tablets     []tablet
	start, stop []byte
}

// splitParts divides the table into at most most parts. A part is a set of tablets, or a key range of one tablet. If
// the rows must be sorted, it is a key range across all tablets, since any of them may have the next key.
func (t *Table) splitParts(ctx context.Context, most int) error {
	n := len(t.tablets)
	if t.wide && t.order >= 0 || n == 0 {
		most = 1 // a boundary could fall between rows with the same sort value
	}
	if most == 1 || t.order < 0 && most <= n {
		for i := range most {
			t.parts = append(t.parts, keyRange{tablets: t.tablets[n*i/most : n*(i+1)/most]})
		}
		return nil
	}
	var all [][]byte
	for i, x := range t.tablets {
		keys, err := t.keysIn(ctx, x)
		if err != nil {
			return err
		}
		if t.order >= 0 {
			all = append(all, keys...)
		} else {
			t.parts = append(t.parts, ranges(t.tablets[i:i+1], keys, most*(i+1)/n-most*i/n)...)
		}
	}
	if t.order >= 0 {
		t.parts = ranges(t.tablets, all, most)
	}
	return nil
}

// ranges divides the tablets into at most most key ranges, whose boundaries are evenly chosen among keys.
func ranges(tablets []tablet, keys [][]byte, most int) []keyRange {
	slices.SortFunc(keys, bytes.Compare)
	keys = slices.CompactFunc(keys, bytes.Equal)
	most = min(most, len(keys)+1)
	parts := []keyRange{{tablets: tablets}}
	for i := 1; i < most; i++ {
		bound := keys[len(keys)*i/most]
		parts[i-1].stop = bound
		parts = append(parts, keyRange{tablets: tablets, start: bound})
	}
	return parts
}

// keysIn asks the server for keys that divide a tablet's files on disk into pieces of similar size. There are none if
// the tablet's rows were written recently and are not yet on disk.
func (t *Table) keysIn(ctx context.Context, x tablet) (keys [][]byte, err error) {
	c, err := t.reach(ctx, x.servers)
	if err != nil {
		return nil, err
	}
	defer c.close()
	const pieceBytes = 1 // the smallest pieces that there are
	a, _, err := c.call(ctx, splitKeyRange, t.withAuthzToken(protobuf.Message{}.Bytes(1, x.id).Uint(4, pieceBytes), 6), nil)
	if err != nil {
		return nil, err
	}
	found, err := a.fields.Messages(2)
	if err != nil {
		return nil, err
	}
	for _, f := range found {
		if key := f.Bytes(2); len(key) > 0 { // the last one has no end
			keys = append(keys, bytes.Clone(key))
		}
	}
	return keys, nil
}
