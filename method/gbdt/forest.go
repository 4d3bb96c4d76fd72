// Package gbdt is the model of gradient-boosted trees. A Forest has the trees, and a Model predicts with one.
// Package boost trains it. Both types are immutable once built, and safe for concurrent use.
//
// block.go scores a block of rows at a time, walker.go a single row, and shap.go computes SHAP values. Package
// predict/trees describes a saved model, with the importances of its features, and predict/export/lightgbm exports it.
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

// Statistic gives each category of a feature a number, such as the mean label of its training rows, so that a split can
// divide any number of categories by one threshold.
type Statistic struct {
	Feature int32
	Values  []float32 // one for each category, and a last one for rows without a category
}

// Node is a split or a leaf.
type Node struct {
	// Left and Right are the positions of the children, which follow their parent. Both are 0 in a leaf.
	Left, Right int32
	Feature     int32
	// A number goes left if it is at most Threshold, and a missing one if MissingLeft is set.
	Threshold   float32
	MissingLeft bool
	// A split of a categorical feature has either a statistic or a list. If Statistic is not 0, the categories go left
	// whose value in Forest.Statistics[Statistic-1] is at most Threshold. Otherwise Categories lists those that go left,
	// in ascending order, and rows without a category go right.
	Statistic  int32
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
	Outputs    int
	Features   []Feature   // in ascending order of their columns
	Statistics []Statistic // in ascending order of their features, which are categorical
	Trees      []Tree
}

// GoesLeft reports whether a split of a categorical feature sends a category left. A number beyond the feature's
// categories stands for a row without one.
func (f *Forest) GoesLeft(n *Node, category uint32) bool {
	if n.Statistic > 0 {
		values := f.Statistics[n.Statistic-1].Values
		return values[min(int(category), len(values)-1)] <= n.Threshold
	}
	_, listed := slices.BinarySearch(n.Categories, category)
	return listed
}

// StatisticsOf returns the positions in f.Statistics, from first up to but excluding end, of a feature's statistics.
func (f *Forest) StatisticsOf(feature int32) (first, end int) {
	compare := func(s Statistic, feature int32) int { return int(s.Feature - feature) }
	first, _ = slices.BinarySearchFunc(f.Statistics, feature, compare)
	end, _ = slices.BinarySearchFunc(f.Statistics, feature+1, compare)
	return first, end
}

// inputOf returns the input that a split tests, and whether that is a number. The inputs of a forest are its features,
// followed by its statistics.
func (f *Forest) inputOf(n *Node) (input int32, numeric bool) {
	if n.Statistic > 0 {
		return int32(len(f.Features)) + n.Statistic - 1, true
	}
	return n.Feature, f.Features[n.Feature].Numeric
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
