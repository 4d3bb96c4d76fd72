package related

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// This file finds groups that only several columns name together, such as a season and the number of a game in it.
// Grouping all rows by each pair of columns would take too long. So a screen compares the labels of a few hundred rows
// for each pair, and only the best pairs are looked at closely, and tried with a third column.

const (
	mostScreened = 128 // columns; keys usually come first
	// screenBudget is the number of rows that the screen looks at, summed over the pairs, for each row of the sample.
	screenBudget                    = 32
	leastScreenRows, mostScreenRows = 256, 2048
	// manyCells is the number of combinations above which they may be groups although no other column shows that. Fewer
	// are more likely the cells of an interaction of two categories.
	manyCells = 100
)

// keyScreen holds what the screen needs for all combinations.
type keyScreen struct {
	*Sample
	columns  []int // those that may be part of a key, with the most values first
	shuffled []int // the rows in a fixed random order, since neighbors may be alike for other reasons
	rows     int   // that are looked at for a combination
	// unexplained is by column: how much the labels differ among rows with equal values, relative to any rows.
	unexplained []float64
	latest      []int32 // by value, a buffer
}

// A combination is some columns, of which the last has made the labels of equal rows more alike.
type combination struct {
	columns []int
	score   float64 // about the standard errors of that gain
}

// compoundKeys returns the combinations of two or three columns that are worth measuring as groups.
func (s *Sample) compoundKeys() (keys []groupKey) {
	const mostPairs, mostExtended = 4, 2
	x := s.newKeyScreen()
	if x == nil {
		return nil
	}
	var pairs, triples []combination
	for i, column := range x.columns {
		pairs = append(pairs, x.extend([]int{column}, x.columns[i+1:])...)
	}
	pairs = highest(pairs, mostPairs)
	for _, pair := range highest(pairs, mostExtended) {
		triples = append(triples, x.extend(pair.columns, x.columns)...)
	}
	for _, c := range slices.Concat(pairs, highest(triples, 1)) {
		if k, ok := s.asCompoundGroups(slices.Sorted(slices.Values(c.columns))); ok {
			keys = append(keys, k)
		}
	}
	return keys
}

func highest(all []combination, n int) []combination {
	slices.SortStableFunc(all, func(a, b combination) int { return cmp.Compare(b.score, a.score) })
	return all[:min(n, len(all))]
}

// newKeyScreen returns nil if no two columns have enough values for groups.
func (s *Sample) newKeyScreen() *keyScreen {
	n, x := len(s.Labels), &keyScreen{Sample: s}
	values := func(column int) int { return len(s.Columns[column].values.sizes) }
	for i, c := range s.Columns {
		// A part of a key has values that recur, and none that most rows have.
		if c.discrete() && 2*values(i) <= n && 3*int(slices.Max(c.values.sizes)) <= 2*n &&
			len(x.columns) < mostScreened {
			x.columns = append(x.columns, i)
		}
	}
	slices.SortStableFunc(x.columns, func(a, b int) int { return values(b) - values(a) })
	if len(x.columns) < 2 || values(x.columns[0])*values(x.columns[1]) < manyGroups {
		return nil
	}
	pairs := len(x.columns) * (len(x.columns) - 1) / 2
	x.rows = min(max(screenBudget*n/pairs, leastScreenRows), mostScreenRows, n)
	x.shuffled = linalg.Shuffle(buffer.Sequence[int](n))
	x.latest, x.unexplained = make([]int32, values(x.columns[0])), make([]float64, len(s.Columns))
	some := x.newRuns([][]int{x.shuffled[:min(n, mostScreenRows)]})
	for _, column := range x.columns {
		difference, _ := x.difference(some, s.Columns[column].values)
		x.unexplained[column] = min(1, difference/some.difference)
	}
	return x
}

// runs are some rows, in which those of a group follow each other in a random order.
type runs struct {
	rows       []int
	starts     []int32   // for each row, the index of the first one of its group
	labels     []float64 // for each row; classes are numbered
	difference float64   // the mean one between the labels of neighbors in a group
}

func (x *keyScreen) newRuns(groups [][]int) *runs {
	r, pairs := &runs{rows: slices.Concat(groups...)}, 0
	r.labels, r.starts = buffer.Gather(nil, x.Labels, r.rows), make([]int32, 0, len(r.rows))
	if x.Classes {
		r.labels = buffer.Map(r.rows, func(row int) float64 { return float64(x.byLabel.of[row]) })
	}
	for _, rows := range groups {
		start := len(r.starts)
		for i := range rows {
			r.starts = append(r.starts, int32(start))
			if i > 0 {
				r.difference += x.apart(r.labels[start+i], r.labels[start+i-1])
				pairs++
			}
		}
	}
	r.difference /= float64(pairs)
	return r
}

