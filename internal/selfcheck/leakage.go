package selfcheck

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/objective"
	"parley/internal/scaling"
)

const (
	// A feature leaks the label if it alone leaves less than this share of the null model's error.
	leakError = 0.01
	// leakRows is how many rows with another label than most it takes to tell.
	leakRows = 20
	// maxClasses bounds the classes that leakage is looked for with.
	maxClasses = 256
	// Features are first screened on a subsample: one row in up to maxStride, so that about screenRows have
	// another label than most.
	maxStride, screenRows = 16, 200
)

// sampleLabels is the labels of a sample's rows, and the error of the best constant prediction.
type sampleLabels struct {
	values, weights []float64 // numbers less their mean, or the numbers of classes
	classes         int       // 0 for numbers
	all             labelSums
	others          int  // rows with another label than most
	screening       bool // errors are lower bounds of those on any superset of the rows
}

// labelSums sums up the labels of some rows: by class, or their weight, sum and squares.
type labelSums []float64

func (t *sampleLabels) newCell() labelSums { return make(labelSums, max(3, t.classes)) }

func (t *sampleLabels) add(c labelSums, row uint32, sign float64) {
	w, y := sign*t.weights[row], t.values[row]
	if t.classes > 0 {
		c[int(y)] += w
		return
	}
	c[0], c[1], c[2] = c[0]+w, c[1]+w*y, c[2]+w*y*y
}

// error returns that of the best constant for a cell's rows: wrong classes, or squared errors.
func (t *sampleLabels) error(c labelSums) (sum float64) {
	if t.classes == 0 {
		return c[2] - c[1]*c[1]/max(c[0], math.SmallestNonzeroFloat64)
	}
	for _, w := range c {
		sum += w
	}
	return sum - slices.Max(c)
}

func newTarget(s *scaling.Sample, labels objective.LabelType) *sampleLabels {
	n := s.Rows.Rows()
	t, counts := &sampleLabels{values: make([]float64, 0, n), weights: make([]float64, 0, n)}, map[float32]int{}
	if labels.AreClasses() {
		t.classes = len(s.Labels)
	}
	t.all = t.newCell()
	most, inClass := 0, make([]int, t.classes)
	for i, label := range s.Rows.Labels {
		y := float64(label) - float64(s.Rows.Labels[0])
		if t.classes > 0 {
			k, _ := slices.BinarySearch(s.Labels, label)
			y = float64(min(k, t.classes-1))
		}
		t.values, t.weights = append(t.values, y), append(t.weights, batch.Weight(s.Rows.Weights, i))
		if t.add(t.all, uint32(i), 1); t.classes > 0 {
			inClass[int(y)]++
		} else {
			counts[label]++
		}
	}
	for _, count := range slices.AppendSeq(inClass, maps.Values(counts)) {
		most = max(most, count)
	}
	t.others = len(t.values) - most
	return t
}

// leaking returns a column of each feature that alone predicts the label almost perfectly. With a
// single feature there is nothing else to predict it from, so that one is no suspect.
func leaking(s *scaling.Sample, labels objective.LabelType) (leaks []uint32) {
	if len(s.Rows.Values) <= s.Rows.Rows() {
		return nil
	}
	t := newTarget(s, labels)
	if t.others < leakRows || t.classes > maxClasses {
		return nil
	}
	bound := leakError * t.error(t.all)
	if stride := min(maxStride, t.others/screenRows); stride > 1 && !mayLeak(subsample(s, stride), labels, bound) {
		return nil
	}
	return t.predictors(s, bound)
}

// subsample returns about one in so many rows. They are chosen by a hash, since the data may be periodic.
func subsample(s *scaling.Sample, stride int) *scaling.Sample {
	all, room := s.Rows, len(s.Rows.Values)/stride*9/8
	rows := &batch.CSR{Offsets: []uint32{0}, Columns: make([]uint32, 0, room), Values: make([]float32, 0, room)}
	for i, label := range all.Labels {
		if lo, hi := all.Offsets[i], all.Offsets[i+1]; linalg.Mix(uint64(i))%uint64(stride) == 0 {
			rows.Labels, rows.Weights = append(rows.Labels, label), append(rows.Weights, float32(batch.Weight(all.Weights, i)))
			rows.Columns, rows.Values = append(rows.Columns, all.Columns[lo:hi]...), append(rows.Values, all.Values[lo:hi]...)
			rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
		}
	}
	return &scaling.Sample{Rows: rows, Columns: s.Columns, Labels: s.Labels, Categories: s.Categories}
}

// mayLeak reports whether a feature can have an error within bound on a sample, given a part of it. A rule's
// error on the whole is at least the best rule's on the part, where useless features exceed the bound already.
func mayLeak(part *scaling.Sample, labels objective.LabelType, bound float64) bool {
	t := newTarget(part, labels)
	t.screening = true
	return t.error(t.all) <= bound || len(t.predictors(part, bound)) > 0
}

