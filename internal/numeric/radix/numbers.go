package radix

import (
	"math"
	"slices"
)

// Key maps a number to an integer in the same order. Numbers that round to the same float32 get the same key.
func Key(x float64) uint32 {
	b := math.Float32bits(float32(x) + 0) // -0 is 0
	// This flips the sign bit of positive numbers, and all bits of negative ones.
	return b ^ (uint32(int32(b)>>31) | 1<<31)
}

// NumberSorter sorts numbers a few times faster than slices.Sort. It keeps its memory between calls.
type NumberSorter struct {
	sorter Sorter
	keys   []uint64
	sorted []float64
}

// Sorted returns the numbers in ascending order, in memory that is valid until the next call. None may be NaN.
func (s *NumberSorter) Sorted(numbers []float64) []float64 {
	s.keys = slices.Grow(s.keys[:0], len(numbers))
	s.sorted = slices.Grow(s.sorted[:0], len(numbers))
	keys, sorted := s.keys[:len(numbers)], s.sorted[:len(numbers)]
	for i, x := range numbers {
		keys[i] = uint64(Key(x))<<32 | uint64(i)
	}
	s.sorter.Sort(keys, 32, 32)
	// Only numbers with the same key are left to compare.
	first := 0
	for i, key := range keys {
		sorted[i] = numbers[uint32(key)]
		if i+1 < len(keys) && keys[i+1]>>32 == key>>32 {
			continue
		}
		if i > first {
			slices.Sort(sorted[first : i+1])
		}
		first = i + 1
	}
	return sorted
}
