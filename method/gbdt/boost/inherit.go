package boost

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
)

// In a warm start, the earlier trees keep their statistics, so that they predict what they did. The new trees get
// statistics of their own, from the earlier rows and the new ones together.
//
// The job may train on rows that the earlier model has seen. Their labels are then in its statistics, which would make
// the earlier trees look far better on these rows than on new ones, and the new trees would learn to undo them. So such
// statistics are recomputed for each fold, and the rows that both jobs have count once.

// inherited has the statistics that one earlier job has given a feature: the counts, and the means of each output.
type inherited struct {
	stored []gbdt.Statistic
	age    int                // the number of later jobs that have given the feature statistics, not counting this one
	sums   *featureStatistics // those of this job; nil if it has none for the feature
	other  bool               // the feature's last category has the rare and unseen values
	seen   bool               // the statistics include many of this job's rows
}

// inherit finds out which statistics of the earlier model include this job's rows, and adds the other rows of the
// latest ones to this job's sums.
func (t *statistics) inherit(earlier *gbdt.Forest) {
	width := t.width()
	tests := make([]overlapTest, len(earlier.Statistics)) // by age
	for first := 0; first < len(earlier.Statistics); first += width {
		x := inherited{stored: earlier.Statistics[first:][:width]}
		_, end := earlier.StatisticsOf(x.stored[0].Feature)
		x.age, x.other = (end-first)/width-1, t.Warm.Features[x.stored[0].Feature].Other
		if i := slices.Index(t.Statistics.Features, int(x.stored[0].Feature)); i >= 0 {
			x.sums = t.expanded[i]
			tests[x.age].add(&x)
		}
		t.earlier = append(t.earlier, x)
	}
	for i := range t.earlier {
		x := &t.earlier[i]
		x.seen = x.sums != nil && tests[x.age].overlaps()
		for category := 0; x.sums != nil && x.age == 0 && category < x.sums.categories(); category++ {
			x.otherRows(x.sums.cell(category, 0), category)
		}
	}
}

// knows reports whether the earlier job had a category. Those that it lacked have a count of 0, or are copies of the
// category for rare and unseen values.
func (x *inherited) knows(category int) bool {
	last := len(x.stored[0].Values) - 2
	differs := func(s gbdt.Statistic) bool { return s.Values[category] != s.Values[last] }
	return x.stored[0].Values[category] > 0 && (!x.other || category >= last || slices.ContainsFunc(x.stored, differs))
}

// total sets dst to the sums of a category over the rows of the earlier job.
func (x *inherited) total(dst []float32, category int) {
	if !x.knows(category) {
		clear(dst)
		return
	}
	dst[0] = x.stored[0].Values[category]
	for j := 1; j < len(dst); j++ {
		dst[j] = x.stored[j].Values[category] * (dst[0] + smoothing)
	}
}

// otherRows sets dst to the sums of a category over the earlier job's rows that this job does not have. If the jobs
// share rows, nothing says which. This job's rows are then taken to be among the earlier ones if those were at least
// twice as many, and otherwise to replace them.
func (x *inherited) otherRows(dst []float32, category int) {
	if x.total(dst, category); !x.seen {
		return
	}
	before := dst[0]
	for fold := 1; fold < categoryCells; fold++ {
		for j, sum := range x.sums.cell(category, fold) {
			dst[j] -= sum
		}
	}
	if dst[0] < before/2 {
		clear(dst)
	}
}

// ofRows returns the statistics of the earlier model that some rows see in a fit, in the form of
// gbdt.Model.MarginsWith. They are the rows listed in kept, of a shard whose rows are being added to a block.
func (t *statistics) ofRows(k *block, fit int, rows *batch.CSR, kept []int) []float32 {
	width := t.width()
	values, other := make([]float32, rows.Rows()*len(t.earlier)*width), make([]float32, width)
	for i, row := range kept {
		for n := range t.earlier {
			x, dst := &t.earlier[n], values[(row*len(t.earlier)+n)*width:][:width]
			category := t.Features[x.stored[0].Feature].categoryOf(rows, row)
			for j := range dst {
				dst[j] = x.stored[j].Values[category]
			}
			if x.seen && !k.validation && x.knows(category) {
				x.otherRows(other, category)
				x.recompute(dst, category, other, x.sums.views[fit][k.folds[k.rows+i]])
			}
		}
	}
	return values
}

// recompute replaces the stored statistics of a category in dst by those that some rows may see. If this job has more
// rows of the category than the earlier one, it uses only as many as that had. Otherwise the earlier trees would seem
// to know the added rows already, and the new trees would not learn them.
func (x *inherited) recompute(dst []float32, category int, other []float32, v view) {
	const rounding = 1.001
	before, now := float32(dst[0]*rounding), float32(0)
	for fold := 1; fold < categoryCells; fold++ {
		now += x.sums.cell(category, fold)[0]
	}
	if now > before {
		fewer, taken := view{folds: make([]int, 0, param.Parts), scale: 1}, float32(0)
		for _, fold := range v.folds {
			if n := x.sums.cell(category, fold)[0]; taken+n <= before {
				fewer.folds, taken = append(fewer.folds, fold), taken+n
			}
		}
		v = fewer
	}
	x.sums.statistics(dst, category, other, &v)
}

// repeatsRows reports whether the job has many rows that the earlier model was fitted to.
func (t *statistics) repeatsRows() bool {
	return slices.ContainsFunc(t.earlier, func(x inherited) bool { return x.seen })
}

// categoryOf returns the category of a row, or the number of categories if it has none.
func (b *binning) categoryOf(rows *batch.CSR, row int) int {
	columns, values, _ := rows.Known(row, int(b.End))
	if last := len(columns) - 1; last >= 0 && columns[last] >= b.First && values[last] == 1 {
		return int(columns[last] - b.First)
	}
	return int(b.End - b.First)
}

// overlapTest finds out whether an earlier job has seen this job's rows. Two means of different rows differ by the
// noise of their labels, which the differences between the folds measure. Means that share rows are closer than that.
type overlapTest struct {
	// Both sums estimate the variance of a label within a category, summed over the categories: between from the
	// earlier and the new means, and within from the new means of the folds.
	between, within, categories float64
}

// add adds the categories of a feature that have rows in the earlier job, and in two folds of this one.
func (o *overlapTest) add(x *inherited) {
	earlier := make([]float32, x.sums.width)
	for category := range x.sums.categories() {
		x.total(earlier, category)
		for j := 1; j < len(earlier) && earlier[0] > 0; j++ {
			var count, sum, squares, folds float64
			for fold := 1; fold < categoryCells; fold++ {
				if cell := x.sums.cell(category, fold); cell[0] > 0 {
					n, own := float64(cell[0]), float64(cell[j])
					count, sum, squares, folds = count+n, sum+own, squares+own*own/n, folds+1
				}
			}
			if folds < 2 {
				break
			}
			difference := sum/count - float64(earlier[j])/float64(earlier[0])
			o.between += difference * difference / (1/count + 1/float64(earlier[0]))
			o.within += (squares - sum*sum/count) / (folds - 1)
			o.categories += 1 / float64(len(earlier)-1)
		}
	}
}

// overlaps reports whether the means are significantly closer than those of different rows. The ratio of the two
// variances has a standard error of about 2/√categories. With few categories that holds only for its logarithm, and only
// a ratio near 0 is telling.
func (o *overlapTest) overlaps() bool {
	root := math.Sqrt(o.categories)
	return o.categories > 0 && o.between < o.within*max(min(0.3, linalg.Exp(-7/root)), 1-5/root)
}
