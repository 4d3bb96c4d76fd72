package related

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

const (
	leastGroups = 10 // fewer values are an ordinary category
	manyGroups  = 20 // from so many values on, a column may well be an id
)

// groupKey is a column, or a combination of columns, whose equal values have related labels.
type groupKey struct {
	columns []int
	values  *Groups   // all rows by their values
	parts   []*Groups // of a combination, the rows by all of its columns but one, for each of these
	groups  *Groups   // values, but the rows of a value that names no group are alone
	rows    []int     // those that are not alone in their groups
	labels  Relation
	count   int // of the groups with several rows
	signs
	ordered  bool // the values are numbers, and neighboring ones have similar labels
	category bool
}

// asGroups reports whether a column is worth measuring as groups. An ordinary category with a few values is not, since
// no new ones will come, and neither is a quantity, whose new values a model can interpolate.
func (s *Sample) asGroups(index int) (k groupKey, ok bool) {
	column := s.Columns[index]
	if !column.discrete() || len(column.values.sizes) <= leastGroups {
		return k, false
	}
	// The commonest value is set aside with the missing ones, since it often stands for "none" or "other".
	all := column.values
	commonest, keys := int32(slices.Index(all.sizes, slices.Max(all.sizes))), slices.Clone(all.of)
	for row, cell := range column.Cells {
		if cell == 0 || keys[row] == commonest {
			keys[row] = int32(len(all.sizes) + row)
		}
	}
	k = groupKey{columns: []int{index}, values: all, groups: regroup(keys, len(all.sizes)+len(keys)),
		category: column.Categorical}
	if !s.describe(&k) {
		return k, false
	}
	k.ordered = column.Numbers != nil && k.groups.isOrdered(k.firstRows(column.Numbers), s.outputs())
	// Ids are often given class by class, or in the order of time. The latter is measured as drift.
	byClass := s.hasEqualLabels(k) && column.isSorted()
	return k, !k.ordered || k.described || byClass || k.category && !column.isSorted()
}

// describe completes a key that has its groups. It reports whether they are many, and have related labels.
func (s *Sample) describe(k *groupKey) bool {
	n, alone := len(s.Labels), k.groups.ofSize(1)
	k.count = len(k.groups.sizes) - alone
	if k.count < leastGroups || 7*int(slices.Max(k.groups.sizes)) > n || 2*float64(n-alone) < s.Rate*float64(n) {
		return false
	}
	if k.labels = k.groups.relate(s.Labels, s.byLabel, s.Classes, s.Rate); !k.labels.Similar && !k.labels.Compete {
		return false
	}
	k.rows = make([]int, 0, n-alone)
	for row, group := range k.groups.of {
		if k.groups.sizes[group] > 1 {
			k.rows = append(k.rows, row)
		}
	}
	k.signs = s.signsOf(k)
	return true
}

// firstRows returns the first row of each group that has several, in the order of their numbers.
func (k groupKey) firstRows(numbers []float64) (rows []int) {
	for group, row := range k.groups.first {
		if k.groups.sizes[group] > 1 {
			rows = append(rows, int(row))
		}
	}
	slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(numbers[a], numbers[b]) })
	return rows
}

// promise orders the candidates for the measurement.
func (k groupKey) promise() float64 {
	if k.category {
		return 0.05 + math.Abs(k.labels.Agreement)
	}
	return math.Abs(k.labels.Agreement)
}

// hasEqualLabels allows a few rows of another class. Quantities must be all but equal, since the small changes of a
// customer's amounts may be just what the model is for.
func (s *Sample) hasEqualLabels(k groupKey) bool {
	return k.labels.Agreement >= 0.999 || s.Classes && k.labels.Agreement >= 0.98
}

// groupGap validates the simple model on groups that it has not seen. For known groups, it then corrects the prediction
// of each row by the errors of the others in its group.
func (s *Sample) groupGap(k groupKey) *Gap {
	const folds = 4
	const slight, clear, large = 0.06, 0.25, 0.5 // shares of the squared error
	if k.labels.Compete {
		return &Gap{Columns: k.columns, Compete: true, GivesAway: true, Matters: true, Expect: NewGroups, share: 1}
	}
	// A weak trend in a quantity is no effect of its groups, and neither are the effects of the columns of a combination.
	terms := s.termsWithout()
	if k.category || k.ordered {
		terms = s.termsWithout(k.columns...)
	}
	foldOf := buffer.Map(k.groups.of, func(group int32) int { return int(linalg.Mix(uint64(group)) % folds) })
	known, unknown, total := make([]float64, len(foldOf)), make([]float64, len(foldOf)), 0.0
	// The model can overfit the properties of a few groups, so a constant takes its place where that is better.
	fitted, constant := validate(terms, s.outputs(), foldOf, folds), validate(nil, s.outputs(), foldOf, folds)
	for i, target := range s.outputs() {
		addSquares(unknown, smaller(fitted[i], constant[i]))
		addSquares(known, smaller(k.groups.withoutEffects(fitted[i]), k.groups.withoutEffects(constant[i])))
		total += squares(target)
	}
	g := s.compare(k.columns, known, unknown, k.rows)
	wholes, many := k.described || k.even, k.count >= manyGroups
	if g == nil || g.share < slight || g.share < clear && !(wholes && k.labels.Small) {
		return nil
	}
	explained := 1 - linalg.Sum(unknown)/total
	// If other columns explain the label too, then the groups are hardly a shortcut. A combination is then merely one of
	// the label's causes, as years of school and of work are for an age.
	shortcut := explained < 0.9
	if k.parts != nil && !shortcut && k.traits < leastTraits {
		return nil
	}
	g.Expect = k.outlook(explained, s.Rate)
	g.GivesAway = s.hasEqualLabels(k) && shortcut && many && (wholes || k.labels.Small || g.Expect != KnownGroups)
	g.Matters = g.GivesAway || !k.isFixedList(s.dated) && (k.labels.Small || many && (wholes || g.share >= large))
	return g
}

// smaller returns the residuals with the smaller variance.
func smaller(a, b []float64) []float64 {
	if squares(a) < squares(b) {
		return a
	}
	return b
}

// withoutEffects subtracts from each residual the best linear prediction from the others in its group. That is their
// sum over their number plus (1-r)/r, where r is the intraclass correlation, so that a few noisy rows count for little.
func (g *Groups) withoutEffects(residuals []float64) []float64 {
	n, means, left := len(residuals), g.means(residuals), slices.Clone(residuals)
	r := 1 - g.squares(residuals)/float64(g.repeats())/(squares(residuals)/float64(n-1))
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
