// Package screening measures, without training a model, how much some columns say about the label in a sample of rows.
//
// A [Grouping] of the rows is represented by the mean label of the earlier rows of each row's group, which never
// includes the row's own label. Forward selection in a linear regression on these means then finds the groupings that
// add something to the others. Package profile thus tells quantities from ids, and drafts find the crosses that are
// worth a trial. The results have the same bits on all machines. A [Screening] may measure different groupings
// concurrently, but not while it chooses one.
//
// [IntegerLabel] (task.go) tells classes from quantities, by the [LabelMeans] of the rows.
package screening

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

const (
	mostCrosses, mostCrossParts = 8, 3
	// Models learn fewer than leastCombinations combinations without a cross.
	leastCombinations = 100
	// Each mean includes smoothing rows with the overall mean, which is 0.
	smoothing = 2
	// A vector with a squared length below rounding counts as 0.
	rounding = 1e-6
	// A grouping is proposed if it explains the share leastExplained of the remaining variance, and leastEvidence times
	// what a random one would explain.
	leastExplained, leastEvidence = 0.001, 12
	// The first cross costs a trial, so it must explain firstCross times as much.
	firstCross = 4
)

// Grouping divides the screened rows by the values of some columns.
type Grouping struct {
	Columns []string // sorted; nil for the bins of a number
	groups  []int32  // of each row, from 0 to size - 1
	size    int
	// means has a vector for each target: the mean of the earlier rows in each row's group. It is orthogonal to the first
	// removed groupings of Screening.chosen.
	means   [][]float64
	removed int
	// Gain is the share of the residual variance that it would explain.
	Gain float64
}

// Screening is the state of the forward selection.
type Screening struct {
	targets, residuals [][]float64 // the standardized label, or the indicators of the most frequent classes
	chosen             []*Grouping
}

// New returns a Screening for the labels of some rows. They are classes if some are given, and otherwise the numbers.
func New(cells []string, numbers []float64, classes []string) *Screening {
	s := new(Screening)
	for _, class := range classes {
		s.targets = append(s.targets, OneHot(cells, class))
	}
	if classes == nil { // ranks keep a few huge labels from deciding everything
		s.targets = append(s.targets, Ranks(numbers))
	}
	for _, y := range s.targets {
		for i := range y {
			if math.IsNaN(y[i]) {
				y[i] = float64(len(y) / 2)
			}
		}
		removeProjection(y, slices.Repeat([]float64{1}, len(y)))
		s.residuals = append(s.residuals, slices.Clone(y))
	}
	return s
}

// LeastCodes is the number of distinct integers below which a model learns each one's effect as a number too.
const LeastCodes = 12

// Single returns the grouping by a column's cells, or by bins if it has numbers. distinct is the number of its values.
// Numbers that mayBeCodes are taken for codes if their values say much more about the label than their order does.
func (s *Screening) Single(name string, cells []string, numbers []float64, distinct int64, mayBeCodes bool) *Grouping {
	const valuesPerBin = 4
	if numbers == nil {
		return s.ByValues([]string{name}, cells)
	}
	if distinct < LeastCodes {
		return s.ByValues(nil, cells)
	}
	binned := s.ByBins(numbers, int(distinct/valuesPerBin))
	if mayBeCodes {
		if exact := s.ByValues([]string{name}, cells); exact.Gain > 2*binned.Gain && s.IsPromising(exact) {
			return exact
		}
	}
	return binned
}

// ByValues returns the grouping by some cells, which are those of the given columns.
func (s *Screening) ByValues(columns, cells []string) *Grouping {
	return groupBy(s, columns, func(row int) string { return cells[row] })
}

// ByBins returns the grouping by the quantiles of some numbers. The missing ones are a group of their own.
func (s *Screening) ByBins(numbers []float64, bins int) *Grouping {
	const mostBins = 16 // enough to measure a curve
	bins = min(bins, mostBins)
	ranks := Ranks(numbers)
	return groupBy(s, nil, func(row int) int {
		if math.IsNaN(ranks[row]) {
			return -1
		}
		return int(ranks[row]) * bins / len(ranks)
	})
}

