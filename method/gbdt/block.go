package gbdt

import (
	"math/bits"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
)

const blockRows = 512

// rowSet is a bitset of the rows of a block. Row r is bit r/64 of byte r%64, so that transpose yields the rows' bytes
// in their natural order.
type rowSet [blockRows / 64]uint64

// blockScorer finds the leaves of a whole block of rows with a few bitset operations per split. Although it evaluates
// every split for every row, that is several times faster than following each row's path.
//
// Number the leaves of a tree from left to right, and let from[k] be the set of rows that end in leaf k or a later one.
// Take a split that covers the leaves [lo, hi), and whose right child begins with leaf k. A row is in from[k] if it is
// beyond these leaves, or reaches them and does not go left:
//
//	from[k] = from[hi] | from[lo] &^ left
//
// Here left is the set of all rows that meet the split's condition. Each row's leaf number is then built up as a Gray
// code, in bit planes: plane i is the set of rows whose code has bit i set. The Gray codes of k-1 and k differ in a
// single bit, so each from[k] is XORed into just one plane.
type blockScorer struct {
	*encoder
	outputs int
	trees   []blockTree
	blocks  sync.Pool // of *block
}

type blockTree struct {
	// program has one instruction per split, parents first. An instruction is the indexes in block.sets of from[lo],
	// from[hi], from[k] and the bit plane, then a count n ≥ 1, and then n feature codes (see encoder). The set left is
	// the union of block.byCode over those codes.
	program []uint32
	values  []float64 // the leaf values, indexed by the Gray code of the leaf's number
}

const instructionHead = 5 // the number of words in an instruction before its codes

// These are the layout of block.sets: first the bit planes, then the empty set, and then from[0] (which is all rows),
// from[1] and so on.
const (
	planes  = 16
	noRows  = planes
	allRows = planes + 1
)

// block is the working memory for some rows.
type block struct {
	// byCode has the rows that have each feature code. For numeric intervals it is cumulative: it includes the rows of
	// all lower intervals.
	byCode []rowSet
	sets   []rowSet
	sums   [blockRows]float64
	codes  []uint32
}

func newBlockScorer(f *Forest, e *encoder) *blockScorer {
	s := &blockScorer{encoder: e, outputs: f.Outputs}
	var program []uint32
	leaves := 1
	for _, t := range f.Trees {
		compiled := s.compile(program[:0], t, f)
		program, leaves = compiled.program, max(leaves, t.Leaves())
		s.trees = append(s.trees, blockTree{slices.Clone(program), compiled.values})
	}
	s.blocks.New = func() any {
		b := &block{byCode: make([]rowSet, e.codes()), sets: make([]rowSet, allRows+leaves)}
		buffer.Fill(b.sets[allRows][:], 1<<64-1)
		return b
	}
	return s
}

// compile appends the instructions of a tree to program.
func (s *blockScorer) compile(program []uint32, t Tree, f *Forest) blockTree {
	values := make([]float64, 1<<bits.Len(uint(t.Leaves()-1)))
	spans := make([]struct{ leaves, lo, hi uint32 }, len(t)) // lo and hi are positions in block.sets
	for i := len(t) - 1; i >= 0; i-- {
		// A leaf has 0 for both children, and spans[0] is still 0, so it counts as 1.
		spans[i].leaves = max(1, spans[t[i].Left].leaves+spans[t[i].Right].leaves)
	}
	spans[0].lo, spans[0].hi = allRows, noRows
	for i := range t {
		n, lo, hi := &t[i], spans[i].lo, spans[i].hi
		if leaf := lo - allRows; n.IsLeaf() {
			values[leaf^leaf>>1] = float64(n.Value)
			continue
		}
		k := lo + spans[n.Left].leaves
		spans[n.Left].lo, spans[n.Left].hi = lo, k
		spans[n.Right].lo, spans[n.Right].hi = k, hi
		program = append(program, lo, hi, k, uint32(bits.TrailingZeros32(k-allRows)))
		program = s.appendCondition(program, n, f)
	}
	return blockTree{program, values}
}

// appendCondition appends the count and the codes of an instruction.
func (s *blockScorer) appendCondition(program []uint32, n *Node, f *Forest) []uint32 {
	x := f.Features[n.Feature]
	switch input, numeric := f.inputOf(n); {
	case x.Numeric && n.MissingLeft && x.End > x.First+1:
		return append(program, 2, s.first[input], s.intervalOf(uint32(input), n.Threshold))
	case numeric:
		return append(program, 1, s.intervalOf(uint32(input), n.Threshold))
	case len(n.Categories) == 0:
		return append(program, 1, 0) // code 0 is unused, so no row goes left
	}
	program = append(program, uint32(len(n.Categories)))
	for _, category := range n.Categories {
		program = append(program, s.targets[x.First+category].code)
	}
	return program
}

// addMargins scores one block of at most blockRows rows, which starts at row first. It adds the leaf values to the
// margins in the order of the trees, so that the sums round as those of walker do.
func (s *blockScorer) addMargins(margins []float64, rows inputRows, first int) {
	b, n := s.blocks.Get().(*block), len(margins)/s.outputs
	defer s.blocks.Put(b)
	s.load(b, rows, first, n)
	for output := range s.outputs {
		sums := b.sums[:(n+7)&^7]
		for r := range n {
			sums[r] = margins[r*s.outputs+output]
		}
		for i := output; i < len(s.trees); i += s.outputs {
			clear(b.sets[:planes])
			runSplits(b.sets, b.byCode, s.trees[i].program)
			addLeaves(sums, (*[planes]rowSet)(b.sets), s.trees[i].values)
		}
		for r := range n {
			margins[r*s.outputs+output] = sums[r]
		}
	}
}

// load encodes the n rows from first on, and fills b.byCode with them.
func (s *blockScorer) load(b *block, rows inputRows, first, n int) {
	clear(b.byCode)
	for r := range n {
		b.codes = rows.encode(b.codes, s.encoder, first+r)
		word, bit := r/8%8, uint64(1)<<(r%8*8+r/64)
		for _, code := range b.codes {
			b.byCode[code][word] |= bit
		}
	}
	for input, thresholds := range s.thresholds {
		intervals := b.byCode[s.first[input]+1:][:len(thresholds)]
		for i := 1; i < len(intervals); i++ {
			set, lower := &intervals[i], &intervals[i-1]
			for w := range set {
				set[w] |= lower[w]
			}
		}
	}
}
