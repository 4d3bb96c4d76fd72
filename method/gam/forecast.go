package gam

import (
	"maps"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/plan"
)

// timeAxes takes the axes of a time feature, and returns four in their place: the curve's, the forecast's, and two for
// pairs. The first of those keeps its last value beyond the training range, and the second may be Bounded. fit.beside
// chooses between them.
func (c *axisChooser) timeAxes(s *feature.Span, axes []basis.Axis) []basis.Axis {
	first, last := s.Range()
	curve, pairs := axes[0], axes[len(axes)-1]
	// If the data is split by this time, use only three knots. A finer curve would fit transient events, which would
	// only distort the other terms.
	if knots := curve.Knots; s.Column == c.splitColumn && s.Spline == 0 {
		curve.Knots = []float32{first, knots[len(knots)*2/5], last}
		pairs = curve
	}
	curve.Knots[0], curve.Knots[len(curve.Knots)-1] = first, last // the sample may lack the earliest and latest rows
	pairs.Knots[0], pairs.Knots[len(pairs.Knots)-1] = first, last
	quartile := len(axes[0].Knots) / 4
	// Limit the reach to four interquartile ranges, so that a stray date cannot spread the knots thin.
	reach := min(last-first, 4*(axes[0].Knots[3*quartile]-axes[0].Knots[quartile]))
	bounded := pairs
	// A pair with a coarse axis averages over enough time that its last value can be extrapolated.
	curve.Trend, curve.Bounded, bounded.Bounded = false, true, len(curve.Knots) > 24
	forecast := basis.Axis{First: s.First, End: s.End, Knots: forecastKnots(s, reach), Forecast: true}
	return []basis.Axis{curve, forecast, pairs, bounded}
}

const daysOfYear = 365.2425

// A forecast follows the single months for so many days before and after the training range. Further out it has too few
// knots for that, and leaves the season to the weights of the months.
const monthlyBefore, monthlyAfter = daysOfYear, 6 * daysOfYear

// forecastKnots returns the knots of a forecast, which reach the given distance beyond both ends of the training range.
func forecastKnots(s *feature.Span, reach float32) []float32 {
	first, last := s.Range()
	knots := []float32{math.Nextafter32(first, -math.MaxFloat32), first, last, math.Nextafter32(last, math.MaxFloat32)}
	before, after := float32(50), float32(200)
	if s.Months != nil {
		before, after = 15, 60
		knots = appendMonthStarts(knots, s, max(s.Raw(first-reach), s.Raw(first)-monthlyBefore), s.Raw(first))
		knots = appendMonthStarts(knots, s, s.Raw(last), min(s.Raw(last+reach), s.Raw(last)+monthlyAfter))
	}
	for i := float32(1); i <= after; i++ {
		knots = append(knots, first-reach*min(i, before)/before, last+reach*i*i/(after*after))
	}
	slices.Sort(knots)
	return slices.Compact(knots)
}

// appendMonthStarts appends a knot on each side of the start of every month between two days. The weights of the months
// jump there, and a forecast, which replaces them, must be able to jump too.
func appendMonthStarts(knots []float32, s *feature.Span, from, to float64) []float32 {
	const halfHour = 1.0 / 48 // more than float32 rounds a time by
	for i := range int(to - math.Floor(from)) {
		day := math.Floor(from) + float64(i+1)
		end, start := s.Value(day-halfHour), s.Value(day)
		if s.Month(s.Value(day-0.5)) != s.Month(s.Value(day+0.5)) {
			knots = append(knots, end, start)
		}
	}
	return knots
}

// timeline divides the rows of the sample into periods of time.
type timeline struct {
	*feature.Span
	values  []float32 // each row's value of the feature
	index   []int     // each row's period, or len(periods) if the row is in none
	periods []period  // newTimeline leaves their values unset, and forecast fills them in
	// latest is the number of final periods on which a slope is validated. It is a fifth of the periods in the whole
	// range, of which the field periods may keep only the most recent.
	latest int
	// unit is the length of a period in the data's unit. year is the number of periods in a year, or 0 if there is no
	// yearly season.
	unit, year float64
}

