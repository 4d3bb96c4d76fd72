// Package radix sorts pairs by a key of few bits, such as the nonzeros of a row by column. Its time
// hardly depends on the input order, whereas a comparison sort mispredicts half of its branches.
// internal/text, internal/rows/batch, internal/rows/dictionary and internal/feature call it. A Sorter is not safe
// for concurrent use.
package radix

import (
	"math"
	"math/bits"
	"slices"
)

// A digit has at most so many bits: the counts fit the processor's first cache.
const mostDigit = 11

// few is the most keys that are sorted by insertion: the counters of the digits cost
// more then.
const few = 12

// Sorter keeps its tables between calls. The zero value is ready.
type Sorter struct {
	spare  []uint64
	counts [1 << mostDigit]uint32
	ranks  ranks
}

// room returns memory for n keys.
func (s *Sorter) room(n int) []uint64 {
	if n > len(s.spare) {
		s.spare = make([]uint64, n+n/2)
	}
	return s.spare[:n]
}

// Sort sorts keys stably by the width bits that begin at bit low. All higher bits must be 0. The bits below low are a
// payload that does not affect the order.
func (s *Sorter) Sort(keys []uint64, low, width int) {
	if len(keys) <= few {
		insertion(keys, low)
		return
	}
	if s.rank(keys, low, width) {
		return
	}
	// More keys are worth more counters, and so fewer passes.
	digit := min(bits.Len(uint(len(keys))), mostDigit)
	passes := max(1, (width+digit-1)/digit)
	digit = (width + passes - 1) / passes
	from, to := keys, s.room(len(keys))
	for i := range passes {
		s.pass(to, from, low+i*digit, digit)
		from, to = to, from
	}
	if passes%2 != 0 {
		copy(keys, from)
	}
}

// pass sets dst to src in the order of one digit.
func (s *Sorter) pass(dst, src []uint64, shift, digit int) {
	counts := s.counts[:1<<digit]
	mask := uint64(len(counts) - 1)
	clear(counts)
	for _, v := range src {
		counts[v>>shift&mask]++
	}
	sum := uint32(0)
	for d, n := range counts {
		counts[d], sum = sum, sum+n
	}
	for _, v := range src {
		d := v >> shift & mask
		dst[counts[d]] = v
		counts[d]++
	}
}

func insertion(keys []uint64, low int) {
	for i := 1; i < len(keys); i++ {
		v, j := keys[i], i
		for ; j > 0 && keys[j-1]>>low > v>>low; j-- {
			keys[j] = keys[j-1]
		}
		keys[j] = v
	}
}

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
