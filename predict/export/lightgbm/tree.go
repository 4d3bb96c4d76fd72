package lightgbm

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/method/gbdt"
)

// The bits of decision_type.
const (
	categorical  = 1
	nanGoesLeft  = 2
	nanIsMissing = 8
)

// condition is that of a split in LightGBM, where a category that is NaN always goes right.
type condition struct {
	decision  int
	threshold float64
	bitset    []uint32 // of the categories that go left
	swapped   bool     // left is the right child in Parley
}

// tree has the arrays of a tree in LightGBM, which numbers splits and leaves separately.
type tree struct {
	source gbdt.Tree
	inputs []input
	bias   float64
	// shrinkage is the learning rate that the values include. LightGBM multiplies the steps of a refit by it.
	shrinkage float64

	features, decisions, lefts, rights []int
	gains                              []float32
	thresholds, means, values          []float64
	splitRows, leafRows                []uint32
	bitsets                            []uint32
	boundaries                         []int // of the bitsets
}

// add adds a node and its subtree. id is the index of a split, or the bitwise complement of the index of a leaf, as in
// LightGBM. mean is the mean of the subtree's leaf values, weighted by their rows.
func (t *tree) add(node int32) (id int, mean float64) {
	n := &t.source[node]
	if n.IsLeaf() {
		mean = t.bias + float64(n.Value)
		t.values, t.leafRows = append(t.values, mean), append(t.leafRows, n.Rows)
		return -len(t.values), mean
	}
	c, left, right := t.inputs[n.Feature].convert(n), n.Left, n.Right
	if c.swapped {
		left, right = right, left
	}
	if c.decision&categorical != 0 {
		c.threshold = float64(len(t.boundaries) - 1)
		t.bitsets = append(t.bitsets, c.bitset...)
		t.boundaries = append(t.boundaries, len(t.bitsets))
	}
	id = len(t.features)
	t.features, t.gains, t.splitRows = append(t.features, int(n.Feature)), append(t.gains, n.Gain), append(t.splitRows, n.Rows)
	t.decisions, t.thresholds = append(t.decisions, c.decision|nanIsMissing), append(t.thresholds, c.threshold)
	t.lefts, t.rights, t.means = append(t.lefts, 0), append(t.rights, 0), append(t.means, 0)
	leftID, leftMean := t.add(left)
	rightID, rightMean := t.add(right)
	mean = leftMean + (rightMean-leftMean)*float64(t.source[right].Rows)/float64(n.Rows)
	t.lefts[id], t.rights[id], t.means[id] = leftID, rightID, mean
	return id, mean
}

// counts returns numbers of rows that fit LightGBM's signed 32 bits. It halves those of a tree with more rows, since
// SHAP values need only their ratios.
func (t *tree) counts(rows []uint32) []uint32 {
	rows = slices.Clone(rows)
	for i := 0; t.source[0].Rows > math.MaxInt32 && i < len(rows); i++ {
		rows[i] = max(1, rows[i]/2)
	}
	return rows
}

// text returns the tree's section of the file. Rows stand in for the sums of Hessians, which Parley does not store.
func (t *tree) text(number int) string {
	w := new(strings.Builder)
	fmt.Fprintf(w, "Tree=%d\nnum_leaves=%d\nnum_cat=%d\n", number, len(t.values), len(t.boundaries)-1)
	writeList(w, "split_feature", t.features)
	writeList(w, "split_gain", t.gains)
	writeList(w, "threshold", t.thresholds)
	writeList(w, "decision_type", t.decisions)
	writeList(w, "left_child", t.lefts)
	writeList(w, "right_child", t.rights)
	writeList(w, "leaf_value", t.values)
	writeList(w, "leaf_weight", t.leafRows)
	writeList(w, "leaf_count", t.counts(t.leafRows))
	writeList(w, "internal_value", t.means)
	writeList(w, "internal_weight", t.splitRows)
	writeList(w, "internal_count", t.counts(t.splitRows))
	if len(t.bitsets) > 0 {
		writeList(w, "cat_boundaries", t.boundaries)
		writeList(w, "cat_threshold", t.bitsets)
	}
	fmt.Fprintf(w, "is_linear=0\nshrinkage=%v\n\n\n", t.shrinkage)
	return w.String()
}
