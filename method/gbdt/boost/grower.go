package boost

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// tree is a decision tree whose splits compare bins. Node 0 is the root, and split i creates the nodes 2i+1 and 2i+2.
type tree struct {
	fit, output int
	splits      []nodeSplit
	// values and counts are indexed by node, and are set when the tree is finished. values has what a leaf adds to the
	// margin, including the learning rate, and counts the number of in-bag rows.
	values []float32
	counts []uint32
}

type nodeSplit struct {
	node int
	split
}

// leaves returns the nodes that are not split.
func (t *tree) leaves() (nodes []int) {
	inner := make([]bool, 2*len(t.splits)+1)
	for i := range t.splits {
		inner[t.splits[i].node] = true
	}
	for node, is := range inner {
		if !is {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// grower grows one tree.
type grower struct {
	*tree
	scale
	setup  *setup
	seed   uint64
	sample featureSample
	nodes  []node
	open   []int // the leaves that have a split with a positive gain
	// usual is the 20th percentile of the previous tree's split gains, or 0 unless that tree got all its leaves. Splits
	// that gain less are postponed.
	usual float64
	// meanGradient is the mean absolute gradient of the rows before this tree.
	meanGradient float64
}

type node struct {
	leaf
	rows    int64
	hessian float64
	depth   int
	value   float64
	best    candidate
}

// newGrower starts the tree that follows previous for the same fit and output. In the first iteration, previous has no
// splits.
func newGrower(s *setup, iteration int, previous *tree) *grower {
	g := &grower{tree: &tree{fit: previous.fit, output: previous.output}, setup: s}
	g.seed = linalg.Mix(linalg.Mix(s.Seed) + uint64((iteration*len(s.Folds)+g.fit)*len(s.Bias)+g.output))
	g.nodes = append(make([]node, 0, 2*s.Leaves), node{leaf: leaf{lo: -s.MaxValue, hi: s.MaxValue}})
	g.sample = sampleFeatures(linalg.Mix(g.seed), len(s.Features), s.ColumnFraction)
	if n := len(previous.splits); n == s.Leaves-1 {
		gains := buffer.Map(previous.splits, func(x nodeSplit) float64 { return x.gain })
		slices.Sort(gains)
		g.usual = gains[n/5]
	}
	return g
}

func sampleFeatures(seed uint64, features int, fraction float64) featureSample {
	s := featureSample{seed, math.MaxUint64}
	if fraction < 1 {
		hashes := make([]uint64, features)
		for i := range hashes {
			hashes[i] = s.hash(i)
		}
		slices.Sort(hashes)
		s.cutoff = hashes[max(1, int(math.Round(fraction*float64(features))))-1]
	}
	return s
}

// propose records the best split of a leaf.
func (g *grower) propose(id int, c *candidate) {
	if c.gain > 0 {
		g.nodes[id].best = *c
		g.open = append(g.open, id)
	}
}

// grow splits the open leaves with the highest gains, and returns the histogram requests for their children. rounds is
// the number of calls that are left for this tree, including this one.
//
// Best-first growth, with one split per round, would give the best tree but take too many rounds. To come close to it,
// each round saves part of the leaf budget for better splits that may appear deeper in the tree, and postpones weak
// splits while enough rounds remain.
func (g *grower) grow(rounds int) (requests []request) {
	slices.SortFunc(g.open, func(a, b int) int { return cmp.Or(cmp.Compare(g.nodes[b].best.gain, g.nodes[a].best.gain), a-b) })
	left := g.setup.Leaves - 1 - len(g.splits)
	// The quota is ⌈2·left/(rounds+1)⌉. That is this round's share if the remaining splits are spread over the
	// remaining rounds in the proportions rounds : rounds-1 : … : 1, so the last round may use all that are left.
	n := min(len(g.open), (2*left+rounds)/(rounds+1), g.setup.Width)
	// Weak splits are postponed only down to needed, so that the tree can still get all its leaves. Its second term is
	// left/2^(rounds-3): a share that doubles with each round, as the number of leaves can, and postpones nothing in
	// the last three rounds. The tuned factor 8 trades waiting for better splits against the risk of an incomplete
	// tree, and the 30 only bounds the shift. The third term is what the later rounds could not split at half of their
	// Width.
	needed := max(1, 8*left>>min(rounds, 30), left-(rounds-1)*g.setup.Width/2)
	for n > needed && g.nodes[g.open[n-1]].best.gain < g.usual {
		n--
	}
	for _, id := range g.open[:n] {
		small, large := g.split(id)
		// The children need histograms only if the tree may grow further and the larger child can be split. Trainers
		// build that of the smaller child, and the ranges get the other by subtracting it from the parent's.
		if n < left && large.depth != g.setup.Depth && large.rows >= 2*g.setup.MinRows {
			requests = append(requests, request{scale: g.scale, sample: g.sample, parent: id, nodes: []leaf{small.leaf, large.leaf}})
		}
	}
	g.open = g.open[n:]
	return requests
}

// split applies a leaf's best split, and returns the two children, the one with fewer rows first.
func (g *grower) split(id int) (small, large *node) {
	parent := g.nodes[id]
	l2 := g.setup.L2
	if f := &g.setup.Features[parent.best.feature]; !f.Ordered && len(f.Categories) > fewCategories {
		l2 += g.setup.Smoothing
	}
	for _, side := range parent.best.sides {
		gradient, hessian, rows := g.ofSide(side)
		value, _ := parent.step(gradient, hessian+l2)
		g.nodes = append(g.nodes, node{leaf: leaf{node: len(g.nodes)}, rows: rows, hessian: hessian, depth: parent.depth + 1, value: value})
	}
	g.splits = append(g.splits, nodeSplit{id, parent.best.split})
	small, large = g.constrain(len(g.splits) - 1)
	g.nodes[id].rows = small.rows + large.rows // the root's row count is not known until it is split
	if small.rows > large.rows {
		return large, small
	}
	return small, large
}

// constrain sets the bounds on the values of a split's children, and clamps their values to them. Children inherit the
// parent's bounds. A split on a monotone feature also bounds each child by the midpoint of their two values, so that no
// later split can reverse their order.
func (g *grower) constrain(split int) (left, right *node) {
	s := &g.splits[split]
	parent, left, right := &g.nodes[s.node], &g.nodes[2*split+1], &g.nodes[2*split+2]
	left.lo, left.hi, right.lo, right.hi = parent.lo, parent.hi, parent.lo, parent.hi
	middle := max(parent.lo, min((left.value+right.value)/2, parent.hi))
	switch g.setup.Features[s.feature].Monotone {
	case 1:
		left.hi, right.lo = middle, middle
	case -1:
		left.lo, right.hi = middle, middle
	}
	left.value, right.value = max(left.lo, min(left.value, left.hi)), max(right.lo, min(right.value, right.hi))
	return left, right
}

// finish stores the final node values, multiplied by the learning rate, and the row counts in the tree.
func (g *grower) finish() {
	g.splits = slices.Clone(g.splits)
	g.values, g.counts = make([]float32, len(g.nodes)), make([]uint32, len(g.nodes))
	for i := range g.nodes {
		g.values[i], g.counts[i] = float32(g.setup.Rate*g.nodes[i].value), uint32(max(1, g.nodes[i].rows))
	}
}
