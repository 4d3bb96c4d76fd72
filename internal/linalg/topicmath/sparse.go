package topicmath

import (
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
)

// An entry is a topic and its count in one float32: the topic replaces the low bits of the count's mantissa.
const (
	// MaxTopics is the number of topics that entries can tell apart.
	MaxTopics = 1 << 11
	topicMask = MaxTopics - 1
)

// SplitEntry returns the parts of an entry.
func SplitEntry(entry float32) (topic uint32, count float32) {
	bits := math.Float32bits(entry)
	return bits & topicMask, math.Float32frombits(bits &^ topicMask)
}

// SparseRows are the counts of some terms. Each row is the number of its entries, and then these.
type SparseRows []float32

// Next removes the first row, and returns its entries.
func (r *SparseRows) Next() []float32 {
	end := 1 + int((*r)[0])
	entries := (*r)[1:end]
	*r = (*r)[end:]
	return entries
}

// At returns the entries of the row that starts at a position.
func (r SparseRows) At(start uint32) []float32 { return r[start+1:][:int(r[start])] }

// Append adds a row.
func (r *SparseRows) Append(entries []float32) {
	*r = append(append(*r, float32(len(entries))), entries...)
}

// Cut is like Next, but reports whether there is a first row, with no more entries than topics. It does not check the
// entries.
func (r *SparseRows) Cut(topics int) (entries []float32, ok bool) {
	if rows := *r; len(rows) == 0 || !(rows[0] >= 0 && rows[0] <= float32(min(topics, len(rows)-1))) {
		return nil, false
	}
	return r.Next(), true
}

// Skip returns what follows so many rows, and reports whether they are well formed.
func (r SparseRows) Skip(rows, topics int) (rest []float32, ok bool) {
	for range rows {
		entries, ok := r.Cut(topics)
		if !ok {
			return nil, false
		}
		for _, entry := range entries {
			if math.Float32bits(entry)&topicMask >= uint32(topics) {
				return nil, false
			}
		}
	}
	return r, true
}

// Expand sets the elements of a dense row that have entries. It leaves out entries whose topics are beyond the row, and
// reports whether there were none.
func Expand(row, entries []float32) (ok bool) {
	// A few entries are faster one by one. So are all those of a short row, whose lengths are easier to predict than
	// this choice.
	if scatters && len(row) > 32 && len(entries) > 4 {
		return expandAVX512(&row[0], &entries[0], len(entries), &[2]uint32{topicMask, uint32(min(len(row), MaxTopics))}) == 0
	}
	ok = true
	words := buffer.View[uint32](row) // integers stay in the registers that take them apart
	for _, entry := range buffer.View[uint32](entries) {
		if k := entry & topicMask; int(k) < len(words) {
			words[k] = entry ^ k
		} else {
			ok = false
		}
	}
	return ok
}

// AddEntries adds a multiple of some entries to a dense row.
func AddEntries(row, entries []float32, weight float32) {
	for _, entry := range entries {
		k, n := SplitEntry(entry)
		row[k] += float32(weight * n)
	}
}

// Rounding is stochastic rounding, which keeps the expected value of each count. Dropping small counts instead would
// keep terms from ever entering a topic. The assembly kernel depends on its layout.
type Rounding struct {
	Scale float32 // a factor of all counts
	Least float32 // a smaller count becomes this or 0
	Seed  uint32
	clear uint32 // a mask of the bits to clear in each count before rounding
}

// AppendDense adds a row with a count for each topic, and clears the counts.
func (r *SparseRows) AppendDense(counts []float32, by Rounding) {
	r.AppendCounts(counts, roundingTables.topics[:len(counts)], by)
	clear(counts)
}

// AppendRounded adds a row with the counts of some entries.
func (r *SparseRows) AppendRounded(entries []float32, by Rounding) {
	by.clear = topicMask
	r.AppendCounts(entries, buffer.View[uint32](entries), by)
}

// AppendCounts adds a row with the counts of some topics. NaN and Inf are kept, for the servers to report.
func (r *SparseRows) AppendCounts(counts []float32, topics []uint32, by Rounding) {
	at, kept := len(*r), 0
	if cap(*r)-at < len(topics)+RowSlack {
		*r = slices.Grow(*r, len(topics)+RowSlack)
	}
	counts, row := counts[:len(topics)], (*r)[at:cap(*r)]
	if by.Least < tiny {
		by.Least = tiny
	}
	if useSIMD && len(topics) > 0 {
		kept = roundSIMD(&row[1], &counts[0], &topics[0], len(topics), &by.Scale, &roundingTables.noise[0])
	} else {
		kept = by.round(row[1:], counts, topics)
	}
	row[0], *r = float32(kept), (*r)[:at+1+kept]
}

// RowSlack is the capacity that appending a row needs besides one word for each of its counts.
const RowSlack = 9

// noiseStep is 2³² over the golden ratio, so the random numbers of a row are evenly spread.
const noiseStep = 0x9e3779b9

func (by Rounding) round(entries, counts []float32, topics []uint32) (kept int) {
	for i, count := range counts {
		noise := by.Seed + uint32(i)*noiseStep
		count = by.Scale * math.Float32frombits(math.Float32bits(count)&^by.clear)
		if !(count <= by.Least*(math.Float32frombits(noise>>9|127<<23)-1)) {
			bits := max(math.Float32bits(count), math.Float32bits(by.Least)) + noise>>21
			entries[kept] = math.Float32frombits(bits&^topicMask | topics[i]&topicMask)
			kept++
		}
	}
	return kept
}

// roundingTables are constants of the assembly kernel, which depends on their layout.
var roundingTables = func() (t struct {
	noise  [8]uint32
	lanes  [256][8]uint8 // for each mask, the lanes that it has
	topics [MaxTopics]uint32
}) {
	for i := range uint32(MaxTopics) {
		t.topics[i], t.noise[i%8] = i, i%8*noiseStep
		if mask, lane := i/8, i%8; mask>>lane&1 == 1 {
			t.lanes[mask][bits.OnesCount32(mask&(1<<lane-1))] = uint8(lane)
		}
	}
	return t
}()