// apart returns the difference of two labels. It is not squared, so that outliers do not decide.
func (x *keyScreen) apart(a, b float64) float64 {
	if x.Classes {
		return float64(differ(int32(a), int32(b)))
	}
	return math.Abs(a - b)
}

// runsOf returns about x.rows rows of some groups. The groups are whole, since parts of many would have no equal rows.
func (x *keyScreen) runsOf(g *Groups) *runs {
	const leastRuns = 4 // one group may be atypical
	var groups [][]int
	places, room := make([]int32, len(g.sizes)), x.rows
	for _, row := range x.shuffled {
		group := g.of[row]
		if size := min(int(g.sizes[group]), x.rows/leastRuns); places[group] == 0 && size > 1 && room > 0 {
			groups, room = append(groups, make([]int, 0, size)), room-size
			places[group] = int32(len(groups))
		}
		if at := places[group] - 1; at >= 0 && len(groups[at]) < cap(groups[at]) {
			groups[at] = append(groups[at], row)
		}
	}
	return x.newRuns(groups)
}

// difference compares the label of each row with that of the last one in its run that has the same value. It returns
// their mean difference, and the number of these pairs.
func (x *keyScreen) difference(r *runs, values *Groups) (mean float64, pairs int) {
	latest := x.latest[:len(values.sizes)] // each is an index plus 1
	clear(latest)
	for i, row := range r.rows {
		value := values.of[row]
		if before := latest[value]; before > r.starts[i] {
			mean += x.apart(r.labels[i], r.labels[before-1])
			pairs++
		}
		latest[value] = int32(i + 1)
	}
	return mean / float64(pairs), pairs
}

// extend returns the combinations of some columns with one of the others, in which the labels of equal rows are clearly
// more alike than the two parts explain by themselves.
func (x *keyScreen) extend(columns, others []int) (found []combination) {
	const leastGain, leastScore = 0.08, 3
	g := x.groupBy(columns)
	var r *runs
	for _, other := range others {
		values := x.Columns[other].values
		if len(g.sizes)*len(values.sizes) < manyGroups || slices.Contains(columns, other) {
			continue
		}
		if r == nil {
			r = x.runsOf(g)
		}
		difference, pairs := x.difference(r, values)
		gain := 1 - difference/(r.difference*x.unexplained[other])
		if score := gain * math.Sqrt(float64(pairs)); gain >= leastGain && score >= leastScore {
			found = append(found, combination{append(slices.Clone(columns), other), score})
		}
	}
	return found
}

// groupBy groups the rows by the values of some columns.
func (s *Sample) groupBy(columns []int) *Groups {
	g := s.Columns[columns[0]].values
	for _, column := range columns[1:] {
		g = g.cross(s.Columns[column].values)
	}
	return g
}

// asCompoundGroups reports whether some columns are worth measuring as groups. Related labels are not enough, since an
// interaction of ordinary categories has them too. The rows must also show that they came in groups.
func (s *Sample) asCompoundGroups(columns []int) (k groupKey, ok bool) {
	const leastFiner = 1.5 // else a part names the groups by itself
	k = groupKey{columns: columns, values: s.groupBy(columns)}
	k.groups = k.values
	for i := range columns {
		k.parts = append(k.parts, s.groupBy(slices.Delete(slices.Clone(columns), i, i+1)))
		if float64(len(k.values.sizes)) < leastFiner*float64(len(k.parts[i].sizes)) {
			return k, false
		}
	}
	if !s.describe(&k) || !k.labels.Similar || k.count < manyGroups {
		return k, false
	}
	equal := s.hasEqualLabels(k)
	switch {
	case k.traits >= leastTraits, k.traits > 0 && equal:
		return k, true
	case k.count <= manyCells:
		return k, false
	case k.contiguous, equal: // an interaction may be sorted, or free of noise
		return k, k.even || k.count > 3*manyCells || k.values.isClumped(k.parts[0], s.Columns[columns[0]].values)
	}
	return k, k.even
}

// isClumped reports whether the sizes of the groups, which are those of a.cross(b), differ from the products of their
// shares far more than if a and b were drawn independently for each row. It is Pearson's test.
func (g *Groups) isClumped(a, b *Groups) bool {
	const leastDispersion = 1.5
	n := float64(len(g.of))
	chiSquared := -n
	for group, row := range g.first {
		size := float64(g.sizes[group])
		chiSquared += size * size / (n * a.share(int(row)) * b.share(int(row)))
	}
	return chiSquared > leastDispersion*float64((len(a.sizes)-1)*(len(b.sizes)-1))
}
