package radix

import "parley/internal/process/simd"

// useSIMD says that the AVX2 kernel is used. It is set at start and by tests.
var useSIMD = simd.AVX2

// rank compares keys as non-negative int32s: the leading rankBits of the key, followed by indexBits with its position,
// which makes all of them distinct and the sort stable.
const (
	most      = 80 // the most keys that rank sorts
	indexBits = 7
	rankBits  = 31 - indexBits
)

// ranks is the memory of the kernel: the shortened keys, and the position of each in sorted order.
type ranks struct {
	keys   [most]int32
	places [most]uint32
}

// rank sorts a short list by comparing each key with all others, which needs no branches. It returns false and does
// nothing if the list is too long or AVX2 is not available.
func (s *Sorter) rank(keys []uint64, low, width int) bool {
	if !useSIMD || len(keys) > most {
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
		insertion(keys, low) // order by the uncompared bits, which moves few keys
	}
	return true
}
