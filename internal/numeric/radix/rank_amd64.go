package radix

import "golang.org/x/sys/cpu"

// wide is set at start and by tests.
var wide = cpu.X86.HasAVX2

// A key that is ranked has indexBits for its number, so that none are equal, and as many of
// its own as an int32 has left, but for the sign.
const (
	most      = 80 // keys
	indexBits = 7
	rankBits  = 31 - indexBits
)

// ranks is what keys are compared by, and which place each gets.
type ranks struct {
	keys   [most]int32
	places [most]uint32
}

// rank sorts few keys by comparing each with all, which takes no branches, and reports that
// it has.
func (s *Sorter) rank(keys []uint64, low, width int) bool {
	if !wide || len(keys) > most {
		return false
	}
	rest := max(0, width-rankBits) // bits that are not compared
	compared, places, shift := s.ranks.keys[:len(keys)], s.ranks.places[:len(keys)], (low+rest)&63
	for i, v := range keys {
		compared[i] = int32(v>>shift<<indexBits) | int32(i)
	}
	ranksAVX2(&s.ranks.keys, &s.ranks.places, len(keys))
	sorted := s.room(most)
	for i, v := range keys {
		sorted[places[i]] = v
	}
	copy(keys, sorted)
	if rest > 0 {
		insertion(keys, low) // hardly any is out of order
	}
	return true
}
