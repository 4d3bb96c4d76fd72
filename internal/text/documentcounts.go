package text

import (
	"math/bits"

	"parley/internal/numeric/radix"
)

// documentCounts is a hash table that counts the columns of one document. It is small enough to stay in the CPU cache,
// which an array over all columns would not.
type documentCounts struct {
	slots   []documentCountSlot // open addressing; the length is a power of two, and at most half are used
	shift   int                 // 32 - log2(len(slots)), which reduces a 32-bit hash to a slot
	epoch   uint32              // a slot is in use if its stamp equals epoch, so incrementing it clears the table
	touched []uint64            // column<<32 | slot index, for each slot in use
	sorter  radix.Sorter
}

type documentCountSlot struct {
	stamp, column uint32
	count         int32
}

// mostIdle is the largest size, in slots or bytes, of a buffer that is kept from one document to the next. Larger ones
// are freed, so that one huge document does not hold on to memory.
const mostIdle = 1 << 20

func (t *documentCounts) reset() {
	t.touched = t.touched[:0]
	t.epoch++
	if t.epoch == 0 || len(t.slots) == 0 || len(t.slots) > mostIdle {
		t.epoch = 1
		t.resize(256)
	}
}

func (t *documentCounts) add(column uint32, n int32) {
	s := &t.slots[t.probe(column)]
	if s.stamp == t.epoch {
		s.count += n
		return
	}
	t.insert(documentCountSlot{t.epoch, column, n})
	if 2*len(t.touched) > len(t.slots) {
		t.grow()
	}
}

func (t *documentCounts) insert(s documentCountSlot) {
	i := t.probe(s.column)
	t.slots[i] = s
	t.touched = append(t.touched, uint64(s.column)<<32|uint64(i))
}

func (t *documentCounts) probe(column uint32) int {
	mask := len(t.slots) - 1
	// This is Fibonacci hashing: the multiplier is close to 2³² divided by the golden ratio.
	i := int(column * 0x9E3779B1 >> t.shift)
	for t.slots[i].stamp == t.epoch && t.slots[i].column != column {
		i = (i + 1) & mask
	}
	return i
}

func (t *documentCounts) resize(n int) {
	t.slots, t.shift = make([]documentCountSlot, n), 33-bits.Len(uint(n))
}

func (t *documentCounts) grow() {
	old := t.slots
	t.touched = t.touched[:0]
	t.resize(2 * len(old))
	for _, s := range old {
		if s.stamp == t.epoch {
			t.insert(s)
		}
	}
}

// sorted returns the entries of touched in column order.
func (t *documentCounts) sorted() []uint64 {
	all := uint32(0)
	for _, v := range t.touched {
		all |= uint32(v >> 32)
	}
	t.sorter.Sort(t.touched, 32, bits.Len32(all))
	return t.touched
}

func (t *documentCounts) count(touched uint64) int32 { return t.slots[uint32(touched)].count }
