package quasinewton

import (
	"sort"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/method/linear/lbfgs"
	"parley/ps/optim"
)

// This file has the vectors that the solver (solver.go) keeps for the keys of its range. It divides them into blocks,
// which are the unit both of parallel work and of reproducible sums.
//
// The solver is a preconditioned L-BFGS for a linear model with one or more outputs. A column has a key for each
// output, next to each other, and the biases come last. Of the embedded optim.Vectors, State has the slots one after
// another, each of Keys floats. The penalties apply to the first Penalized positions, and Factors is empty or has a
// multiplier of the penalties for each. s and y are the changes of the weights and of the gradient in one step.

// The solver stores several floats for each key (parameter), called slots. One slot of all keys forms a vector. The
// first four are those of package lbfgs.
const (
	slotTrial    = lbfgs.SlotTrial    // the trial point, which the workers evaluate in the next pass
	slotPoint    = lbfgs.SlotPoint    // the last accepted point, which is the model
	slotGradient = lbfgs.SlotGradient // the gradient of the loss and the L2 penalties at the accepted point
	slotWork     = lbfgs.SlotWork     // the vector of the two-loop recursion, and then the search direction
)

const (
	// slotPrior is the value towards which the L2 penalty pulls: 0, or the weight of a warm start.
	slotPrior    = lbfgs.FirstOwnSlot + iota
	slotMean     // the mean of the key's column, with rows weighted by the second derivative for its output
	slotVariance // the variance of the key's column, with the same weights
	slotHistory  // the first slot of the L-BFGS history, which has a pair s, y for each remembered step
)

// block has the stored keys of PathSettings.BlockColumns adjacent columns. Sums over all keys add the blocks in a fixed
// binary tree, so that their rounding does not depend on how the keys are divided among ranges.
type block struct {
	*optim.Vectors     // the vectors of the whole range
	leaf           int // the block's index among those of the whole model, and so in the tree; not set by between
	lo, hi         int // the block has the positions from lo up to, but not including, hi of each vector
}

// Slot implements lbfgs.Block.
func (b block) Slot(s int) []float32 { return b.State[s*b.Keys:][b.lo:b.hi] }

// penalized returns the part of the block to which the penalties apply, which normally excludes the biases.
func (b block) penalized() block {
	b.hi = max(b.lo, min(b.hi, b.Penalized))
	return b
}

// factor returns the multiplier of the job's penalties for the block's key i. It is squared for the L2 penalty.
func (b block) factor(i int) float64 {
	if len(b.Factors) == 0 {
		return 1
	}
	return float64(b.Factors[b.lo+i])
}

// vectors is the per-key state of a range. A range may store only the keys that occur in the data, in ascending order,
// so a key's position in a vector is found by a search.
type vectors struct {
	optim.Vectors            // the slots, which package ps owns
	span          param.Span // the keys that the range owns, stored or not
	blockKeys     param.Key  // the number of keys that a block covers
	blocks        []block    // the blocks that have stored keys, in ascending order
}

// Begin implements ps.SparseSolver. It divides the stored keys into blocks.
func (v *vectors) Begin(state optim.Vectors) {
	v.Vectors = state
	v.blocks = nil
	for lo, hi := 0, 0; lo < v.Keys; lo = hi {
		leaf := v.keyAt(lo) / v.blockKeys
		hi, _ = v.find((leaf + 1) * v.blockKeys)
		v.blocks = append(v.blocks, block{&v.Vectors, int(leaf), lo, hi})
	}
}

// keyAt returns the full key that is stored at a position. Vectors.Key returns only its low 32 bits.
func (v *vectors) keyAt(position int) param.Key {
	return v.span.Lo + param.Key(v.Key(position)-uint32(v.span.Lo))
}

// find returns the position of a key, or of the next one if the range does not store it.
func (v *vectors) find(key param.Key) (position int, found bool) {
	position = sort.Search(v.Keys, func(i int) bool { return v.keyAt(i) >= key })
	return position, position < v.Keys && v.keyAt(position) == key
}

// between returns the positions from lo up to hi as a block.
func (v *vectors) between(lo, hi int) block { return block{Vectors: &v.Vectors, lo: lo, hi: hi} }

// each visits the blocks concurrently.
func (v *vectors) each(visit func(b block)) {
	parallel.Do(len(v.blocks), v.Keys, func(i int) { visit(v.blocks[i]) })
}

// sum computes this range's part of several sums over all keys, encoded by linalg.TreeSum.Append. compute adds one
// block's part of each sum to terms, which start at 0. It is called concurrently.
func (v *vectors) sum(terms int, compute func(b block, terms []float64)) []float64 {
	leaves := make([]float64, len(v.blocks)*terms)
	parallel.Do(len(v.blocks), v.Keys, func(i int) { compute(v.blocks[i], leaves[i*terms:][:terms]) })
	// The tree must cover all blocks of the span, so Skip adds zeros for those without stored keys.
	tree := linalg.NewTreeSum(terms)
	next := int(v.span.Lo / v.blockKeys)
	for i, b := range v.blocks {
		tree.Skip(next, b.leaf)
		tree.Add(b.leaf, leaves[i*terms:][:terms])
		next = b.leaf + 1
	}
	tree.Skip(next, int((v.span.Hi+v.blockKeys-1)/v.blockKeys))
	return tree.Append(nil)
}
