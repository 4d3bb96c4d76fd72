package gbdt

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// walker finds the leaves of a single row. It descends all trees together, a level at a time and without branches, so
// that their cache misses overlap.
type walker struct {
	roots  []int32
	steps  []step
	values []float32 // the values of all trees' leaves
	// bitsets holds the bitsets of all steps. It starts with a long run of ones followed by a zero. Numeric splits need
	// no bitset of their own, since each can use the last size ones of that run.
	bitsets []uint64
}

// step is a split in the form of a bitset test. Bit i says whether the code first+i goes left, for i < size. Bit size
// is 0, and stands for all codes outside of that range.
type step struct {
	input, first, size uint32
	next               [2]int32 // the right and the left child: an index into steps, or ^index into values
	bitset             uint     // the index of the bitset's first bit in walker.bitsets
}

// cursor is the current node in one tree, encoded as in step.next.
type cursor struct{ tree, node int32 }

func newWalker(f *Forest, e *encoder) *walker {
	ones, leaves := e.codes()/64+1, f.Leaves()
	w := &walker{steps: make([]step, 0, leaves), values: make([]float32, 0, leaves)}
	w.bitsets = append(slices.Repeat([]uint64{1<<64 - 1}, ones), 0)
	var add func(t Tree, n *Node) int32
	add = func(t Tree, n *Node) int32 {
		if n.IsLeaf() {
			w.values = append(w.values, n.Value)
			return ^int32(len(w.values) - 1)
		}
		input, numeric := f.inputOf(n)
		s := step{input: uint32(input), next: [2]int32{add(t, &t[n.Right]), add(t, &t[n.Left])}}
		if numeric {
			s.first = e.first[input] + uint32(linalg.OneIf(!n.MissingLeft))
			s.size = e.intervalOf(s.input, n.Threshold) + 1 - s.first
			s.bitset = uint(64*ones) - uint(s.size)
		} else {
			w.addBitset(&s, n.Categories, e.targets[f.Features[input].First:])
		}
		w.steps = append(w.steps, s)
		return int32(len(w.steps) - 1)
	}
	w.roots = buffer.Map(f.Trees, func(t Tree) int32 { return add(t, &t[0]) })
	return w
}

func (w *walker) addBitset(s *step, categories []uint32, targets []target) {
	if len(categories) > 0 {
		s.first = targets[categories[0]].code
		s.size = targets[categories[len(categories)-1]].code + 1 - s.first
	}
	s.bitset = 64 * uint(len(w.bitsets))
	w.bitsets = append(w.bitsets, make([]uint64, s.size/64+1)...)
	for _, category := range categories {
		bit := s.bitset + uint(targets[category].code-s.first)
		w.bitsets[bit/64] |= 1 << (bit % 64)
	}
}

// side returns 1 if a row with these codes goes left at s, and 0 if it goes right.
func (w *walker) side(s *step, codes []uint32) int {
	excess := int64(codes[s.input]-s.first) - int64(s.size)
	// This is bitset + min(code-first, size). The compiler would use a branch for min, since a load depends on it.
	bit := s.bitset + uint(s.size) + uint(excess&(excess>>63))
	return int(w.bitsets[bit/64] >> (bit % 64) & 1)
}

// addMargins adds the leaf values of a row with these codes to its margins, in the order of the trees.
func (w *walker) addMargins(margins []float64, codes []uint32) {
	const group = 128
	var active [group]cursor
	var nodes [group]int32
	output := 0
	for roots := range slices.Chunk(w.roots, group) {
		var n uint
		for i, root := range roots {
			nodes[i], active[n] = root, cursor{int32(i), root}
			n += uint(linalg.OneIf(root >= 0))
		}
		for n > 0 {
			level := active[:n]
			n = 0
			for _, c := range level {
				s := &w.steps[c.node]
				c.node = s.next[w.side(s, codes)]
				nodes[c.tree], active[n] = c.node, c
				n += uint(linalg.OneIf(c.node >= 0))
			}
		}
		for _, leaf := range nodes[:len(roots)] {
			margins[output] += float64(w.values[^leaf])
			if output++; output == len(margins) {
				output = 0
			}
		}
	}
}
