package survey

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode"

	"parley/internal/linalg"
	"parley/runner/selection"
)

// There are too many combinations of columns to train a model with each. So they are screened: a grouping of the rows is
// represented by the mean label of the earlier rows of each row's group, which never includes the row's own label.
// Forward selection in a linear regression on these means then finds the groupings that add something to the others.

const (
	// screenedRows, screenedColumns and crossedColumns bound the time of the screening.
	screenedRows, screenedColumns, crossedColumns = 30_000, 24, 10
	mostCrosses, mostCrossParts                   = 8, 3
	// Models learn fewer than leastCombinations combinations without a cross.
	leastCombinations = 100
	// Each mean includes smoothing rows with the overall mean, which is 0.
	smoothing = 2
	// mostCombinations bounds the dictionary that a cross may need on all rows.
	mostCombinations = 1 << 20
	// A vector with a squared length below rounding counts as 0.
	rounding = 1e-6
	// A grouping is proposed if it explains the share leastExplained of the remaining variance, and leastEvidence times
	// what a random one would explain.
	leastExplained, leastEvidence = 0.001, 12
	// The first cross costs a trial, so it must explain firstCross times as much.
	firstCross = 4
)

// grouping divides the screened rows by the values of some columns.
type grouping struct {
	columns []string // sorted; nil for the bins of a number
	groups  []int32  // of each row, from 0 to size - 1
	size    int
	// means has a vector for each target: the mean of the earlier rows in each row's group. It is orthogonal to the first
	// removed groupings of screening.chosen.
	means   [][]float64
	removed int
	gain    float64
}

// screening is the state of the forward selection.
type screening struct {
	targets, residuals [][]float64 // the standardized label, or the indicators of the most frequent classes
	chosen             []*grouping
}

// propose sets the titles and the codes that are worth a trial and, with crosses, the crosses too.
func (d *jobDraft) propose(space *selection.Space, all *trialSample, crosses bool) {
	t := &trialSample{survey: d.survey, rows: pick(all.rows, shuffled(len(all.rows))[:min(len(all.rows), screenedRows)])}
	s := d.newScreening(t.column(d.survey.Label.Column))
	var singles []*grouping
	isQuantity := func(c *Column) bool { return c.isNumeric() && !c.mayBeCodes() && d.given.Data.Read[c.Name] == "" }
	crosses = crosses && len(slices.DeleteFunc(slices.Clone(d.inputs), isQuantity)) > 1
	onlyCodes := !crosses && d.titles() == nil // whether a column holds codes does not depend on the others
	for _, c := range d.inputs {
		if !d.isFeature(c) || onlyCodes && !c.mayBeCodes() {
			continue
		}
		g := s.single(c, t.column(c.Name), d.given.Data.Read[c.Name] == "category")
		if singles = append(singles, g); g.columns != nil && c.isNumeric() && d.given.Data.Read[c.Name] == "" {
			space.Codes = append(space.Codes, c.Name)
			space.MayBeOrdered = space.MayBeOrdered || c.mayCountTime() || c.isCount(false)
		}
	}
	slices.SortStableFunc(singles, func(a, b *grouping) int { return cmp.Compare(b.gain, a.gain) })
	singles = singles[:min(len(singles), screenedColumns)]
	for _, g := range singles {
		s.choose(g)
	}
	for _, title := range d.titles() {
		if g := s.words(t.column(title).cells); s.isPromising(g) {
			s.choose(g)
			space.Titles = append(space.Titles, title)
		}
	}
	if crosses && d.canListFeatures() {
		singles = slices.DeleteFunc(singles, func(g *grouping) bool { return g.columns == nil })
		growth := all.scale * float64(len(all.rows)) / float64(len(t.rows))
		for _, g := range s.crosses(singles[:min(len(singles), crossedColumns)], int(mostCombinations/growth)) {
			space.Crosses = append(space.Crosses, g.columns)
			space.CrossGain += g.gain
		}
	}
}

