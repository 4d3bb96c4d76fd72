package gam

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/basis"
	"parley/internal/batch"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg/parallel"
)

const (
	// maxCurves bounds the numeric features that get an axis, and maxKnots the knots of all of them. Further
	// features stay linear.
	maxCurves, maxKnots = 256, 12_000
	// rawShare is the part of the distance between two values that their difference makes. The rest is by rank.
	rawShare = 0.2
)

// columnIndex has the nonzeros of some rows by column.
type columnIndex struct {
	ends   []int // of each column's nonzeros
	rows   []uint32
	values []float32
}

func indexColumns(rows *batch.CSR, columns int) *columnIndex {
	x := &columnIndex{ends: make([]int, columns+1), rows: make([]uint32, len(rows.Columns)), values: make([]float32, len(rows.Columns))}
	for _, c := range rows.Columns {
		x.ends[c+1]++
	}
	for c := range columns {
		x.ends[c+1] += x.ends[c]
	}
	for i := range len(rows.Offsets) - 1 {
		for at := rows.Offsets[i]; at < rows.Offsets[i+1]; at++ {
			end := &x.ends[rows.Columns[at]]
			x.rows[*end], x.values[*end] = uint32(i), rows.Values[at]
			*end++
		}
	}
	return x
}

// column returns the rows that have a column, and their values.
func (x *columnIndex) column(c uint32) ([]uint32, []float32) {
	first := 0
	if c > 0 {
		first = x.ends[c-1]
	}
	return x.rows[first:x.ends[c]], x.values[first:x.ends[c]]
}

func (x *columnIndex) count(c uint32) int {
	rows, _ := x.column(c)
	return len(rows)
}

// axisChooser makes the axes of a sample's features.
type axisChooser struct {
	*columnIndex
	rows        int
	gam         bool // all numeric features get a curve
	pairs       bool
	knots       int    // of a curve
	splitColumn string // of data.split.time
}

// chooseAxes returns a basis with all axes that the search may use, a curve for each numeric feature, and
// groups for the other columns. Shares and penalties are still to be set. times have a forecast, datetimes first.
func (s *Sample) chooseAxes() (b *basis.Basis, times []*feature.Span) {
	m, columns := &s.Plan.Job.Model, uint32(s.Plan.Train.Columns)
	c := &axisChooser{columnIndex: indexColumns(s.Rows, int(columns)), rows: s.Rows.Rows(), gam: m.GAM, pairs: m.GAM && (m.Interactions == nil || *m.Interactions > 0)}
	c.splitColumn = cmp.Or(s.Plan.Job.Data.Split, new(job.Split)).Time
	spans := s.Spans
	if s.Raw {
		spans = c.frequentColumns(columns)
	}
	spans = c.limitCurves(s, spans)
	axes := make([][]basis.Axis, len(spans))
	parallel.Do(len(spans), 100*len(c.values), func(i int) { axes[i] = c.axesOf(&spans[i]) })
	b, end := &basis.Basis{Columns: columns}, uint32(0)
	for i, span := range spans {
		if len(axes[i]) > 0 && span.Numeric {
			b.Terms = append(b.Terms, basis.Term{Axes: []int{len(b.Axes)}})
		} else if !s.Raw {
			b.Groups = append(b.Groups, basis.Group{First: span.First, End: span.End})
		}
		if timed := len(axes[i]) > 1 && axes[i][1].Forecast; timed && span.Time {
			times = slices.Insert(times, 0, &span)
		} else if timed {
			times = append(times, &span)
		}
		if b.Axes = append(b.Axes, axes[i]...); !s.Raw {
			end = span.End
		}
	}
	if end < columns {
		b.Groups = append(b.Groups, basis.Group{First: end, End: columns})
	}
	return b, times
}

// frequentColumns returns as numeric features those columns of sparse data that enough rows have.
func (c *axisChooser) frequentColumns(columns uint32) (spans []feature.Span) {
	for column := range columns {
		if c.count(column) >= max(5, c.rows/100) {
			spans = append(spans, feature.Span{First: column, End: column + 1, Numeric: true})
		}
	}
	return spans
}

// limitCurves returns the spans with no more numeric ones than may have an axis, and sets their knots. Those
// that the job asks for come first, and then those that say most of the label.
func (c *axisChooser) limitCurves(sample *Sample, spans []feature.Span) []feature.Span {
	spans = slices.Clone(spans)
	var optional []*feature.Span
	for i := range spans {
		if s := &spans[i]; s.Numeric && s.Spline == 0 && s.Monotone == 0 {
			optional = append(optional, s)
		}
	}
	most := min(maxCurves, len(optional), maxSampleValues/max(1, c.rows))
	if most < len(optional) {
		r, scores := sample.newRelevance(c.columnIndex), make([]float64, len(c.ends))
		parallel.Do(len(optional), 10*len(c.values), func(i int) { scores[optional[i].First] = r.of(optional[i].First) })
		slices.SortStableFunc(optional, func(a, b *feature.Span) int { return cmp.Compare(scores[b.First], scores[a.First]) })
	}
	for _, s := range optional[most:] {
		s.Numeric = false
	}
	c.knots = min(max(12, int(2*math.Sqrt(float64(c.rows)))), basis.MaxNodes-1, maxKnots/max(1, most))
	return spans
}

