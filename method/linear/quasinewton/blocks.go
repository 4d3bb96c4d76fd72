package quasinewton

import (
	"sort"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/ps/optim"
)

// The slots of a key.
const (
	slotTrial    = iota // what workers evaluate next
	slotPoint           // the last accepted point, which is the model
	slotGradient        // of the loss and the L2 penalty at that point
	slotWork            // the vector of the two-loop recursion, and then the search direction
	slotPrior           // what the L2 penalty pulls towards
	slotMean            // of the key's column, with rows weighted by the curvature of the key's output
	slotVariance        // likewise
	slotHistory         // from here on: the changes of the point and of the gradient in the last steps
)

// block is the stored keys of PathSettings.BlockColumns adjacent columns. It is a leaf of the sums over all keys, which
// therefore do not depend on the ranges.
type block struct {
	*optim.Vectors
	leaf, lo, hi int
}

func (b block) slot(s int) []float32 { return b.State[s*b.Keys:][b.lo:b.hi] }

// penalized returns the part of the block that is regularized.
func (b block) penalized() block {
	b.hi = max(b.lo, min(b.hi, b.Penalized))
	return b
}

// factor returns the penalty factor of the block's key i.
func (b block) factor(i int) float64 {
	if len(b.Factors) == 0 {
		return 1
	}
	return float64(b.Factors[b.lo+i])
}

// vectors is the per-key state of a range.
type vectors struct {
	optim.Vectors
	span      param.Span
	blockKeys param.Key
	blocks    []block
}

// Begin implements ps.SparseSolver.
func (v *vectors) Begin(state optim.Vectors) {
	v.Vectors, v.blocks = state, nil
	for lo, hi := 0, 0; lo < v.Keys; lo = hi {
		leaf := v.keyAt(lo) / v.blockKeys
		hi, _ = v.find((leaf + 1) * v.blockKeys)
		v.blocks = append(v.blocks, block{&v.Vectors, int(leaf), lo, hi})
	}
}

// keyAt returns the key at a position. Vectors.Key has only its low bits.
func (v *vectors) keyAt(position int) param.Key {
	return v.span.Lo + param.Key(v.Key(position)-uint32(v.span.Lo))
}

// find returns the position of a key, or of the next one if the range does not store it.
func (v *vectors) find(key param.Key) (position int, found bool) {
	position = sort.Search(v.Keys, func(i int) bool { return v.keyAt(i) >= key })
	return position, position < v.Keys && v.keyAt(position) == key
}

// between returns the keys at some positions.
func (v *vectors) between(lo, hi int) block { return block{Vectors: &v.Vectors, lo: lo, hi: hi} }

// each visits the blocks concurrently.
func (v *vectors) each(visit func(b block)) {
	parallel.Do(len(v.blocks), v.Keys, func(i int) { visit(v.blocks[i]) })
}

// sum returns the range's partial sums of some terms. compute gets zeros, and is called concurrently.
func (v *vectors) sum(terms int, compute func(b block, terms []float64)) []float64 {
	leaves := make([]float64, len(v.blocks)*terms)
	parallel.Do(len(v.blocks), v.Keys, func(i int) { compute(v.blocks[i], leaves[i*terms:][:terms]) })
	tree, next := linalg.NewTreeSum(terms), int(v.span.Lo/v.blockKeys)
	for i, b := range v.blocks {
		tree.Skip(next, b.leaf)
		tree.Add(b.leaf, leaves[i*terms:][:terms])
		next = b.leaf + 1
	}
	tree.Skip(next, int((v.span.Hi+v.blockKeys-1)/v.blockKeys))
	return tree.Append(nil)
}
