package related

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// manyGroups is the number of values from which a column is more likely an id than a fixed list of categories.
const manyGroups = 20

// groupColumn is a column whose equal values have related labels.
type groupColumn struct {
	index  int
	groups *Groups
	rows   []int // those that are not alone in their groups
	labels Relation
	count  int // of the groups with several rows
	// even says that the groups have more even sizes than if each row had been drawn by itself. They were then collected
	// as wholes, so new rows will be of new groups.
	even bool
	// described says that several other numbers are constant within a group, as the age and the height of a patient are.
	described bool
	ordered   bool // the values are numbers, and neighboring ones have similar labels
	category  bool
}

// asGroups reports whether a column is worth measuring as groups. An ordinary category with a few values is not, since
// no new ones will come, and neither is a quantity, whose new values a model can interpolate.
func (s *Sample) asGroups(index int) (c groupColumn, ok bool) {
	const leastGroups, leastAttributes = 10, 3
	column := s.Columns[index]
	if !column.Categorical && !column.isWhole() {
		return c, false
	}
	// The commonest value is set aside with the missing ones, since it often stands for "none" or "other".
	all, keys := GroupBy(column.Cells), make([]uint64, len(s.Labels))
	commonest := column.Cells[all.first[slices.Index(all.sizes, slices.Max(all.sizes))]]
	for row, cell := range column.Cells {
		if keys[row] = uint64(cell) << 32; cell == 0 || cell == commonest {
			keys[row] = uint64(row)
		}
	}
	c = groupColumn{index: index, groups: GroupBy(keys), category: column.Categorical}
	for row, group := range c.groups.of {
		if c.groups.sizes[group] > 1 {
			c.rows = append(c.rows, row)
		}
	}
	c.count = len(c.rows) - c.groups.repeats()
	n, largest, mean := float64(len(keys)), float64(slices.Max(c.groups.sizes)), float64(len(keys))/float64(len(all.sizes))
	if c.count < leastGroups || 7*largest > n || 2*float64(len(c.rows)) < s.Rate*n {
		return c, false
	}
	if c.labels = c.groups.Relate(s.Labels, s.Classes, s.Rate); !c.labels.Similar && !c.labels.Compete {
		return c, false
	}
	c.even = largest <= mean+float64(1.5*math.Sqrt(mean))
	c.described, c.ordered = s.attributes(c) >= leastAttributes, s.isOrdered(c)
	// Ids are often given class by class, or in the order of time. The latter is measured as drift.
	byClass := s.hasEqualLabels(c) && column.isSorted()
	return c, !c.ordered || c.described || byClass || c.category && !column.isSorted()
}

// promise orders the candidates for the measurement.
func (c groupColumn) promise() float64 {
	if c.category {
		return 0.05 + math.Abs(c.labels.Agreement)
	}
	return math.Abs(c.labels.Agreement)
}

// hasEqualLabels allows a few rows of another class. Quantities must be all but equal, since the small changes of a
// customer's amounts may be just what the model is for.
func (s *Sample) hasEqualLabels(c groupColumn) bool {
	return c.labels.Agreement >= 0.999 || s.Classes && c.labels.Agreement >= 0.98
}

// attributes counts the other columns of many numbers that are constant within the groups.
func (s *Sample) attributes(c groupColumn) (n int) {
	const leastValues = 10
	for i, other := range s.Columns {
		differs := func(row int) bool { return other.Cells[row] != other.Cells[c.groups.first[c.groups.of[row]]] }
		if i != c.index && other.Numbers != nil && !slices.ContainsFunc(c.rows, differs) &&
			len(GroupBy(other.Cells).sizes) >= leastValues {
			n++
		}
	}
	return n
}

// isOrdered reports whether the mean labels of neighboring numbers differ by less than half as much as those of random
// ones do, in squares (the von Neumann ratio).
func (s *Sample) isOrdered(c groupColumn) bool {
	numbers := s.Columns[c.index].Numbers
	if numbers == nil {
		return false
	}
	rows := slices.DeleteFunc(slices.Clone(c.rows), func(row int) bool { return int(c.groups.first[c.groups.of[row]]) != row })
	slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(numbers[a], numbers[b]) })
	var steps, squares float64
	for _, target := range s.outputs() {
		all := c.groups.means(target)
		means := buffer.Map(rows, func(row int) float64 { return all[c.groups.of[row]] })
		for i, mean := range means[1:] {
			steps += float64((mean - means[i]) * (mean - means[i]))
		}
		squares += oneGroup(len(means)).squares(means)
	}
	return steps < squares // random neighbors would have twice the squares
}

// groupGap validates the simple model on groups that it has not seen. For known groups, it then corrects the prediction
// of each row by the errors of the others in its group.
func (s *Sample) groupGap(c groupColumn) *Gap {
	const folds = 4
	const slight, clear, large = 0.06, 0.25, 0.5 // shares of the squared error
	if c.labels.Compete {
		return &Gap{Column: c.index, Compete: true, GivesAway: true, Matters: true, share: 1}
	}
	terms := s.termsWithout(c.index)
	if !c.category && !c.ordered { // a weak trend in a quantity is no effect of its groups
		terms = s.terms
	}
	foldOf := buffer.Map(c.groups.of, func(group int32) int { return int(linalg.Mix(uint64(group)) % folds) })
	known, unknown, total := make([]float64, len(foldOf)), make([]float64, len(foldOf)), 0.0
	for _, target := range s.outputs() {
		// The model can overfit the properties of a few groups, so a constant takes its place where that is better.
		residuals, constant := validate(terms, target, foldOf, folds), validate(nil, target, foldOf, folds)
		addSquares(unknown, smaller(residuals, constant))
		addSquares(known, smaller(c.groups.withoutEffects(residuals), c.groups.withoutEffects(constant)))
		total += oneGroup(len(target)).squares(target)
	}
	g := s.compare(c.index, known, unknown, c.rows)
	wholes := c.described || c.even
	if g == nil || g.share < slight || g.share < clear && !(wholes && c.labels.Small) {
		return nil
	}
	g.Matters = c.labels.Small || c.count >= manyGroups && (wholes || g.share >= large)
	// If other columns explain the label too, then the groups are hardly a shortcut.
	shortcut := 10*linalg.Sum(unknown) > total
	g.GivesAway = s.hasEqualLabels(c) && shortcut && c.count >= manyGroups && (wholes || c.labels.Small)
	return g
}

// smaller returns the residuals with the smaller variance.
func smaller(a, b []float64) []float64 {
	if all := oneGroup(len(a)); all.squares(a) < all.squares(b) {
		return a
	}
	return b
}

// withoutEffects subtracts from each residual the best linear prediction from the others in its group. That is their
// sum over their number plus (1-r)/r, where r is the intraclass correlation, so that a few noisy rows count for little.
func (g *Groups) withoutEffects(residuals []float64) []float64 {
	n, means, left := len(residuals), g.means(residuals), slices.Clone(residuals)
	r := 1 - g.squares(residuals)/float64(g.repeats())/(oneGroup(n).squares(residuals)/float64(n-1))
	for row, group := range g.of {
		if size := float64(g.sizes[group]); size > 1 && r > 0 {
			left[row] -= (float64(size*means[group]) - residuals[row]) / (size - 1 + (1-r)/r)
		}
	}
	return left
}

// isWhole reports whether the values are integers, apart from the rounding errors of a standardized feature.
func (c Column) isWhole() bool {
	return c.Numbers != nil && !slices.ContainsFunc(c.Numbers, func(x float64) bool { return math.Abs(x-math.Round(x)) > 0.02 })
}
