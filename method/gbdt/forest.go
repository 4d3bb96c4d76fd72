// Package gbdt is the model of gradient-boosted trees. A Forest has the trees, and a Model predicts with one.
// Package boost trains it. Both types are immutable once built, and safe for concurrent use.
package gbdt

import "slices"

// Feature is an input of the trees. It occupies the columns of the data from First up to, but excluding, End.
//
// A numeric feature has its value in column First. If it has a second column, a 1 there marks the value as missing. A
// categorical feature is one-hot encoded: its category is the offset from First of the column in which the row has a 1.
// A row may have no category.
type Feature struct {
	First, End uint32
	Numeric    bool
}

// Node is a split or a leaf.
type Node struct {
	// Left and Right are the positions of the children, which follow their parent. Both are 0 in a leaf.
	Left, Right int32
	Feature     int32
	// A number goes left if it is at most Threshold, and a missing one if MissingLeft is set.
	Threshold   float32
	MissingLeft bool
	// Categories lists the categories that go left, in ascending order. All others go right, as do rows without a
	// category.
	Categories []uint32
	Gain       float32 // how much the split lowered the loss, in a unit common to one job's trees
	Value      float32 // what a leaf adds to the margin
	Rows       uint32  // the training rows in the node: at least 1, and in a split the children's sum
}

// IsLeaf reports whether the node has no children.
func (n *Node) IsLeaf() bool { return n.Left == 0 }

// Tree lists the nodes of a tree, the root first.
type Tree []Node

// Leaves returns the number of leaves.
func (t Tree) Leaves() int { return (len(t) + 1) / 2 }

// Forest is an ensemble of trees. Tree i adds to the margin of output i mod Outputs.
type Forest struct {
	Outputs  int
	Features []Feature // in ascending order of their columns
	Trees    []Tree
}

// Splits iterates over the splits of all trees.
func (f *Forest) Splits(yield func(*Node) bool) {
	for _, t := range f.Trees {
		for i := range t {
			if !t[i].IsLeaf() && !yield(&t[i]) {
				return
			}
		}
	}
}

// Leaves returns the number of leaves of all trees.
func (f *Forest) Leaves() (n int) {
	for _, t := range f.Trees {
		n += t.Leaves()
	}
	return n
}

// Depth returns the depth of the deepest tree: the most splits on a path from a root to a leaf.
func (f *Forest) Depth() (depth int) {
	for _, t := range f.Trees {
		depths := make([]int, len(t))
		for i := range t {
			if n := &t[i]; !n.IsLeaf() {
				depths[n.Left], depths[n.Right] = depths[i]+1, depths[i]+1
			}
		}
		depth = max(depth, slices.Max(depths))
	}
	return depth
}

// Means returns what the trees of each output add to the margin of a training row, on average.
func (f *Forest) Means() []float64 {
	means := make([]float64, f.Outputs)
	for i, t := range f.Trees {
		for _, n := range t {
			if n.IsLeaf() {
				means[i%f.Outputs] += float64(n.Value) * float64(n.Rows) / float64(t[0].Rows)
			}
		}
	}
	return means
}

// columns returns the number of input columns that the features span.
func (f *Forest) columns() int64 {
	if len(f.Features) == 0 {
		return 0
	}
	return int64(f.Features[len(f.Features)-1].End)
}