// predictors returns a column of each feature that alone leaves an error within bound.
func (t *sampleLabels) predictors(s *scaling.Sample, bound float64) (leaks []uint32) {
	used, rows := suspects(s, min(t.others, len(t.values)-t.others)/2)
	offsets, index, values := rows.Transposed(len(used))
	categories := s.Categories
	for at := 0; at < len(used); at++ {
		for len(categories) > 0 && categories[0].End <= used[at] {
			categories = categories[1:]
		}
		first := at
		var left float64
		if lo, hi := offsets[at], offsets[at+1]; len(categories) > 0 && categories[0].First <= used[at] {
			end, _ := slices.BinarySearch(used, categories[0].End)
			left, at = t.byCategory(offsets[at:end+1], index), end-1
		} else {
			left = t.byNumber(index[lo:hi], values[lo:hi])
		}
		if left <= bound {
			leaks = append(leaks, used[first])
		}
	}
	return leaks
}

// suspects returns the columns of the sample that are categories or have at least so many values, and the
// rows with only these, numbered in that order. A rarer column cannot predict the label alone.
func suspects(s *scaling.Sample, least int) (columns []uint32, rows *batch.CSR) {
	used, places := s.Used(), s.Places()
	numbers := make([]uint32, len(used)+1) // first the counts, then 1 + the suspect's number, or 0
	for _, at := range places {
		numbers[at]++
	}
	categories, nonzeros := s.Categories, 0
	for at, column := range used {
		for len(categories) > 0 && categories[0].End <= column {
			categories = categories[1:]
		}
		count := int(numbers[at])
		if numbers[at] = 0; count >= least || len(categories) > 0 && categories[0].First <= column {
			columns, nonzeros = append(columns, column), nonzeros+count
			numbers[at] = uint32(len(columns))
		}
	}
	numbers[len(used)] = 0 // columns beyond the model's
	return columns, renumbered(s.Rows, places, numbers, nonzeros)
}

// renumbered returns the rows with nonzero j in column numbers[places[j]] - 1, and without those whose number
// is 0. So many nonzeros are left.
func renumbered(rows *batch.CSR, places, numbers []uint32, nonzeros int) *batch.CSR {
	offsets, columns, values, n := make([]uint32, len(rows.Offsets)), make([]uint32, nonzeros+1), make([]float32, nonzeros+1), uint32(0)
	for i := range rows.Rows() {
		for j := rows.Offsets[i]; j < rows.Offsets[i+1]; j++ {
			number := numbers[places[j]]
			columns[n], values[n] = number-1, rows.Values[j]
			n += min(number, 1)
		}
		offsets[i+1] = n
	}
	return &batch.CSR{Labels: rows.Labels, Offsets: offsets, Columns: columns[:n], Values: values[:n]}
}

// byCategory returns the error that is left with a constant for each category. Those of a single
// row, such as ids, prove nothing, and count as the null model.
func (t *sampleLabels) byCategory(offsets, index []uint32) (left float64) {
	c, singles := t.newCell(), 0
	for i := range len(offsets) - 1 {
		clear(c)
		for _, row := range index[offsets[i]:offsets[i+1]] {
			t.add(c, row, 1)
		}
		if left += t.error(c); offsets[i+1]-offsets[i] == 1 && !t.screening {
			singles++
		}
	}
	return left + t.error(t.all)*float64(singles)/float64(len(t.values))
}

// byNumber returns the error that is left with a line through a column's values, or for classes
// with an interval for each.
func (t *sampleLabels) byNumber(index []uint32, values []float32) float64 {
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
		sum, squares, products = sum+w*x, squares+w*x*x, products+w*x*t.values[row]
	}
	variance, covariance := squares-sum*sum/t.all[0], products-sum*t.all[1]/t.all[0]
	if !(variance > 0) {
		return math.Inf(1)
	}
	return t.error(t.all) - covariance*covariance/variance
}

// byIntervals returns the weight of the rows that are nearer to the mean of another class than to
// that of their own.
func (t *sampleLabels) byIntervals(index []uint32, values []float32) (wrong float64) {
	means, zeros := make([]float64, t.classes), slices.Clone(t.all)
	for i, row := range index {
		means[int(t.values[row])] += t.weights[row] * float64(values[i])
		t.add(zeros, row, -1)
	}
	var order []int
	for k := range means {
		if t.all[k] > 0 {
			means[k], order = means[k]/t.all[k], append(order, k)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(means[a], means[b]) })
	low, high := make([]float64, t.classes), make([]float64, t.classes)
	for i, k := range order {
		if low[k], high[k] = math.Inf(-1), math.Inf(1); i > 0 {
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
	if t.classes == 2 && len(order) == 2 && (t.screening || wrong <= t.error(t.all)/2) {
		return t.byThreshold(index, values, zeros)
	}
	return wrong
}

// byThreshold returns the least error of any threshold on a column. zeros are the rows without a value.
func (t *sampleLabels) byThreshold(index []uint32, values []float32, zeros labelSums) float64 {
	type point struct{ x, first, second float64 }
	points := append(make([]point, 0, len(index)+1), point{0, zeros[0], zeros[1]})
	for i, row := range index {
		w, y := t.weights[row], t.values[row]
		points = append(points, point{float64(values[i]), w * (1 - y), w * y})
	}
	slices.SortFunc(points, func(a, b point) int { return cmp.Compare(a.x, b.x) })
	least, first, second := math.Inf(1), 0.0, 0.0
	for i, p := range points[:len(points)-1] {
		if first, second = first+p.first, second+p.second; p.x < points[i+1].x {
			least = min(least, min(first, second)+min(t.all[0]-first, t.all[1]-second))
		}
	}
	return least
}
