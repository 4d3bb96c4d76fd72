package related

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// Rows that are sorted by a number need not be in the order of time. The number may be the id of a speaker, or may
// count the rows of a file that was sorted by its label or by a group. The last rows are then hard to predict from the
// first ones too, but nothing drifts.

// sortedGap returns the gap of a column by which the rows are sorted, or nil. keys are the candidates for groups.
func (s *Sample) sortedGap(column int, keys []groupKey) *Gap {
	// The groups of an id differ without a trend, or were numbered class by class. They have been measured already.
	isID := func(k groupKey) bool {
		return k.columns[0] == column && k.count >= manyGroups && (!k.ordered || s.hasEqualLabels(k))
	}
	if slices.ContainsFunc(keys, isID) {
		return nil
	}
	few := s.Classes || len(s.byLabel.sizes) <= fewLabels
	if few && s.byLabel.runs() == len(s.byLabel.sizes) || !few && isSortedSample(s.Labels) {
		// The search for leakage notices a feature that tells a few labels apart, but its bins are too coarse for many.
		if few || s.Columns[column].Counter {
			return nil
		}
		return &Gap{Columns: []int{column}, Leaks: true, Matters: true}
	}
	clipped := s.withoutOutliers()
	g := clipped.driftGap(column)
	if g == nil {
		return nil
	}
	if clipped.namesGroups(column, g.share) {
		g.Drift, g.hidden = false, true
		return g
	}
	if clipped.isSortedByCategory(column) {
		return nil
	}
	return g
}

// namesGroups reports whether the later values of a sorted column are hard to predict only because they are new. drift
// is the share of their gap. The labels of such groups may be alike, as those of speakers who all say the same words.
// So the evidence is in the residuals: neighbors have no trend, and either the groups have levels of their own, or any
// group that is held out has much of that gap.
func (s *Sample) namesGroups(column int, drift float64) bool {
	const folds, muchOfGap = 4, 0.3 // a forecast loses more, since it has fewer groups to learn from
	c, others := s.Columns[column], s.termsWithout(column)
	if !c.discrete() || 2*len(c.values.sizes) > len(s.Labels) {
		return false
	}
	residuals := s.residuals(others)
	if c.values.hasTrend(residuals) {
		return false
	}
	if !s.Classes && c.values.Relate(residuals[0], false, s.Rate).Similar {
		return true
	}
	foldOf := buffer.Map(c.values.of, func(group int32) int { return int(group % folds) })
	known, unknown := make([]float64, len(foldOf)), make([]float64, len(foldOf))
	addSquares(known, s.residuals(append([]term{{levels: c.values}}, others...))...)
	addSquares(unknown, validate(others, s.outputs(), foldOf, folds)...)
	return 1-linalg.Sum(known)/linalg.Sum(unknown) >= muchOfGap*drift
}

// isSortedSample reports whether numbers look like random ones that were sorted. A total that grows with time is sorted
// too. But its steps are more regular than those between random numbers, of which the smaller of two has half the mean.
func isSortedSample(numbers []float64) bool {
	const regular = 0.6
	if !(Column{Numbers: numbers}).isSorted() {
		return false
	}
	var steps, smaller float64
	for i := 2; i < len(numbers); i++ {
		step := math.Abs(numbers[i] - numbers[i-1])
		steps += step
		smaller += min(step, math.Abs(numbers[i-1]-numbers[i-2]))
	}
	return smaller < regular*steps
}

// runs counts the stretches of rows that are in one group.
func (g *Groups) runs() (n int) {
	for row, group := range g.of {
		if row == 0 || group != g.of[row-1] {
			n++
		}
	}
	return n
}

// hasTrend reports whether groups that follow each other have similar residuals.
func (g *Groups) hasTrend(residuals [][]float64) bool {
	return g.isOrdered(buffer.Map(g.first, func(row int32) int { return int(row) }), residuals)
}

// isSortedByCategory reports whether the drift with a column is only the effect of a category that the rows are sorted
// by too. The months of one year are such a category, but their effects follow a trend.
func (s *Sample) isSortedByCategory(period int) bool {
	const leastRows = 3 // on average; the means of smaller groups would hide any drift
	isBlocks := func(c Column) bool {
		return c.discrete() && len(c.values.sizes) > 1 && leastRows*len(c.values.sizes) <= len(s.Labels) &&
			c.values != s.Columns[period].values && c.values.runs() == len(c.values.sizes)
	}
	finest := -1
	for i, c := range s.Columns {
		if isBlocks(c) && (finest < 0 || len(c.values.sizes) > len(s.Columns[finest].values.sizes)) {
			finest = i
		}
	}
	if finest < 0 {
		return false
	}
	blocks, residuals := s.Columns[finest].values, s.residuals(s.termsWithout(period, finest))
	if blocks.hasTrend(residuals) {
		return false
	}
	adjusted := *s
	adjusted.targets = buffer.Map(s.outputs(), slices.Clone)
	for i, target := range adjusted.targets {
		effects := blocks.means(residuals[i])
		for row, group := range blocks.of {
			target[row] -= effects[group]
		}
	}
	return adjusted.driftGap(period) == nil
}