// newTimeline divides rows into periods, given their places on the axis of a curve. It aims at the usual number of
// periods, and keeps only the latest most. If the data spans about a year or more, the periods are months or equal
// parts of months.
func newTimeline(s *feature.Span, a *basis.Axis, places []basis.Place, weights []float64) *timeline {
	const usual, most = 48, 120
	end := len(a.Knots) - 1
	span := s.Raw(a.Knots[end]) - s.Raw(a.Knots[0])
	t, sums := &timeline{Span: s, unit: span / usual, values: make([]float32, len(places))}, map[int]period{}
	if s.Time && span > 350 {
		t.year = 12 * min(4, math.Ceil(usual*30/span))
		t.unit = daysOfYear / t.year
	}
	t.index = make([]int, len(places))
	times := make([]float64, len(places))
	eachSpan(len(places), func(lo, hi int) {
		for i := lo; i < hi; i++ {
			t.index[i] = math.MaxInt
			if p, node := places[i], places[i].Node(); node <= end {
				t.values[i] = a.Knots[node] + float32(p.Next()*float64(a.Knots[min(node+1, end)]-a.Knots[node]))
				t.index[i], times[i] = t.periodOf(t.values[i]), t.Raw(t.values[i])/t.unit
			}
		}
	})
	for i, key := range t.index {
		if key != math.MaxInt {
			sum := sums[key]
			sums[key] = period{time: sum.time + float64(times[i]*weights[i]), weight: sum.weight + weights[i]}
		}
	}
	keys, fromEnd := slices.Sorted(maps.Keys(sums)), map[int]int{}
	meanWeight := linalg.Sum(weights) / float64(len(keys))
	t.latest = min((len(keys)+4)/5, most/2)
	keys = keys[max(0, len(keys)-most):]
	for i, key := range keys {
		p := t.at(s.Value(sums[key].time / sums[key].weight * t.unit))
		p.weight = sums[key].weight / meanWeight
		t.periods, fromEnd[key] = append(t.periods, p), len(keys)-i
	}
	for i, key := range t.index {
		t.index[i] = len(keys) - fromEnd[key]
	}
	return t
}

func (t *timeline) at(x float32) period { return period{time: t.Raw(x) / t.unit, month: t.Month(x)} }

// periodOf returns the number of the period that contains x. A period never crosses the boundary of a calendar month,
// although months differ from their mean length.
func (t *timeline) periodOf(x float32) int {
	number, parts := int(math.Floor(t.Raw(x)/t.unit)), int(t.year)/12
	if parts == 0 {
		return number
	}
	p := t.at(x)
	year := int(math.Round(p.time/t.year - float64(p.month)/12))
	first := (12*year + p.month) * parts
	return max(first, min(number, first+parts-1))
}

// atValidationLevel returns a copy of the fit whose biases are refitted to its validation rows. A forecast will supply
// the level of later rows, so a shift of that level must not count against the other terms, whose penalties would
// otherwise rise to hide it.
func (f *fit) atValidationLevel() *fit {
	c := f.clone()
	c.weights = make([]float64, f.rows())
	for _, i := range f.held {
		c.weights[i] = f.design.weights[i]
	}
	for k := range c.outputs {
		c.fitOffsets(k, make([]int, f.rows()), 1)
	}
	return c
}

// forecast fits a time series model to the effect of time on output k, and writes its predictions to the effects of the
// forecast term in all. w are that output's parameters after layout.finishOutput. It also replaces the bounded terms in
// the margins by the series, so that the forecast of a second time feature does not count the same trend again. It
// returns the series.
func (f *fit) forecast(l *layout, t *timeline, term, k int, all, w []float64) *series {
	n := len(t.periods)
	effects, offsets := make([]float64, f.rows()), f.fitOffsets(k, t.index, n+1)
	for i, s := range l.shapes {
		if slices.ContainsFunc(l.Terms[i].Axes, func(a int) bool { return l.Axes[a].Bounded && l.Axes[a].First == t.First }) {
			f.addTerm(effects, s, l.effects(w, i))
		}
	}
	sums, weights := make([]float64, n+1), make([]float64, n+1)
	for i, p := range t.index {
		effects[i] += offsets[p] + t.MonthWeight(w, t.values[i])
		sums[p], weights[p] = sums[p]+float64(effects[i]*f.weights[i]), weights[p]+f.weights[i]
	}
	for p := range t.periods {
		t.periods[p].value = sums[p] / weights[p]
	}
	model := fitSeries(t.periods, t.year, t.latest)
	shift := f.replace(k, t, effects, *model)
	first, last := t.Range()
	for j, x := range l.axis(term).Knots {
		if x < first || x > last {
			l.effects(l.output(all, k), term)[j] = t.effect(model, w, x) + shift
		}
	}
	return model
}

// effect returns what a forecast must add to the weight of the month at the knot x, for their sum to follow a series.
// Where the knots no longer follow the months, that is the mean over a year.
func (t *timeline) effect(s *series, w []float64, x float32) (mean float64) {
	at := func(x float32) float64 { return s.at(t.at(x)) - t.MonthWeight(w, x) }
	first, last := t.Range()
	if t.Months == nil || t.Raw(first)-monthlyBefore <= t.Raw(x) && t.Raw(x) <= t.Raw(last)+monthlyAfter {
		return at(x)
	}
	const month = daysOfYear / 12
	for i := range 12 {
		mean += at(t.Value((math.Round(t.Raw(x)/month)+float64(i)-5.5)*month)) / 12
	}
	return mean
}

