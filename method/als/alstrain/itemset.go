package alstrain

import "math/bits"

// itemSet is a set of items. A matrix of the set has a row for each member, in ascending order.
type itemSet struct {
	words  []uint64 // one bit for each item of the model
	before []uint32 // for each word, the number of members in earlier words
	size   int
}

// newItemSet returns the items with which the groups have events, out of so many.
func newItemSet(items int, groups ...*group) *itemSet {
	s := &itemSet{words: make([]uint64, items/64+1), before: make([]uint32, items/64+1)}
	for i := range s.words {
		for _, g := range groups {
			s.words[i] |= g.itemBits[i]
		}
		s.before[i] = uint32(s.size)
		s.size += bits.OnesCount64(s.words[i])
	}
	return s
}

// itemBits returns the words of an itemSet that has the listed items, out of so many.
func itemBits(items int, lists ...[]uint32) []uint64 {
	words := make([]uint64, items/64+1)
	for _, list := range lists {
		for _, item := range list {
			words[item/64] |= 1 << (item % 64)
		}
	}
	return words
}

func (s *itemSet) has(item uint32) bool { return s.words[item/64]>>(item%64)&1 != 0 }

// row returns the number of members below an item, which is its row if it is a member itself.
func (s *itemSet) row(item uint32) int {
	return int(s.before[item/64]) + bits.OnesCount64(s.words[item/64]&(1<<(item%64)-1))
}

// rows returns the rows of some members. It uses the memory of spare, unless they equal the items.
func (s *itemSet) rows(spare *[]uint32, items []uint32) []uint32 {
	if s.row(uint32(s.size)) == s.size {
		return items
	}
	rows := (*spare)[:0]
	for _, item := range items {
		rows = append(rows, uint32(s.row(item)))
	}
	*spare = rows
	return rows
}

// within returns the members from lo up to hi as offsets from lo, and the row of the first.
func (s *itemSet) within(lo, hi int) (offsets []uint32, first int) {
	first = s.row(uint32(lo))
	offsets = make([]uint32, 0, s.row(uint32(hi))-first)
	for item := lo; item < hi; item++ {
		if s.has(uint32(item)) {
			offsets = append(offsets, uint32(item-lo))
		}
	}
	return offsets, first
}
