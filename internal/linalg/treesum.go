package linalg

import (
	"errors"
	"math"
	"math/bits"
)

// TreeSum sums vectors along a binary tree whose shape depends only on their number: node (l, i) of
// level l is the sum of the nodes (l-1, 2i) and (l-1, 2i+1). So the holder of some adjacent leaves can
// add them locally, and the total has the same bits however the leaves were distributed (pairwise
// summation; Higham, "The accuracy of floating point summation", 1993).
type TreeSum struct {
	width int
	parts []partialSum // adjacent siblings are always merged
	spare [][]float64
}

type partialSum struct {
	level, index int
	sum          []float64 // nil: zeros
}

// NewTreeSum returns the empty sum of vectors of width elements.
func NewTreeSum(width int) *TreeSum { return &TreeSum{width: width} }

// Reset empties the sum and sets its width.
func (t *TreeSum) Reset(width int) {
	for _, p := range t.parts {
		if p.sum != nil {
			t.spare = append(t.spare, p.sum)
		}
	}
	t.width, t.parts = width, t.parts[:0]
}

// Add adds a leaf. Leaves must be added in the order of their indices.
func (t *TreeSum) Add(index int, leaf []float64) { t.add(0, index, leaf) }

// Skip adds zero leaves for the indices [from, to), in logarithmic time.
func (t *TreeSum) Skip(from, to int) {
	for from < to {
		level := bits.Len(uint(to-from)) - 1
		if from > 0 {
			level = min(level, bits.TrailingZeros(uint(from)))
		}
		t.add(level, from>>level, nil)
		from += 1 << level
	}
}

func (t *TreeSum) add(level, index int, sum []float64) {
	p, own := partialSum{level, index, sum}, false
	for n := len(t.parts); n > 0; n-- {
		left := &t.parts[n-1]
		if left.level != p.level || left.index%2 != 0 || left.index+1 != p.index {
			break
		}
		t.parts, p.level, p.index = t.parts[:n-1], p.level+1, p.index/2
		if left.sum == nil {
			continue
		}
		for i, x := range p.sum {
			left.sum[i] += x
		}
		if own {
			t.spare = append(t.spare, p.sum)
		}
		p.sum, own = left.sum, true
	}
	if !own && sum != nil {
		p.sum = t.room()
		copy(p.sum, sum)
	}
	t.parts = append(t.parts, p)
}

func (t *TreeSum) room() []float64 {
	if n := len(t.spare); n > 0 {
		last := t.spare[n-1]
		t.spare = t.spare[:n-1]
		if cap(last) >= t.width {
			return last[:t.width]
		}
	}
	return make([]float64, t.width)
}

// Append serializes the partial sums, at most two per level, each as its level, index and elements.
func (t *TreeSum) Append(dst []float64) []float64 {
	for _, p := range t.parts {
		dst = append(append(dst, float64(p.level), float64(p.index)), p.sum...)
		dst = append(dst, make([]float64, t.width-len(p.sum))...)
	}
	return dst
}

// maxIndex bounds the leaves of a sum.
const maxIndex = 1 << 40

var errParts = errors.New("malformed parts of a sum")

// Merge adds partial sums from Append. Their leaves must follow those added so far.
func (t *TreeSum) Merge(parts []float64) error {
	size := 2 + t.width
	if len(parts)%size != 0 {
		return errParts
	}
	for ; len(parts) > 0; parts = parts[size:] {
		level, index := parts[0], parts[1]
		if !(level >= 0 && level <= 40 && index >= 0 && index < maxIndex) || level != math.Trunc(level) || index != math.Trunc(index) {
			return errParts
		}
		t.add(int(level), int(index), parts[2:size])
	}
	return nil
}

// Total returns the sum of all leaves, from the last part to the first. It is valid
// until the next call.
func (t *TreeSum) Total() []float64 {
	total := t.room()
	clear(total)
	for n := len(t.parts) - 1; n >= 0; n-- {
		for i, x := range t.parts[n].sum {
			total[i] += x
		}
	}
	t.spare = append(t.spare, total)
	return total
}