func (d *jobDraft) newScreening(label sampledColumn) *screening {
	s, top := new(screening), d.survey.Label.Values.Top
	switch {
	case d.goal.kind == "softmax":
		for _, class := range top[:min(len(top), testedClasses)] {
			s.targets = append(s.targets, oneHot(label.cells, class.Text))
		}
	case label.numbers != nil: // ranks keep a few huge labels from deciding everything
		s.targets = append(s.targets, ranksOf(label.numbers))
	default:
		s.targets = append(s.targets, oneHot(label.cells, top[0].Text))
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

// leastCodes is the number of distinct integers below which a model learns each one's effect as a number too.
const leastCodes = 12

func (c *Column) mayBeCodes() bool {
	return c.Type == Integer && c.unit == "" && c.Distinct >= leastCodes
}

// mayCountTime reports whether a column of integers is named like a period, or holds years.
func (c *Column) mayCountTime() bool {
	periods := strings.Fields("t time date year yr quarter month week day period step")
	return c.hasWord(periods) || c.Numbers.Min > 1800 && c.Numbers.Max < 2100
}

// single returns the grouping by a column's values, or by bins if it is numeric. Integers are taken for codes if their
// values say much more about the label than their order does.
func (s *screening) single(c *Column, values sampledColumn, isCategory bool) *grouping {
	const valuesPerBin = 4
	byValue := func() *grouping {
		return groupBy(s, []string{c.Name}, func(row int) string { return values.cells[row] })
	}
	if values.numbers == nil || isCategory {
		return byValue()
	}
	if c.Distinct < leastCodes {
		return groupBy(s, nil, func(row int) string { return values.cells[row] })
	}
	binned := byBins(s, values.numbers, int(min(mostBins, c.Distinct/valuesPerBin)))
	if c.mayBeCodes() {
		if exact := byValue(); exact.gain > 2*binned.gain && s.isPromising(exact) {
			return exact
		}
	}
	return binned
}

// mostBins is enough to measure a curve.
const mostBins = 16

// byBins returns the grouping by the quantiles of some numbers. The missing ones are a group of their own.
func byBins(s *screening, numbers []float64, bins int) *grouping {
	ranks := ranksOf(numbers)
	return groupBy(s, nil, func(row int) int {
		if math.IsNaN(ranks[row]) {
			return -1
		}
		return int(ranks[row]) * bins / len(ranks)
	})
}

// crosses returns the best combinations of some categorical columns that have at most mostGroups groups. The candidates
// are all pairs, each chosen combination with one more column, and all columns together, which finds repeated rows.
func (s *screening) crosses(singles []*grouping, mostGroups int) (crosses []*grouping) {
	var open []*grouping
	var seen [][]string
	extend := func(a *grouping) {
		for _, b := range singles {
			columns := slices.Sorted(slices.Values(slices.Concat(a.columns, b.columns)))
			if len(columns) > mostCrossParts || slices.Contains(a.columns, b.columns[0]) || slices.ContainsFunc(seen, func(c []string) bool { return slices.Equal(c, columns) }) {
				continue
			}
			seen = append(seen, columns)
			// A cross with hardly more groups than one of its parts would only repeat that part.
			if g := s.cross(a, b); 10*g.size > 11*max(a.size, b.size) {
				open = append(open, g)
			}
		}
	}
	for _, g := range singles {
		extend(g)
	}
	if len(singles) > 2 {
		whole := singles[0]
		for _, g := range singles[1:] {
			whole = s.cross(whole, g)
		}
		open, seen = append(open, whole), append(seen, whole.columns)
	}
	for len(open) > 0 && len(crosses) < mostCrosses {
		best := slices.MaxFunc(open, func(a, b *grouping) int { return cmp.Compare(a.gain, b.gain) })
		open = slices.DeleteFunc(open, func(g *grouping) bool { return g == best })
		if !s.isPromising(best) || best.size < leastCombinations || best.size > mostGroups {
			continue
		}
		if crosses == nil && best.gain < firstCross*s.leastGain() {
			break
		}
		s.choose(best)
		crosses = append(crosses, best)
		for _, g := range open {
			s.measure(g)
		}
		extend(best)
	}
	return crosses
}

func (s *screening) cross(a, b *grouping) *grouping {
	columns := slices.Sorted(slices.Values(slices.Concat(a.columns, b.columns)))
	return groupBy(s, columns, func(row int) [2]int32 { return [2]int32{a.groups[row], b.groups[row]} })
}

// words measures the words of short texts like a grouping. A row has several of them, so their means are added up. These
// are means of the residuals, since the words would otherwise mostly repeat what the whole texts say as categories.
func (s *screening) words(texts []string) *grouping {
	g := new(grouping)
	for _, r := range s.residuals {
		means, sums, counts := make([]float64, len(r)), map[string]float64{}, map[string]float64{}
		for row, text := range texts {
			words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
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
	s.measure(g)
	return g
}

// groupBy returns the measured grouping of the rows by a key.
func groupBy[Key comparable](s *screening, columns []string, keyOf func(row int) Key) *grouping {
	g, numbers := &grouping{columns: columns, groups: make([]int32, len(s.targets[0]))}, map[Key]int32{}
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
	s.measure(g)
	return g
}

// measure sets the gain of a grouping: the share of the residual variance that it would explain, which is the squared
// correlation with the residuals of what the chosen groupings leave of its means.
func (s *screening) measure(g *grouping) {
	g.gain = 0
	for i, x := range g.means {
		for _, earlier := range s.chosen[g.removed:] {
			removeProjection(x, earlier.means[i])
		}
		if r := s.residuals[i]; min(linalg.Dot(x, x), linalg.Dot(r, r)) > rounding {
			g.gain += linalg.Dot(x, r) * linalg.Dot(x, r) / (linalg.Dot(x, x) * linalg.Dot(r, r) * float64(len(g.means)))
		}
	}
	g.removed = len(s.chosen)
}

func (s *screening) leastGain() float64 {
	return max(leastExplained, leastEvidence/float64(len(s.targets[0])))
}

func (s *screening) isPromising(g *grouping) bool { return g.gain > s.leastGain() }

// choose adds a grouping to the regression.
func (s *screening) choose(g *grouping) {
	s.measure(g)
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