// replace substitutes the lasting part of a series, without its autocorrelated noise, for the given effects in the
// margins. Removing that noise changes the mean or quantile that the margins predict, so it returns the constant shift
// that compensates.
func (f *fit) replace(k int, t *timeline, effects []float64, lasting series) float64 {
	lasting.spells = 0
	levels := buffer.Map(t.periods, lasting.at)
	for i, p := range t.index {
		if p < len(levels) {
			f.outputs[k].margins[i] += levels[p] - effects[i]
		}
	}
	f.exponentiate(k)
	return f.fitOffsets(k, make([]int, f.rows()), 1)[0]
}

// fitOffsets finds the offset that minimizes the loss of each of n groups of rows, adds it to their margins, and
// returns the offsets. It needs only gradients, since the pinball loss has no curvature for Newton's method.
func (f *fit) fitOffsets(k int, group []int, n int) []float64 {
	offsets, moves, margins := make([]float64, n), make([]float64, n), f.outputs[k].margins
	brackets := slices.Repeat([]bracket{{lo: -maxOffset, hi: maxOffset}}, n)
	for slices.ContainsFunc(brackets, bracket.open) {
		f.derive(k)
		sums := make([]float64, n)
		for i, g := range group {
			sums[g] += f.gradients[i]
		}
		for g := range brackets {
			moves[g] = brackets[g].narrow(offsets[g], sums[g]) - offsets[g]
			offsets[g] += moves[g]
		}
		for i, g := range group {
			margins[i] += moves[g]
		}
		f.exponentiate(k)
	}
	return offsets
}

// Offsets stay within ±maxOffset, since the optimum of a group without events is infinite. They are found on a grid.
const maxOffset, offsetGrid = 3, 3.0 / (1 << 13)

// bracket searches for the cell of the grid in which an increasing gradient changes its sign.
type bracket struct {
	lo, hi             float64
	last, lastGradient float64
	steps              int
}

func (b bracket) open() bool { return b.hi-b.lo > offsetGrid }

// narrow takes the gradient at x, and returns the next point to try, or finally the middle of the cell. It uses the
// secant method, and bisection if that does not converge.
func (b *bracket) narrow(x, gradient float64) float64 {
	const firstStep, mostSecants = 0.1, 8
	if b.open() && gradient > 0 {
		b.hi = x
	} else if b.open() {
		b.lo = x
	}
	next := x - gradient*(x-b.last)/(gradient-b.lastGradient)
	switch {
	case !b.open():
		return (b.lo + b.hi) / 2
	case gradient == 0 && b.steps == 0: // as in a group without rows
		next = b.hi
	case b.steps == 0:
		next = x - math.Copysign(firstStep, gradient)
	case b.steps > mostSecants || !linalg.FiniteScalar(next):
		next = (b.lo + b.hi) / 2
	}
	b.last, b.lastGradient, b.steps = x, gradient, b.steps+1
	return max(b.lo+offsetGrid, min(float64(math.Round(next/offsetGrid)*offsetGrid), b.hi-offsetGrid))
}

// setForecasts sets the effects of all forecast terms, and adds their description and their backtest to found. These
// terms have the penalty 0, which makes training leave them unchanged.
func (c *search) setForecasts(found *plan.AdditiveSearch, l *layout, all, finished []float64) {
	f, split := c.fits[0], c.plan.Job.Data.Split
	for _, s := range f.times {
		term := slices.IndexFunc(l.shapes, func(x *shape) bool { return l.Axes[x.inner].Forecast && l.Axes[x.inner].First == s.First })
		curve, course := l.shapes[term].inner-1, " stays at its long-run level"
		for i, g := range l.Groups {
			l.Groups[i].Fixed = g.Fixed || slices.ContainsFunc(s.Months, func(c uint32) bool { return g.First <= c && c < g.End })
		}
		t := newTimeline(s, &l.Axes[curve], f.places[curve], f.weights)
		for k := range f.outputs {
			model := f.forecast(l, t, term, k, all, l.output(finished, k))
			if split.ByTime() && s.Column == split.Time || !split.ByTime() && s == f.times[0] {
				found.Backtest = backtestOf(c.plan, t, model)
			}
			if model.continues {
				course = " continues with its long-run slope"
			}
		}
		found.Summary += "; beyond the training range, " + s.Name + course
	}
}
