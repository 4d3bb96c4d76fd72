package dictionary

import (
	"bytes"
	"encoding/binary"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/radix"
)

const (
	// The radix sort switches to comparisons for at most fewKeys keys, and for keys whose first deepest bytes are
	// equal.
	fewKeys = 2
	deepest = 128
)

// Sorted returns the ids in the bytewise order of their keys. It is a radix sort, four bytes at a
// time, since comparing two keys of a large Dictionary costs four cache misses.
func (d *Dictionary) Sorted() []uint32 {
	entries := buffer.Sequence[uint64](d.Len())
	d.sort(entries, 0, new(radix.Sorter))
	ids := make([]uint32, len(entries))
	for i, e := range entries {
		ids[i] = uint32(e)
	}
	return ids
}

// SortedStrings returns the keys in bytewise order. As with List.FrozenStrings, the caller must not assign to them.
func (d *Dictionary) SortedStrings() []string {
	ids := d.Sorted()
	return freeze(len(ids), d.Bytes(), func(i int) []byte { return d.Key(int(ids[i])) })
}

// sort sorts entries whose keys agree in the first depth bytes. The lower half of an entry is an id,
// and the upper half is scratch space.
func (d *Dictionary) sort(entries []uint64, depth int, sorter *radix.Sorter) {
	if len(entries) <= fewKeys || depth == deepest {
		slices.SortFunc(entries, func(a, b uint64) int { return bytes.Compare(d.Key(int(uint32(a))), d.Key(int(uint32(b)))) })
		return
	}
	for i, e := range entries {
		entries[i] = uint64(fourBytes(d.Key(int(uint32(e))), depth))<<32 | uint64(uint32(e))
	}
	sorter.Sort(entries, 32, 32)
	for len(entries) > 1 {
		n := 1
		for n < len(entries) && entries[n]>>32 == entries[0]>>32 {
			n++
		}
		if n > 1 {
			d.sort(entries[:n], depth+4, sorter)
		}
		entries = entries[n:]
	}
}

// fourBytes returns key[at:at+4] as a big-endian number, with zeros beyond the end of the key.
func fourBytes(key []byte, at int) (n uint32) {
	if at+4 <= len(key) {
		return binary.BigEndian.Uint32(key[at:])
	}
	for i := at; i < len(key); i++ {
		n |= uint32(key[i]) << (24 - 8*(i-at))
	}
	return n
}
