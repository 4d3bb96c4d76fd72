package corpus

import (
	"math/bits"
	"slices"

	"parley/datashard"
	"parley/internal/linalg/topk"
)

// matchRows pairs the rows of two readings that have equal keys. Rows that share a key are paired in their order, and
// each at most once. moved has the new row for each old one, or topk.None. added are the new rows that are left, ascending.
func matchRows(old, now []datashard.RowKey) (moved, added []uint32) {
	// The old rows are in a hash table with chaining, which takes a fifth of the memory and the time of a map. A row that
	// is paired leaves its chain, so that many copies of one document do not make the search quadratic.
	mask := uint64(1)<<bits.Len(uint(len(old))) - 1
	heads := slices.Repeat([]uint32{topk.None}, int(mask+1))
	next := make([]uint32, len(old))
	for row, key := range slices.Backward(old) {
		head := &heads[key.Lo&mask]
		next[row] = *head
		*head = uint32(row)
	}

	moved = slices.Repeat([]uint32{topk.None}, len(old))
	for row, key := range now {
		link := &heads[key.Lo&mask]
		for *link != topk.None && old[*link] != key {
			link = &next[*link]
		}
		if *link == topk.None {
			added = append(added, uint32(row))
			continue
		}
		moved[*link] = uint32(row)
		*link = next[*link]
	}
	return moved, added
}
