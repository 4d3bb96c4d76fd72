package alstrain

import (
	"math/bits"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
)

// The Gram matrix YᵀY of all items is summed along a binary tree over their indexes, so that its bits do not depend on
// the boundaries of the ranges. Each range computes its share: the matrices of the largest subtrees that lie within it,
// and its vectors in those leaves that a boundary cuts. Trainers add up the shares.

// leafItems is the number of items in a leaf of the tree. A subtree has leafItems times a power of two.
const leafItems = 4 * blockRows

// eachPiece visits the pieces of the share of the items from lo up to hi. A piece of fewer than leafItems items is a part
// of a leaf, and any other is a subtree.
func eachPiece(lo, hi int, visit func(first, items int)) {
	for lo < hi {
		n := min(hi-lo, leafItems-lo%leafItems)
		for n >= leafItems && lo%(2*n) == 0 && lo+2*n <= hi {
			n *= 2
		}
		visit(lo, n)
		lo += n
	}
}

// subtreeGram returns the Gram matrix of the vectors of a subtree, or of all items. It still needs mirror.
func (o settings) subtreeGram(vectors []float32) square {
	width := o.width()
	n := len(vectors) / width
	if n <= leafItems {
		return blockGram(0, n, o.Rank, func(lo, hi int) []float32 { return vectors[lo*width : hi*width] })
	}
	half := width << (bits.Len(uint(n-1)) - 1)
	halves := [2][]float32{vectors[:half], vectors[half:]}
	var sums [2]square
	parallel.Do(2, len(vectors), func(i int) { sums[i] = o.subtreeGram(halves[i]) })
	return sums[0].add(sums[1])
}

// gramShare returns the share of a range whose vectors begin with that of the item lo.
func (o settings) gramShare(lo int, vectors []float32) (share []float32) {
	width := o.width()
	eachPiece(lo, lo+len(vectors)/width, func(first, n int) {
		piece := vectors[(first-lo)*width:][:n*width]
		if n < leafItems {
			share = append(share, piece...)
		} else {
			share = linalg.AppendWords(share, o.subtreeGram(piece))
		}
	})
	return share
}

// joinShares returns the Gram matrix of all items, given the share of each range.
func (o settings) joinShares(p *plan.Plan, shares [][]float32) (gram square, err error) {
	return o.joinPieces(int(p.Train.Columns), shares, func(id int) (lo, hi int) { return o.itemsIn(p.Ranges[id]) })
}

// joinPieces is joinShares for so many items, of which itemsIn returns those of a range.
func (o settings) joinPieces(items int, shares [][]float32, itemsIn func(id int) (lo, hi int)) (gram square, err error) {
	var stack []square // the subtrees that wait for their right siblings
	var leaf []float32
	for id, share := range shares {
		take := func(n int) (words []float32) {
			if n > len(share) {
				err = param.Errorf(param.Invalid, "range %d: its share of the items' Gram matrix is incomplete", id)
				share = make([]float32, n)
			}
			words, share = share[:n], share[n:]
			return words
		}
		lo, hi := itemsIn(id)
		eachPiece(lo, hi, func(first, n int) {
			end := first + n
			if n >= leafItems {
				gram = linalg.FromWords(nil, take(2*o.Rank*o.Rank))
			} else {
				leaf = append(leaf, take(n*o.width())...)
				if end%leafItems != 0 && end < items {
					return
				}
				gram, leaf, n = o.subtreeGram(leaf), leaf[:0], leafItems
			}
			for ; len(stack) > 0 && (end%(2*n) == 0 || end == items); n *= 2 {
				gram, stack = stack[len(stack)-1].add(gram), stack[:len(stack)-1]
			}
			stack = append(stack, gram)
		})
	}
	return gram.mirror(), err
}
