package gbdt

import (
	"math/bits"
	"slices"
	"sync"

	"parley/internal/batch"
)

const blockRows = 512

// rowSet has a bit for each row of a block. Row r is bit r/64 of byte r%64, which is the order that transpose undoes.
type rowSet [blockRows / 64]uint64

// blockScorer finds the leaves of a block of rows with a few operations on row sets for each split. That is several
// times faster than following each row's path, although it evaluates every split for every row.
//
// Number the leaves of a tree from left to right, and let from[k] be the rows whose leaf is k or later. A split of the
// leaves [lo, hi) before leaf k gives
//
//	from[k] = from[hi] | from[lo] &^ left
//
// where left is all rows that meet its condition. The Gray codes of k-1 and k differ in a single bit, so the bit planes of the
// Gray codes of the rows' leaves take one XOR of each from[k].
type blockScorer struct {
	*encoder
	outputs int
	trees   []blockTree
	blocks  sync.Pool // of *block
}

type blockTree struct {
	// program has an instruction for each split, parents first: the positions in block.sets of from[lo], from[hi], from[k] and
	// the bit plane, a count that is not 0, and so many codes. left is the union of their sets in block.byCode.
	program []uint32
	values  []float64 // by the Gray code of the leaf
}

const instructionHead = 5 // words before the codes

// block.sets has the bit planes, an empty set, and from[0], from[1] and so on.
const (
	planes  = 16
	noRows  = planes
	allRows = planes + 1
)

// block is the working memory for some rows.
type block struct {
	byCode []rowSet // the rows that have each code; an interval includes the lower ones
	sets   []rowSet
	sums   [blockRows]float64
	codes  []uint32
}

func newBlockScorer(f *Forest, e *encoder) *blockScorer {
	s := &blockScorer{encoder: e, outputs: f.Outputs}
	var program []uint32
	leaves := 1
	for _, t := range f.Trees {
		compiled := s.compile(program[:0], t, f.Features)
		program, leaves = compiled.program, max(leaves, t.Leaves())
		s.trees = append(s.trees, blockTree{slices.Clone(program), compiled.values})
	}
	s.blocks.New = func() any {
		b := &block{byCode: make([]rowSet, e.codes()), sets: make([]rowSet, allRows+leaves)}
		for i := range b.sets[allRows] {
			b.sets[allRows][i] = 1<<64 - 1
		}
		return b
	}
	return s
}

// compile appends the instructions of a tree to program.
func (s *blockScorer) compile(program []uint32, t Tree, features []Feature) blockTree {
	values := make([]float64, 1<<bits.Len(uint(t.Leaves()-1)))
	spans := make([]struct{ leaves, lo, hi uint32 }, len(t)) // lo and hi are positions in block.sets
	for i := len(t) - 1; i >= 0; i-- {
		spans[i].leaves = max(1, spans[t[i].Left].leaves+spans[t[i].Right].leaves) // the root has none yet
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
		program = s.appendCondition(program, n, features[n.Feature])
	}
	return blockTree{program, values}
}

// appendCondition appends the count and the codes of an instruction.
func (s *blockScorer) appendCondition(program []uint32, n *Node, x Feature) []uint32 {
	switch {
	case x.Numeric && n.MissingLeft && x.End > x.First+1:
		return append(program, 2, s.first[n.Feature], s.lastLeft(n))
	case x.Numeric:
		return append(program, 1, s.lastLeft(n))
	case len(n.Categories) == 0:
		return append(program, 1, 0) // no row has the code 0
	}
	program = append(program, uint32(len(n.Categories)))
	for _, category := range n.Categories {
		program = append(program, s.targets[x.First+category].code)
	}
	return program
}

// addMargins adds the leaves of at most blockRows rows, from first on, to their margins, in the order of the trees.
func (s *blockScorer) addMargins(margins []float64, rows *batch.CSR, first int) {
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

// load sets b.byCode to n rows.
func (s *blockScorer) load(b *block, rows *batch.CSR, first, n int) {
	clear(b.byCode)
	for r := range n {
		columns, values, _ := rows.Known(first+r, len(s.targets))
		b.codes = s.encode(b.codes, columns, values)
		word, bit := r/8%8, uint64(1)<<(r%8*8+r/64)
		for _, code := range b.codes {
			b.byCode[code][word] |= bit
		}
	}
	for feature, thresholds := range s.thresholds {
		intervals := b.byCode[s.first[feature]+1:][:len(thresholds)]
		for i := 1; i < len(intervals); i++ {
			set, lower := &intervals[i], &intervals[i-1]
			for w := range set {
				set[w] |= lower[w]
			}
		}
	}
}
