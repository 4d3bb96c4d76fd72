package related

import (
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/radix"
)

// Sketch recognizes some of the rows of a sample. It keeps their smallest hashes, so any other sample can be compared
// with it on the rows whose hashes are as small (a bottom-k sketch).
type Sketch struct {
	Hashes []uint32 `json:"hashes"` // ascending
	// Chance is the share of the rows that equal another one. By Good and Turing, that is also the chance of an
	// unrelated row to equal one of them.
	Chance float64 `json:"chance"`
}

const sketchHashes = 256

// NewSketch returns the sketch of rows with these hashes, or nil if there are none.
func NewSketch(rows []uint32) *Sketch {
	if len(rows) == 0 {
		return nil
	}
	hashes := buffer.Map(rows, func(hash uint32) uint64 { return uint64(hash) })
	new(radix.Sorter).Sort(hashes, 0, 32)
	s := new(Sketch)
	repeated := 0
	for i, hash := range hashes {
		isFirst := i == 0 || hashes[i-1] != hash
		if isFirst && len(s.Hashes) < sketchHashes {
			s.Hashes = append(s.Hashes, uint32(hash))
		}
		if !isFirst || i+1 < len(hashes) && hashes[i+1] == hash {
			repeated++
		}
	}
	s.Chance = float64(repeated) / float64(len(rows))
	return s
}

// Covers reports whether a hash is small enough that the sketch would have it if it had the row.
func (s *Sketch) Covers(hash uint32) bool {
	return len(s.Hashes) < sketchHashes || hash <= s.Hashes[len(s.Hashes)-1]
}

// Has reports whether the sketch has the row with a hash.
func (s *Sketch) Has(hash uint32) bool {
	_, found := slices.BinarySearch(s.Hashes, hash)
	return found
}

// Knows reports whether clearly more of some rows are among those of the sketch than chance allows. s may be nil.
func (s *Sketch) Knows(rows []uint32) bool {
	const leastKnown, leastExcess, standardErrors = 4, 0.1, 3.5
	if s == nil {
		return false
	}
	var compared, known float64
	for _, first := range GroupBy(rows).first {
		if s.Covers(rows[first]) {
			compared++
		}
		if s.Has(rows[first]) {
			known++
		}
	}
	excess := known - float64(s.Chance*compared)
	return excess >= max(leastKnown, leastExcess*compared, standardErrors*math.Sqrt(compared*s.Chance*(1-s.Chance)))
}
