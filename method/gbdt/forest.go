// Package gbdt is the model of gradient-boosted trees. A Forest has the trees, and a Model predicts with one.
// Package boost trains it. Both types are immutable once built, and safe for concurrent use.
package gbdt

import (
	"slices"

	"parley/internal/batch"
)

// Feature is an input of the trees: the columns of the rows from First up to End.
//
// A numeric feature has its value in column First. If it has a second column, a nonzero there marks the value as missing.
// The category of another feature is the column, counted from First, in which the row has a 1. A row may have none.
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
	// Categories go left, and are ascending. All others go right, as do rows without a category.
	Categories []uint32
	Gain       float32 // the decrease of the loss by a split, in a unit that all trees of one job share
	Value      float32 // what a leaf adds to the margin
	Rows       uint32  // that the node was fitted to; at least 1, and the sum over its children
}

// Tree lists the nodes of a tree, the root first.
type Tree []Node

// Forest is an ensemble of trees. Tree i adds to the margin of output i mod Outputs.
type Forest struct {
	Outputs  int
	Features []Feature // by ascending columns
	Trees    []Tree
}

// AddMargins adds the leaves of each row to its Outputs consecutive margins.
func (f *Forest) AddMargins(margins []float64, rows *batch.CSR) {
	for i := range rows.Rows() {
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]
		for t, tree := range f.Trees {
			n := &tree[0]
			for n.Left != 0 {
				if f.goesLeft(n, rows.Columns[lo:hi], rows.Values[lo:hi]) {
					n = &tree[n.Left]
				} else {
					n = &tree[n.Right]
				}
			}
			margins[i*f.Outputs+t%f.Outputs] += float64(n.Value)
		}
	}
}

func (f *Forest) goesLeft(n *Node, columns []uint32, values []float32) bool {
	feature, x := f.Features[n.Feature], float32(0)
	for i, _ := slices.BinarySearch(columns, feature.First); i < len(columns) && columns[i] < feature.End; i++ {
		switch {
		case !feature.Numeric && values[i] == 1:
			_, listed := slices.BinarySearch(n.Categories, columns[i]-feature.First)
			return listed
		case feature.Numeric && columns[i] > feature.First && values[i] != 0:
			return n.MissingLeft
		case columns[i] == feature.First:
			x = values[i]
		}
	}
	return feature.Numeric && x <= n.Threshold
}
