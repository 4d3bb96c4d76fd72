// Package leakage detects target leakage: a single input that predicts the label almost perfectly.
//
// A [Target] measures the error of the simplest models of one input: a constant per category, a line, or a threshold.
// Training calls [Features] with a sample of model rows, and the data profile asks a Target about raw columns.
// A Target is immutable.
package leakage

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/radix"
	"parley/internal/rows/batch"
)

// Target holds the labels of a sample. Its errors are weighted sums of squares for regression, and the weight of
// the misclassified rows for classification.
type Target struct {
	values, weights []float64 // values are relative to the first label, or are class indexes
	classes         int       // 0 for numbers
	all             labelSums
	others          int  // see Minority
	screening       bool // errors are lower bounds of those on any superset of the rows
}

// largestCount returns how often the most frequent label occurs.
func largestCount(labels []float64, classes int) (most int) {
	if classes > 0 {
		counts := make([]int, classes)
		for _, y := range labels {
			counts[int(y)]++
		}
		return slices.Max(counts)
	}
	sorted := new(radix.NumberSorter).Sorted(labels)
	for i, y := range sorted {
		if y == sorted[i-most] {
			most++
		}
	}
	return most
}

// newTarget takes numeric labels if classes is 0, and else class indexes. weights may be nil.
func newTarget(labels []float64, weights []float32, classes int) *Target {
	t := &Target{values: slices.Clone(labels), weights: make([]float64, len(labels)), classes: classes}
	t.all = t.newSums()
	for i, y := range labels {
		if classes == 0 {
			t.values[i] = y - labels[0]
		}
		t.weights[i] = batch.Weight(weights, i)
		t.add(t.all, uint32(i), 1)
	}
	t.others = len(labels) - largestCount(labels, classes)
	return t
}

// NullError returns the error of the best constant prediction.
func (t *Target) NullError() float64 { return t.error(t.all) }

// Minority returns the number of rows whose label is not the most frequent one.
func (t *Target) Minority() int { return t.others }

// labelSums sums up the labels of some rows: by class, or their weight, sum and squares.
type labelSums []float64

func (t *Target) newSums() labelSums { return make(labelSums, max(3, t.classes)) }

func (t *Target) add(c labelSums, row uint32, sign float64) {
	w, y := sign*t.weights[row], t.values[row]
	if t.classes > 0 {
		c[int(y)] += w
		return
	}
	c[0], c[1], c[2] = c[0]+w, c[1]+w*y, c[2]+w*y*y
}

// error returns the error of the best constant prediction for some rows.
func (t *Target) error(c labelSums) float64 {
	if t.classes == 0 {
		return c[2] - c[1]*c[1]/max(c[0], math.SmallestNonzeroFloat64)
	}
	return linalg.Sum(c) - slices.Max(c)
}

// byCategory returns the error of predicting a constant for each category, whose rows are
// index[offsets[i]:offsets[i+1]]. Categories with a single row, such as ids, prove nothing, and count with the null
// model's error.
func (t *Target) byCategory(offsets, index []uint32) (left float64) {
	c, singles := t.newSums(), 0
	for i := range len(offsets) - 1 {
		clear(c)
		for _, row := range index[offsets[i]:offsets[i+1]] {
			t.add(c, row, 1)
		}
		left += t.error(c)
		if offsets[i+1]-offsets[i] == 1 && !t.screening {
			singles++
		}
	}
	return left + t.NullError()*float64(singles)/float64(len(t.values))
}

// byNumber returns the error of a simple linear regression on a column, or for classes that of one interval per class.
// index has the rows of the values; the others are 0.
func (t *Target) byNumber(index []uint32, values []float32) float64 {
	if t.classes > 0 {
		return t.byIntervals(index, values)
	}
	first := 0.0 // large offsets would cost digits
	if len(index) == len(t.values) {
		first = float64(values[0])
	}
	var sum, squares, products float64
	for i, row := range index {
		x, w := float64(values[i])-first, t.weights[row]
		sum += w * x
		squares += w * x * x
		products += w * x * t.values[row]
	}
	variance, covariance := squares-sum*sum/t.all[0], products-sum*t.all[1]/t.all[0]
	if !(variance > 0) {
		return math.Inf(1)
	}
	return t.NullError() - covariance*covariance/variance
}

// byIntervals returns the weight of the rows that are nearer to the mean of another class than to
// that of their own.
func (t *Target) byIntervals(index []uint32, values []float32) (wrong float64) {
	means, zeros := make([]float64, t.classes), slices.Clone(t.all)
	for i, row := range index {
		means[int(t.values[row])] += t.weights[row] * float64(values[i])
		t.add(zeros, row, -1)
	}
	var order []int
	for k := range means {
		if t.all[k] > 0 {
			means[k] = means[k] / t.all[k]
			order = append(order, k)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(means[a], means[b]) })
	low, high := make([]float64, t.classes), make([]float64, t.classes)
	for i, k := range order {
		low[k], high[k] = math.Inf(-1), math.Inf(1)
		if i > 0 {
			low[k] = (means[k] + means[order[i-1]]) / 2
			high[order[i-1]] = low[k]
		}
	}
	count := func(k int, x, weight float64) {
		if !(low[k] < x && x < high[k]) {
			wrong += weight
		}
	}
	for i, row := range index {
		count(int(t.values[row]), float64(values[i]), t.weights[row])
	}
	for _, k := range order {
		count(k, 0, zeros[k])
	}
	if t.classes == 2 && len(order) == 2 && (t.screening || wrong <= t.NullError()/2) {
		return t.byThreshold(index, values, zeros)
	}
	return wrong
}

// byThreshold returns the least error of any threshold on a column. zeros are the rows without a value.
func (t *Target) byThreshold(index []uint32, values []float32, zeros labelSums) float64 {
	// A key has a value in its upper half, and its position in the lower. The last position stands for the zeros.
	keys := make([]uint64, 0, len(values)+1)
	for i, x := range values {
		keys = append(keys, uint64(radix.Key(float64(x)))<<32|uint64(i))
	}
	keys = append(keys, uint64(radix.Key(0))<<32|uint64(len(values)))
	new(radix.Sorter).Sort(keys, 32, 32)
	least, first, second := math.Inf(1), 0.0, 0.0
	for i, key := range keys[:len(values)] {
		if at := int(uint32(key)); at == len(values) {
			first += zeros[0]
			second += zeros[1]
		} else {
			w, y := t.weights[index[at]], t.values[index[at]]
			first += float64(w * (1 - y))
			second += float64(w * y)
		}
		if key>>32 < keys[i+1]>>32 {
			least = min(least, min(first, second)+min(t.all[0]-first, t.all[1]-second))
		}
	}
	return least
}
