package effects

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job/kind"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/report/chart"
)

const (
	// A page has up to maxCards charts over all classes, a chart up to maxCategories bars, and a heat map up to
	// maxLevels categories on a side.
	maxCards, maxCategories, maxLevels = 400, 40, 24
	// maxRanked is the number of effects in the ranking.
	maxRanked = 30
	// The data is thin in a range of a curve with less than thinDensity of the mean density, and in a category with less
	// than thinShare of the rows.
	thinDensity, thinShare = 0.1, 0.005
)

// Parts returns the content of a page: the ranking, and a chart of each effect.
func (m *Model) Parts() []chart.HTML { return append(m.effectParts(), m.weightParts()...) }

// weightParts draws the largest weights of each output.
func (m *Model) weightParts() []chart.HTML {
	var cards []chart.HTML
	for _, o := range m.heaviest[:min(len(m.heaviest), maxCards)] {
		var bars []chart.SignedBar
		for _, w := range slices.Concat(o.Positive, o.Negative) {
			bars = append(bars, chart.SignedBar{Label: w.Feature, Value: float64(w.Weight), Text: signed(float64(w.Weight))})
		}
		slices.SortStableFunc(bars, func(a, b chart.SignedBar) int { return cmp.Compare(b.Value, a.Value) })
		cards = append(cards, chart.Card(cmp.Or(o.Class, "Weights"), chart.Signed(bars)))
	}
	if cards == nil {
		return nil
	}
	about := chart.Text("A weight is what one unit of a feature adds to " + m.margin() + ". A feature without a known name has its id.")
	return []chart.HTML{chart.Section("Largest weights", about, chart.Grid(cards...))}
}

func (m *Model) effectParts() []chart.HTML {
	if len(m.Effects) == 0 {
		return nil
	}
	var ranking chart.Bars
	for _, e := range m.Effects[:min(len(m.Effects), maxRanked)] {
		ranking.Rows = append(ranking.Rows, chart.Bar{Label: e.Name, Values: []float64{e.Importance}, Texts: []string{number(e.Importance)}})
	}
	about := "This is a linear model. Its effects add up to " + m.margin() + ". Grey shows where the training rows are."
	if m.stored.IsAdditive() {
		about = "This is an additive model. Its effects add up to " + m.margin() + ". A pair has only what its two features do not " +
			"explain alone. Grey shows where the training rows are. Trust an effect less where the data is thin: yellow marks " +
			"the ranges with under a tenth of the average density of rows, and pale bars the categories with under 0.5% of the rows."
	}
	parts := []chart.HTML{chart.Section("Importance", chart.Card("Mean absolute effect on a training row", ranking.HTML()))}
	each := max(3, maxCards/m.outputs)
	for k := range min(m.outputs, maxCards) {
		heading, cards := "Effects", []chart.HTML(nil)
		if m.outputs > 1 {
			heading += " on the class " + ClassName(m.stored, k, m.outputs)
		}
		for i := range m.Effects[:min(len(m.Effects), each)] {
			cards = append(cards, chart.Card(m.Effects[i].Name, m.draw(&m.Effects[i], k)...))
		}
		parts = append(parts, chart.Section(heading, chart.Text(about), chart.Grid(cards...)))
	}
	if len(m.Effects) > each {
		parts = append(parts, chart.Text(fmt.Sprintf("The %d least important effects are not shown.", len(m.Effects)-each)))
	}
	return parts
}

// margin says what the effects add up to.
func (m *Model) margin() string { return Margin(m.stored, kind.Of(m.stored.Kind).Loss("")) }

// Margin describes the margin of a model with a loss, such as "the logarithm of the prediction".
func Margin(stored *artifact.Model, loss objective.Loss) string {
	switch {
	case loss.Labels == objective.Counts:
		return "the logarithm of the prediction"
	case loss.Labels == objective.Classes:
		return "a score for each class, of which the largest wins"
	case loss.Margins:
		return "the margin for the class " + ClassName(stored, 1, 2)
	case loss.Labels == objective.TwoClasses:
		return "the log-odds of the class " + ClassName(stored, 1, 2)
	}
	return "the prediction"
}

