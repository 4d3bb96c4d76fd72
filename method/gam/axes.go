package gam

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/basis"
	"parley/internal/rows/batch"
)

const (
	// maxCurves limits the number of numeric features that get a curve, and maxKnots the total of their knots. The
	// remaining features stay linear.
	maxCurves, maxKnots = 256, 12_000
	// The distance between two values of a feature is a blend: the fraction rawShare comes from their difference, and
	// the rest from the difference of their ranks. Ranks make it robust to skew and outliers.
	rawShare = 0.2
)

// columnIndex has the nonzeros of a sparse matrix ordered by column (CSC form).
type columnIndex struct {
	offsets []uint32 // where each column's nonzeros begin in rows and values, and where the last ones end
	rows    []uint32
	values  []float32
}

func indexColumns(rows *batch.CSR, columns int) *columnIndex {
	offsets, index, values := rows.Transposed(columns)
	return &columnIndex{offsets, index, values}
}

// column returns the rows in which a column is nonzero, and its values there.
func (x *columnIndex) column(c uint32) ([]uint32, []float32) {
	first, end := x.offsets[c], x.offsets[c+1]
	return x.rows[first:end], x.values[first:end]
}

func (x *columnIndex) count(c uint32) int {
	rows, _ := x.column(c)
	return len(rows)
}

// axisChooser chooses the axes (basis.Axis) of the features from a sample.
type axisChooser struct {
	*columnIndex
	rows        int
	gam         bool // every numeric feature gets a curve, not only those that the job names
	pairs       bool
	knots       int    // the most knots that a curve gets by default
	splitColumn string // the column named by data.split.time, or ""
}

// chooseAxes returns a basis with every axis that the search may use, a curve for each numeric feature, and groups for
// the other columns. Its shares and penalties are not set yet. times lists the features that get a forecast, with
// datetimes first.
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

// frequentColumns returns the columns of sparse input that are nonzero in at least 1% of the rows, and in at least 5,
// as numeric features. Rarer columns have too few rows for a curve.
func (c *axisChooser) frequentColumns(columns uint32) (spans []feature.Span) {
	for column := range columns {
		if c.count(column) >= max(5, c.rows/100) {
			spans = append(spans, feature.Span{First: column, End: column + 1, Numeric: true})
		}
	}
	return spans
}

// limitCurves returns a copy of spans in which only the features that may have a curve are still numeric, and sets
// c.knots. Features for which the job asks for a curve always keep it. The others are ranked by their relevance to the
// label.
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
		r, scores := sample.newRelevance(c.columnIndex), make([]float64, len(c.offsets))
		parallel.Do(len(optional), 10*len(c.values), func(i int) { scores[optional[i].First] = r.of(optional[i].First) })
		slices.SortStableFunc(optional, func(a, b *feature.Span) int { return cmp.Compare(scores[b.First], scores[a.First]) })
	}
	for _, s := range optional[most:] {
		s.Numeric = false
	}
	c.knots = min(max(12, int(2*math.Sqrt(float64(c.rows)))), basis.MaxNodes-1, maxKnots/max(1, most))
	return spans
}

// axesOf returns the axes of a feature: one for its curve, if it has one, followed by the coarser ones for pairs.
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
	if !c.gam && s.Spline == 0 && s.Monotone == 0 { // no curve was asked for, so two knots keep the feature linear
		knots, curve.Trend = 2, true
	}
	values, ranks = spread(values, ranks, knots)
	curve.Knots = values
	axes := []basis.Axis{curve}
	if c.pairs && s.Monotone == 0 { // a monotone feature is in no pair, which could break the constraint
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

// pairKnots returns the number of knots that a feature has in pairs, given the number that its curve has. That is the
// cube root of the rows, between 5 and 24, so that the cells of a pair's table keep enough rows. It returns nil if
// pairs use the curve's own knots.
func (c *axisChooser) pairKnots(curve int) []int {
	n := 5
	for n < 24 && n*n*n < c.rows {
		n++
	}
	if curve <= 24 && c.rows >= 2000 { // keep all of a few values, such as hours, since each may have its own effect
		return nil
	}
	return []int{n}
}

// distinct returns the distinct values of a numeric feature in ascending order, and the position of each between 0 and
// 1, which is mostly its rank (see rawShare).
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
	// A frequent value counts for at most two knots' worth of rows, so that enough knots remain for the other values.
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

// spread chooses up to n of the values as knots, including the first and the last, so that their ranks are about evenly
// spaced. It also returns the ranks of the knots.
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

// categorical returns the axis of a categorical feature. Its nodes are the categories in their natural order if they
// have one and are few, and otherwise the most frequent categories.
func (c *axisChooser) categorical(s *feature.Span) basis.Axis {
	a, most := basis.Axis{First: s.First, End: s.End}, min(max(8, c.rows/30), basis.MaxNodes-1)
	if len(s.Order) > 0 && len(s.Order) <= 64 {
		a.Levels, a.Ordered = s.Order, len(s.Order)
	} else {
		for level := range s.End - s.First {
			if int(level) < most || c.count(s.First+level) > 0 { // the others cannot be chosen, and may be millions
				a.Levels = append(a.Levels, level)
			}
		}
		slices.SortStableFunc(a.Levels, func(x, y uint32) int { return c.count(s.First+y) - c.count(s.First+x) })
		a.Levels = slices.Clone(a.Levels[:min(len(a.Levels), most)])
	}
	// Two categories count as ordered, so that only their difference is penalized.
	if s.End-s.First == 2 && len(a.Levels) == 2 {
		a.Ordered = 2
	}
	a.Shares = make([]float32, min(len(a.Levels)+1, int(s.End-s.First)))
	return a
}

// setShares sets each axis's Shares: the fraction of the rows' weight at each node. A row between two knots is divided
// between them. The shares that an axis has from the model of a warm start count as much as the new ones.
func setShares(b *basis.Basis, d *design) {
	parallel.Do(len(b.Axes), rowWork*len(b.Axes)*d.rows(), func(i int) {
		sums, total := make([]float64, b.Axes[i].Nodes()+1), 0.0
		for row, p := range d.places[i] {
			next := float64(d.weights[row] * p.Next())
			sums[p.Node()] += d.weights[row] - next
			sums[p.Node()+1] += next
			total += d.weights[row]
		}
		earlier := linalg.Doubles(b.Axes[i].Shares)
		whole := 1 + linalg.Sum(earlier)
		for j, share := range earlier {
			b.Axes[i].Shares[j] = rounded((sums[j]/total + share) / whole)
		}
	})
}
