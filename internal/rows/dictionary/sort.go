package dictionary

import (
	"bytes"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/radix"
)

const (
	// The radix sort switches to comparisons for at most fewKeys keys, and for keys whose first deepest bytes are
	// equal.
	fewKeys = 2
	deepest = 128
)

// Sorted returns the ids in the bytewise order of their keys.
func (l *List) Sorted() []uint32 {
	entries := buffer.Sequence[uint64](l.Len())
	newKeySorter(l).sort(entries, 0)
	return buffer.Map(entries, func(e uint64) uint32 { return uint32(e) })
}

// keySorter is a radix sort, since comparing two keys of a large List costs four cache misses. It reads the next bytes of
// each key as a number of 32 bits, whose base is the number of distinct bytes in the list. Ids are made of few distinct
// bytes, so that number covers 7 to 9 of them, and one step puts nearly all in order.
type keySorter struct {
	list   *List
	digits [256]uint8 // the rank of each byte among those that occur
	base   uint64
	step   int // the bytes in a number
	radix  radix.Sorter
}

func newKeySorter(l *List) *keySorter {
	s := &keySorter{list: l}
	occurs := [256]bool{0: true} // a key is padded with zeros
	for _, c := range l.arena {
		occurs[c] = true
	}
	for c := range occurs {
		if occurs[c] {
			s.digits[c] = uint8(s.base)
			s.base++
		}
	}
	s.base = max(2, s.base)
	for numbers := s.base; numbers <= 1<<32; numbers *= s.base {
		s.step++
	}
	return s
}

// sort sorts entries whose keys agree in the first depth bytes. The lower half of an entry is an id,
// and the upper half is scratch space.
func (s *keySorter) sort(entries []uint64, depth int) {
	key := func(entry uint64) []byte { return s.list.Key(int(uint32(entry))) }
	if len(entries) <= fewKeys || depth >= deepest {
		slices.SortFunc(entries, func(a, b uint64) int { return bytes.Compare(key(a), key(b)) })
		return
	}
	for i, e := range entries {
		entries[i] = s.number(key(e), depth)<<32 | uint64(uint32(e))
	}
	s.radix.Sort(entries, 32, 32)
	for len(entries) > 1 {
		n := 1
		for n < len(entries) && entries[n]>>32 == entries[0]>>32 {
			n++
		}
		if n > 1 {
			s.sort(entries[:n], depth+s.step)
		}
		entries = entries[n:]
	}
}

// number returns the step bytes of a key from at on as a number.
func (s *keySorter) number(key []byte, at int) (n uint64) {
	for i := at; i < at+s.step; i++ {
		if n *= s.base; i < len(key) {
			n += uint64(s.digits[key[i]])
		}
	}
	return n
}