// ClassName returns class k of n as the data writes it, also where data.label has numbered the classes.
func ClassName(stored *artifact.Model, k, n int) string {
	if j, err := stored.MadeBy(); err == nil {
		if names := artifact.ClassNames(j.Data.Label, stored.Classes()); len(names) == n {
			return names[k]
		}
	}
	return stored.Class(k, n)
}

func (m *Model) draw(e *Effect, k int) []chart.HTML {
	switch {
	case e.Type == "vector":
		return []chart.HTML{chart.Text("A vector: its importance is an estimate that takes the elements as independent.")}
	case e.span == nil:
		return m.drawPair(&m.basis.Terms[e.term], e.term, k)
	case e.span.Numeric:
		return m.drawCurve(e, k)
	}
	return m.drawCategories(e.span, k)
}

func (m *Model) drawCurve(e *Effect, k int) []chart.HTML {
	a, values := e.axis, m.curveValues(e, k)
	first, last := bulk(a, e.span)
	c := chart.XY{X: chart.Axis{Label: e.Name}, Y: chart.Axis{Label: "effect"}, Series: make([]chart.Series, 1)}
	at := func(j int) float64 { return e.span.Raw(a.Knots[max(first, min(j, last))]) }
	if e.span.Time {
		c.X.Label = "days from " + nodeLabel(e.span, a.Knots[first])
		start, raw := at(first), at
		at = func(j int) float64 { return raw(j) - start }
	}
	for j := first; j <= last; j++ {
		c.Series[0].Points = append(c.Series[0].Points, chart.Point{X: at(j), Y: values[j], Tip: nodeLabel(e.span, a.Knots[j]) + ": " + signed(values[j])})
	}
	c.Series[0].Dots, c.Density = last-first < 12, density(a, first, last, at)
	if m.stored.IsAdditive() {
		markThin(c.Density)
	}
	c.Reference = []chart.Point{{X: at(first)}, {X: at(last)}}
	parts := []chart.HTML{c.HTML()}
	if n := len(a.Knots); first > 0 || last < n-1 {
		parts = append(parts, chart.Text(fmt.Sprintf("A few rows reach from %s (%s) to %s (%s).", nodeLabel(e.span, a.Knots[0]), signed(values[0]), nodeLabel(e.span, a.Knots[n-1]), signed(values[n-1]))))
	}
	if n := len(a.Knots); a.Nodes() > n {
		parts = append(parts, chart.Text(fmt.Sprintf("Missing, in %s of the rows: %s", percent(a.Shares[n]), signed(values[n]))))
	}
	return parts
}

// bulk returns the first and the last knot to draw: all, unless a few outliers would take most of the chart.
func bulk(a *basis.Axis, s *feature.Span) (first, last int) {
	const few = 0.002
	end := len(a.Knots) - 1
	for sum := a.Shares[0]; first < end && sum < few; sum += a.Shares[first] {
		first++
	}
	last = end
	for sum := a.Shares[end]; last > first && sum < few; sum += a.Shares[last] {
		last--
	}
	if width := func(i, j int) float64 { return math.Abs(s.Raw(a.Knots[j]) - s.Raw(a.Knots[i])) }; first == last || 2*width(first, last) > width(0, end) {
		return 0, end
	}
	return first, last
}

// density returns a histogram of the training rows with bins of equal width. Each knot's share of the rows is spread
// evenly between the midpoints to its two neighbours.
func density(a *basis.Axis, first, last int, at func(knot int) float64) (bins []chart.Bin) {
	n, from, to := min(40, last-first+1), min(at(first), at(last)), max(at(first), at(last))
	for i := range n {
		bin := chart.Bin{From: from + (to-from)*float64(i)/float64(n), To: from + (to-from)*float64(i+1)/float64(n)}
		for j := first; j <= last; j++ {
			x, y := (at(j-1)+at(j))/2, (at(j)+at(j+1))/2
			if x, y = min(x, y), max(x, y); y > x {
				bin.Density += float64(a.Shares[j]) * max(0, min(y, bin.To)-max(x, bin.From)) / (y - x)
			}
		}
		bins = append(bins, bin)
	}
	return bins
}

