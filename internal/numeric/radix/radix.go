// Package radix sorts pairs by a key of few bits, such as the nonzeros of a row by column. Its time
// hardly depends on the input order, whereas a comparison sort mispredicts half of its branches.
// internal/text, internal/rows/batch, internal/rows/dictionary and internal/feature call it. A Sorter is not safe
// for concurrent use.
package radix

import "math/bits"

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