// axesOf returns the axes of a feature: that of its curve, if it has one, and those of its pairs.
func (c *axisChooser) axesOf(s *feature.Span) []basis.Axis {
	if !s.Numeric {
		if !c.pairs || !s.OneHot || s.End-s.First < 2 {
			return nil
		}
		return []basis.Axis{c.categorical(s)}
	}
	values, ranks := c.distinct(s)
	if len(values) == 0 || len(values) == 1 && s.End-s.First == 1 {
		return nil
	}
	curve := basis.Axis{First: s.First, End: s.End, Monotone: s.Monotone, Trend: s.Trend}
	knots := cmp.Or(s.Spline, c.knots)
	if !c.gam && s.Spline == 0 && s.Monotone == 0 { // it stays the straight line that it is in a linear model
		knots, curve.Trend = 2, true
	}
	values, ranks = spread(values, ranks, knots)
	curve.Knots = values
	axes := []basis.Axis{curve}
	if c.pairs && s.Monotone == 0 { // a pair could undo the order
		for _, n := range c.pairKnots(len(values)) {
			if knots, _ := spread(values, ranks, n); len(knots) < len(values) {
				axes = append(axes, basis.Axis{First: s.First, End: s.End, Knots: knots})
			}
		}
	}
	if len(values) > 3 && s.Monotone == 0 && s.IsTimeline(c.splitColumn) {
		axes = c.timeAxes(s, axes)
	}
	for i := range axes {
		axes[i].Shares = make([]float32, len(axes[i].Knots)+int(s.End-s.First)-1)
	}
	return axes
}

// pairKnots returns the knots that pairs have of a curve's, in each resolution.
func (c *axisChooser) pairKnots(curve int) []int {
	n := 5
	for n < 24 && n*n*n < c.rows {
		n++
	}
	if curve <= 24 && c.rows >= 2000 { // such as hours, each of which may be special
		return nil
	}
	return []int{n}
}

// distinct returns the distinct values of a numeric feature, ascending, and their positions from 0 to 1.
func (c *axisChooser) distinct(s *feature.Span) (values []float32, ranks []float64) {
	rows, all := c.column(s.First)
	present, missing := c.rows, []uint32(nil)
	if s.End-s.First == 2 {
		missing, _ = c.column(s.First + 1)
		present -= len(missing)
	}
	sorted := make([]float32, 0, len(all)+1)
	for i, x := range all {
		if _, imputed := slices.BinarySearch(missing, rows[i]); !imputed {
			sorted = append(sorted, x)
		}
	}
	zeros := present - len(sorted)
	if zeros > 0 {
		sorted = append(sorted, 0)
	}
	slices.Sort(sorted)
	// A frequent value counts as no more than two knots' worth of rows, which leaves knots for the others.
	most, rank, before := max(1, 2*present/c.knots), 0, 0
	for i := 0; i < len(sorted); {
		x, n := sorted[i], 0
		for ; i < len(sorted) && sorted[i] == x; i++ {
			n++
		}
		if x == 0 && zeros > 0 {
			n += zeros - 1
		}
		if n = min(n, most); len(values) > 0 {
			rank += before + n
		}
		values, ranks, before = append(values, x), append(ranks, float64(rank)), n
	}
	for i := 1; i < len(ranks); i++ {
		share := (float64(values[i]) - float64(values[0])) / (float64(values[len(values)-1]) - float64(values[0]))
		ranks[i] = float64((1-rawShare)*ranks[i])/float64(rank) + float64(rawShare*share)
	}
	return values, ranks
}

// spread returns up to n of the values, with the first and the last, whose positions are evenly spaced.
func spread(values []float32, ranks []float64, n int) (knots []float32, at []float64) {
	if len(values) <= n {
		return values, ranks
	}
	last := len(values) - 1
	for i := 0; i < last; {
		knots, at = append(knots, values[i]), append(at, ranks[i])
		left := n - len(knots)
		if left == 1 {
			break
		}
		goal := ranks[i] + (ranks[last]-ranks[i])/float64(left)
		next, _ := slices.BinarySearch(ranks, goal)
		if next = min(next, last); next > i+1 && goal-ranks[next-1] < ranks[next]-goal {
			next--
		}
		i = min(max(next, i+1), last-left+1)
	}
	return append(knots, values[last]), append(at, ranks[last])
}

// categorical returns the axis of a feature's most frequent categories, or of those that have an order.
func (c *axisChooser) categorical(s *feature.Span) basis.Axis {
	a, most := basis.Axis{First: s.First, End: s.End}, min(max(8, c.rows/30), basis.MaxNodes-1)
	if len(s.Order) > 0 && len(s.Order) <= 64 {
		a.Levels, a.Ordered = s.Order, len(s.Order)
	} else {
		for level := range s.End - s.First {
			a.Levels = append(a.Levels, level)
		}
		slices.SortStableFunc(a.Levels, func(x, y uint32) int { return c.count(s.First+y) - c.count(s.First+x) })
		a.Levels = slices.Clone(a.Levels[:min(len(a.Levels), most)])
	}
	if s.End-s.First == 2 && len(a.Levels) == 2 { // only their difference matters
		a.Ordered = 2
	}
	a.Shares = make([]float32, min(len(a.Levels)+1, int(s.End-s.First)))
	return a
}

// setShares sets those of the axes from the rows.
func setShares(b *basis.Basis, d *design) {
	for i := range b.Axes {
		sums, total := make([]float64, b.Axes[i].Nodes()+1), 0.0
		for row, p := range d.places[i] {
			next := float64(d.weights[row] * p.Next())
			sums[p.Node()] += d.weights[row] - next
			sums[p.Node()+1] += next
			total += d.weights[row]
		}
		for j := range b.Axes[i].Shares {
			b.Axes[i].Shares[j] = rounded(sums[j] / total)
		}
	}
}
