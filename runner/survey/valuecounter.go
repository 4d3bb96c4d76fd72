package survey

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/table"
)

// maxDistinct is the number of distinct values per column that are counted exactly.
const maxDistinct = 100_000

// maxBytes bounds the memory of all columns' value counts together.
const maxBytes = 128 << 20

// leastEntries is the number of values that a column may count even if the others have taken all of maxBytes.
const leastEntries = 64

// shownBytes is how much is kept of the text of a value.
const shownBytes = 64

// mostRuns is the number of runs from which estimateDistinct takes a value for common.
const mostRuns = 4

// memoryBudget is the memory that the value counts of all columns share.
type memoryBudget struct{ left int64 }

func newBudget() *memoryBudget { return &memoryBudget{maxBytes} }

// valueEntry is one distinct value of a column, with its count.
type valueEntry struct {
	hash  uint64
	rows  int64
	info  cellInfo
	start int32 // of its text
	size  int32 // of its text, up to shownBytes
	// In an excerpt, runs counts the runs that have the value, up to mostRuns. at is the cell at which it last grew.
	runs, at uint32
}

// valueCounter counts the values of a column in an open-addressing table of their 64-bit hashes. Among 100,000 values,
// the probability of a collision is below 1e-9. Once it is full, it counts only the values that it has, and estimates
// the number of distinct ones.
type valueCounter struct {
	room *memoryBudget
	// Each slot has the upper bits of a hash, and 1 + the position in entries; 0 is empty. The length is a power of
	// two.
	slots   []uint64
	entries []valueEntry
	text    []byte
	sketch  *stats.HyperLogLog // nil until the table is full

	// These count cells, including missing ones, for estimateDistinct. A run has about runGap of them.
	cells, lastInsert, runGap uint32

	prefetched uint64 // keeps the compiler from removing the reads of prefetch
}

// positionMask selects the bits of a slot that hold the position in entries. It must exceed maxDistinct.
const positionMask = 1<<20 - 1

const entryBytes = 112 // including its slots, and the garbage from growing

// prefetch brings the slots and the entries of some hashes into the processor's cache. The counters of all columns do
// not fit there, and in these short loops the cache misses of many cells overlap.
func (t *valueCounter) prefetch(hashes []uint64) {
	const leastWorthwhile = 256 // fewer entries are soon loaded anyway
	if len(t.entries) < leastWorthwhile {
		return
	}
	mask, sum := uint64(len(t.slots)-1), uint64(0)
	for _, hash := range hashes {
		sum += t.slots[hash&mask]
	}
	for _, hash := range hashes {
		e := &t.entries[max(t.slots[hash&mask]&positionMask, 1)-1]
		sum += e.hash + uint64(e.at) // an entry may span two cache lines
	}
	t.prefetched = sum
}

// count counts a cell that is known, and returns false for others.
func (t *valueCounter) count(hash uint64) bool {
	if len(t.slots) == 0 {
		return false
	}
	i, found := t.find(hash)
	if found {
		e := &t.entries[t.slots[i]&positionMask-1]
		e.rows++
		if e.runs < mostRuns && t.cells-e.at >= t.runGap {
			e.runs, e.at = e.runs+1, t.cells
		}
	}
	return found
}

func (t *valueCounter) find(hash uint64) (slot uint64, found bool) {
	mask := uint64(len(t.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		switch n := t.slots[i]; {
		case n == 0:
			return i, false
		case n&^positionMask == hash&^positionMask && t.entries[n&positionMask-1].hash == hash: // the upper bits avoid most reads of entries
			return i, true
		}
	}
}

// insert adds a new value, and returns false if there is no room.
func (t *valueCounter) insert(hash uint64, cell []byte, a cellInfo) bool {
	size := min(len(cell), shownBytes)
	lacksRoom := len(t.entries) >= leastEntries && t.room.left < int64(entryBytes+size)
	if t.sketch == nil && (len(t.entries) == maxDistinct || lacksRoom) {
		t.sketch = new(stats.HyperLogLog)
		for _, e := range t.entries {
			t.sketch.Add(e.hash)
		}
	}
	if t.sketch != nil {
		t.sketch.Add(hash)
		return false
	}
	t.room.left -= int64(entryBytes + size)
	if 2*len(t.entries) >= len(t.slots) {
		t.grow()
	}
	i, _ := t.find(hash)
	if len(t.entries) == cap(t.entries) { // append grows in smaller steps, which leaves more garbage
		t.entries = slices.Grow(t.entries, 16+len(t.entries)/2)
	}
	t.entries = append(t.entries, valueEntry{hash: hash, rows: 1, info: a, start: int32(len(t.text)), size: int32(size),
		runs: 1, at: t.cells})
	t.lastInsert = t.cells
	t.slots[i] = hash&^positionMask | uint64(len(t.entries))
	t.text = append(t.text, cell[:size]...)
	return true
}

func (t *valueCounter) grow() {
	t.slots = make([]uint64, max(64, 2*len(t.slots)))
	for n, e := range t.entries {
		i, _ := t.find(e.hash)
		t.slots[i] = e.hash&^positionMask | uint64(n+1)
	}
}

// distinct returns the number of distinct values, and whether that is an estimate.
func (t *valueCounter) distinct() (n int64, about bool) {
	if t.sketch == nil {
		return int64(len(t.entries)), false
	}
	return max(int64(len(t.entries)), t.sketch.Estimate()), true
}

func (t *valueCounter) textOf(e *valueEntry) []byte { return t.text[e.start : e.start+e.size] }

// cellHashes overwrites dst with the cellHash of each cell of a column, or 0 where it is missing.
func cellHashes(dst []uint64, cells *table.Column, rows int) []uint64 {
	dst = buffer.Zeros(dst, rows)
	for row := range dst {
		if !cells.IsMissing(row) {
			dst[row] = cellHash(cells, row)
		}
	}
	return dst
}

// hashOf hashes a cell, eight bytes at a time, by folded multiplication (Wang's
// wyhash has the idea).
func hashOf(cell []byte) uint64 {
	const a, b = 0xa0761d6478bd642f, 0xe7037ed1a0b428db
	h := uint64(len(cell)+1) * b // far from the bits of a short cell
	for ; len(cell) >= 8; cell = cell[8:] {
		h = fold(h^binary.LittleEndian.Uint64(cell), b)
	}
	tail := uint64(0)
	for i, c := range cell {
		tail |= uint64(c) << (8 * i)
	}
	return fold(fold(h^tail, a), b)
}

func fold(x, y uint64) uint64 {
	high, low := bits.Mul64(x, y)
	return high ^ low
}

// topValues is the length of Column.Top.
const topValues = 10

func (t *valueCounter) top() []ValueCount {
	count := func(i int) int64 { return t.entries[i].rows }
	text := func(i int) []byte { return t.textOf(&t.entries[i]) }
	top := []ValueCount{}
	for _, i := range stats.MostFrequent(len(t.entries), topValues, count, text) {
		top = append(top, ValueCount{Text: string(text(i)), Rows: count(i), size: int64(t.entries[i].info.bytes)})
	}
	return top
}