// Crosses returns the best combinations of some categorical columns that have at most mostGroups groups. The candidates
// are all pairs, each chosen combination with one more column, and all columns together, which finds repeated rows.
func (s *Screening) Crosses(singles []*Grouping, mostGroups int) (crosses []*Grouping) {
	var open []*Grouping
	var seen [][]string
	work := len(singles) * len(s.targets[0])
	extend := func(parts ...*Grouping) {
		var pairs [][2]*Grouping
		for _, a := range parts {
			for _, b := range singles {
				columns := slices.Sorted(slices.Values(slices.Concat(a.Columns, b.Columns)))
				isSeen := slices.ContainsFunc(seen, func(c []string) bool { return slices.Equal(c, columns) })
				if !isSeen && len(columns) <= mostCrossParts && !slices.Contains(a.Columns, b.Columns[0]) {
					seen = append(seen, columns)
					pairs = append(pairs, [2]*Grouping{a, b})
				}
			}
		}
		for i, g := range parallel.Map(pairs, work, func(p [2]*Grouping) *Grouping { return s.cross(p[0], p[1]) }) {
			// A cross with hardly more groups than one of its parts would only repeat that part.
			if 10*g.size > 11*max(pairs[i][0].size, pairs[i][1].size) {
				open = append(open, g)
			}
		}
	}
	extend(singles...)
	if len(singles) > 2 {
		whole := singles[0]
		for _, g := range singles[1:] {
			whole = s.cross(whole, g)
		}
		open, seen = append(open, whole), append(seen, whole.Columns)
	}
	for len(open) > 0 && len(crosses) < mostCrosses {
		best := slices.MaxFunc(open, func(a, b *Grouping) int { return cmp.Compare(a.Gain, b.Gain) })
		open = slices.DeleteFunc(open, func(g *Grouping) bool { return g == best })
		if !s.IsPromising(best) || best.size < leastCombinations || best.size > mostGroups {
			continue
		}
		if crosses == nil && best.Gain < firstCross*s.leastGain() {
			break
		}
		s.Choose(best)
		crosses = append(crosses, best)
		parallel.Do(len(open), work, func(i int) { s.Measure(open[i]) })
		extend(best)
	}
	return crosses
}

func (s *Screening) cross(a, b *Grouping) *Grouping {
	columns := slices.Sorted(slices.Values(slices.Concat(a.Columns, b.Columns)))
	return groupBy(s, columns, func(row int) [2]int32 { return [2]int32{a.groups[row], b.groups[row]} })
}

// Words measures the words of short texts like a grouping. A row has several of them, so their means are added up. These
// are means of the residuals, since the words would otherwise mostly repeat what the whole texts say as categories.
func (s *Screening) Words(texts []string) *Grouping {
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	g := new(Grouping)
	for _, r := range s.residuals {
		means, sums, counts := make([]float64, len(r)), map[string]float64{}, map[string]float64{}
		for row, text := range texts {
			words := strings.FieldsFunc(strings.ToLower(text), separates)
			for _, word := range words {
				means[row] += sums[word] / (counts[word] + 5*smoothing)
			}
			for _, word := range words {
				sums[word] += r[row]
				counts[word]++
			}
		}
		g.means = append(g.means, means)
	}
	s.Measure(g)
	return g
}