func markThin(bins []chart.Bin) {
	mean := 0.0
	for _, bin := range bins {
		mean += bin.Density / float64(len(bins))
	}
	for i := range bins {
		bins[i].Thin = bins[i].Density < thinDensity*mean
	}
}

func (m *Model) drawCategories(s *feature.Span, k int) []chart.HTML {
	weights, shares, levels := m.weights(s, k), m.categoryShares(s), slices.Clone(s.Order)
	if slices.Max(shares) > 0 {
		centered(weights, shares)
	}
	for level := range s.End - s.First {
		if !slices.Contains(s.Order, level) {
			levels = append(levels, level)
		}
	}
	if len(s.Order) == 0 {
		slices.SortStableFunc(levels, func(a, b uint32) int {
			return cmp.Or(cmp.Compare(shares[b], shares[a]), cmp.Compare(math.Abs(weights[b]), math.Abs(weights[a])))
		})
		levels = levels[:min(len(levels), maxCategories)]
		slices.SortStableFunc(levels, func(a, b uint32) int { return cmp.Compare(weights[b], weights[a]) })
	}
	var bars []chart.SignedBar
	for _, level := range levels[:min(len(levels), 2*maxCategories)] {
		bar := chart.SignedBar{Label: m.category(s, level), Value: weights[level], Text: signed(weights[level])}
		if shares[level] > 0 {
			bar.Text += " · " + percent(shares[level])
			bar.Faint = m.stored.IsAdditive() && shares[level] < thinShare
		}
		bars = append(bars, bar)
	}
	if len(bars) < len(weights) {
		return []chart.HTML{chart.Signed(bars), chart.Text(fmt.Sprintf("%d of %d categories", len(bars), len(weights)))}
	}
	return []chart.HTML{chart.Signed(bars)}
}

func (m *Model) drawPair(t *basis.Term, term, k int) []chart.HTML {
	if t.Penalties[k] == 0 {
		return nil
	}
	outer, inner := &m.basis.Axes[t.Axes[0]], &m.basis.Axes[t.Axes[1]]
	return []chart.HTML{chart.Heat{Y: m.spanAt(outer.First).Name, X: m.spanAt(inner.First).Name, Rows: m.nodeLabels(outer), Columns: m.nodeLabels(inner),
		Value: func(i, j int) float64 { return m.effect(term, i*inner.Nodes()+j, k) }}.HTML()}
}

// nodeLabels names the nodes of an axis, or the first ones of many categories, which are the most frequent.
func (m *Model) nodeLabels(a *basis.Axis) (labels []string) {
	s := m.spanAt(a.First)
	labels = buffer.Map(a.Knots, func(x float32) string { return nodeLabel(s, x) })
	for _, level := range a.Levels {
		labels = append(labels, m.category(s, level))
	}
	if len(labels) < a.Nodes() && a.Numeric() {
		return append(labels, "(missing)")
	} else if len(labels) < a.Nodes() {
		labels = append(labels, "(other)")
	}
	return labels[:min(len(labels), max(a.Chain()+1, maxLevels))]
}

func nodeLabel(s *feature.Span, knot float32) string {
	x := s.Raw(knot)
	if s.Time {
		return time.Unix(int64(x*86400), 0).UTC().Format(time.DateOnly)
	}
	if math.Abs(x) < 1e-6*math.Abs(s.Raw(1)-s.Raw(0)) { // a 0 with the rounding error of standardization
		x = 0
	}
	return number(x)
}

// number writes four digits, or all those before the point.
func number(x float64) string {
	if size := math.Abs(x); size >= 1e4 && size < 1e10 {
		return strconv.FormatFloat(x, 'f', 0, 64)
	}
	return strconv.FormatFloat(x, 'g', 4, 64)
}

func signed(x float64) string {
	if x > 0 {
		return "+" + number(x)
	}
	return number(x)
}

func percent(share float32) string { return strconv.FormatFloat(100*float64(share), 'f', 1, 64) + "%" }
