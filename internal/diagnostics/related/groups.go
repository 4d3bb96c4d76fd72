package related

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// Relation says how the values of a column, usually the labels, are related within groups of rows.
type Relation struct {
	// Agreement is the intraclass correlation: 1 if the rows of a group have the same value, 0 if they differ as much as
	// random rows do, and -1/(k-1) if the values of each k rows have the same sum. It is 0 if the rows are too few to
	// tell.
	Agreement float64
	// StandardError is that of the agreement of unrelated rows, or 0 if the rows are too few.
	StandardError float64
	// Similar says that the agreement is not negligible, and is higher than chance allows.
	Similar bool
	// Compete says that the values of small groups exclude each other, as if each race has one winner.
	Compete bool
	// Small says that most rows are in groups of a few, as those of patients are, and not those of ordinary categories.
	Small bool
}

// Relate analyzes the variance of values within and between the groups. With classes, the values only name classes.
// Rows whose value is NaN are left out. rate is the chance of a row of the data to be among these.
func (g *Groups) Relate(values []float64, classes bool, rate float64) Relation {
	return g.relate(values, GroupBy(buffer.Map(values, math.Float64bits)), classes, rate)
}

// relate is Relate for a caller that has grouped the rows by the values too.
func (g *Groups) relate(values []float64, byValue *Groups, classes bool, rate float64) (r Relation) {
	const leastDiffering, leastGroups, standardErrors, negligible = 20, 20, 4.5, 0.1
	groups, levels := make([]int32, 0, len(values)), make([]int32, 0, len(values))
	kept := make([]float64, 0, len(values))
	for row, x := range values { // a row that is alone in its group says nothing
		if !math.IsNaN(x) && g.sizes[g.of[row]] > 1 {
			groups, levels, kept = append(groups, g.of[row]), append(levels, byValue.of[row]), append(kept, x)
		}
	}
	if len(kept) == 0 {
		return r
	}
	own, distinct := regroup(groups, len(g.sizes)), regroup(levels, len(byValue.sizes))
	n, count := float64(len(kept)), float64(len(own.sizes))
	total := n - 1 - distinct.others() // the impurity of all rows as one group
	if total/n*(n-count) < leastDiffering {
		return r
	}
	var within float64
	if classes {
		within = distinct.impurity(own)
	} else {
		within, total = own.squares(kept), squares(kept)
	}
	r.Agreement = 1 - within/(n-count)/(total/(n-1))
	others := g.others() / rate // in the whole data
	r.Small = count >= leastGroups && others <= smallGroup && 2*n >= float64(rate*float64(len(g.of)))
	// Among quantities, the weeks of a panel of stores have nearly equal sums too, since each has every store. So only
	// sums that are all but constant count there, such as those of shares.
	sums := make([]float64, len(own.sizes))
	for row, group := range own.of {
		sums[group] += kept[row]
	}
	equalSums := !classes && squares(sums) < 0.02*total
	if len(distinct.sizes) <= fewLabels {
		equalSums = r.Agreement*others < -0.5
	}
	r.StandardError = math.Sqrt(2 * count / n / (n - count))
	beyondChance := standardErrors * r.StandardError
	r.Compete = equalSums && others <= 2*smallGroup && r.Agreement < -beyondChance
	r.Similar = r.Agreement > max(negligible, beyondChance)
	return r
}

// squares returns the sum of the squared differences of values from their mean.
func squares(values []float64) (sum float64) {
	mean := linalg.Sum(values) / float64(len(values))
	for _, x := range values {
		sum += float64((x - mean) * (x - mean))
	}
	return sum
}

// means returns the mean of the values in each group.
func (g *Groups) means(values []float64) []float64 {
	means := make([]float64, len(g.sizes))
	for row, group := range g.of {
		means[group] += values[row]
	}
	for group, size := range g.sizes {
		means[group] /= float64(size)
	}
	return means
}

// squares returns the sum of the squared differences of values from the means of their groups.
func (g *Groups) squares(values []float64) (sum float64) {
	means := g.means(values)
	for row, group := range g.of {
		sum += float64((values[row] - means[group]) * (values[row] - means[group]))
	}
	return sum
}

// impurity is squares for one-hot classes, which g has, within other groups. That is the Gini impurity of each group
// times its rows.
func (g *Groups) impurity(within *Groups) (sum float64) {
	cells := within.cross(g)
	for cell, row := range cells.first {
		size := float64(cells.sizes[cell])
		sum += float64(size * (1 - size/float64(within.sizes[within.of[row]])))
	}
	return sum
}

// isOrdered reports whether the means of neighboring groups differ by less than half as much as those of random ones
// do, in squares (the von Neumann ratio). The groups are those of some rows, in that order.
func (g *Groups) isOrdered(rows []int, columns [][]float64) bool {
	var steps, total float64
	for _, values := range columns {
		all := g.means(values)
		means := buffer.Map(rows, func(row int) float64 { return all[g.of[row]] })
		for i, mean := range means[1:] {
			steps += float64((mean - means[i]) * (mean - means[i]))
		}
		total += squares(means)
	}
	return steps < total // random neighbors would have twice the total
}