// groupBy returns the measured grouping of the rows by a key.
func groupBy[Key comparable](s *Screening, columns []string, keyOf func(row int) Key) *Grouping {
	g, numbers := &Grouping{Columns: columns, groups: make([]int32, len(s.targets[0]))}, map[Key]int32{}
	for row := range g.groups {
		key := keyOf(row)
		number, known := numbers[key]
		if !known {
			number = int32(len(numbers))
			numbers[key] = number
		}
		g.groups[row] = number
	}
	g.size = len(numbers)
	for _, y := range s.targets {
		means, sums, counts := make([]float64, len(y)), make([]float64, g.size), make([]float64, g.size)
		for row, group := range g.groups {
			means[row] = sums[group] / (counts[group] + smoothing)
			sums[group] += y[row]
			counts[group]++
		}
		g.means = append(g.means, means)
	}
	s.Measure(g)
	return g
}

// Measure sets the gain of a grouping: the share of the residual variance that it would explain, which is the squared
// correlation with the residuals of what the chosen groupings leave of its means.
func (s *Screening) Measure(g *Grouping) {
	g.Gain = 0
	for i, x := range g.means {
		for _, earlier := range s.chosen[g.removed:] {
			removeProjection(x, earlier.means[i])
		}
		if r := s.residuals[i]; min(linalg.Dot(x, x), linalg.Dot(r, r)) > rounding {
			g.Gain += linalg.Dot(x, r) * linalg.Dot(x, r) / (linalg.Dot(x, x) * linalg.Dot(r, r) * float64(len(g.means)))
		}
	}
	g.removed = len(s.chosen)
}

func (s *Screening) leastGain() float64 {
	return max(leastExplained, leastEvidence/float64(len(s.targets[0])))
}

// IsPromising reports whether a grouping explains enough to be worth a trial.
func (s *Screening) IsPromising(g *Grouping) bool { return g.Gain > s.leastGain() }

// ChooseBest chooses the groupings with the highest gains, and returns them in that order.
func (s *Screening) ChooseBest(all []*Grouping) []*Grouping {
	const most = 24 // bounds the time
	slices.SortStableFunc(all, func(a, b *Grouping) int { return cmp.Compare(b.Gain, a.Gain) })
	all = all[:min(len(all), most)]
	for _, g := range all {
		s.Choose(g)
	}
	return all
}

// Choose adds a grouping to the regression.
func (s *Screening) Choose(g *Grouping) {
	s.Measure(g)
	for i, r := range s.residuals {
		removeProjection(r, g.means[i])
	}
	s.chosen = append(s.chosen, g)
}

// removeProjection makes x orthogonal to a direction.
func removeProjection(x, direction []float64) {
	if length := linalg.Dot(direction, direction); length > rounding {
		factor := linalg.Dot(x, direction) / length
		for i := range x {
			x[i] -= float64(factor * direction[i])
		}
	}
}

// Ranks returns how many of the numbers are less than each. NaN stays NaN.
func Ranks(xs []float64) []float64 {
	sorted, ranks := slices.Sorted(slices.Values(xs)), slices.Clone(xs)
	for i, x := range xs {
		if rank, _ := slices.BinarySearch(sorted, x); !math.IsNaN(x) {
			ranks[i] = float64(rank)
		}
	}
	return ranks
}

// OneHot returns 1 for each cell that has a value, and 0 for the others.
func OneHot(cells []string, value string) []float64 {
	out := make([]float64, len(cells))
	for i, cell := range cells {
		if cell == value {
			out[i] = 1
		}
	}
	return out
}

// Standardized returns numbers with mean 0 and variance 1. NaN becomes 0, as in training.
func Standardized(xs []float64) []float64 {
	known := slices.DeleteFunc(slices.Clone(xs), math.IsNaN)
	if len(known) == 0 || slices.Min(known) == slices.Max(known) { // rounding may give a constant some variance
		return make([]float64, len(xs))
	}
	mean := linalg.Sum(known) / float64(len(known))
	deviations := buffer.Map(known, func(x float64) float64 { return x - mean })
	variance := linalg.Dot(deviations, deviations) / float64(len(known))
	out := make([]float64, len(xs))
	for i, x := range xs {
		if !math.IsNaN(x) && variance > 0 {
			out[i] = (x - mean) / math.Sqrt(variance)
		}
	}
	return out
}
