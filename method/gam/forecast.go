package gam

import (
	"maps"
	"math"
	"slices"

	"parley/internal/basis"
	"parley/internal/feature"
	"parley/internal/linalg"
)

// timeAxes changes the axes of a feature that is time into those of its curve, its forecast and two kinds of pairs.
func (c *axisChooser) timeAxes(s *feature.Span, axes []basis.Axis) []basis.Axis {
	const before, after = 50, 200 // knots of the forecast, which reaches as far as the training range is long
	first, last := s.Range()
	curve, pairs := axes[0], axes[len(axes)-1]
	if knots := curve.Knots; s.Column == c.splitColumn && s.Spline == 0 { // passing events would only blur the other terms
		curve.Knots = []float32{first, knots[len(knots)*2/5], last}
		pairs = curve
	}
	curve.Knots[0], curve.Knots[len(curve.Knots)-1] = first, last // the sample may lack the extremes
	pairs.Knots[0], pairs.Knots[len(pairs.Knots)-1] = first, last
	quartile := len(axes[0].Knots) / 4
	reach := min(last-first, 4*(axes[0].Knots[3*quartile]-axes[0].Knots[quartile])) // a stray date must not thin the knots out
	bounded := pairs
	curve.Trend, curve.Bounded, bounded.Bounded = false, true, len(curve.Knots) > 24 // coarser pairs end at a level that lasts
	knots := []float32{math.Nextafter32(first, -math.MaxFloat32), first, last, math.Nextafter32(last, math.MaxFloat32)}
	for i := float32(1); i <= after; i++ {
		knots = append(knots, first-reach*min(i, before)/before, last+reach*i*i/(after*after))
	}
	slices.Sort(knots)
	return []basis.Axis{curve, {First: s.First, End: s.End, Knots: slices.Compact(knots), Forecast: true}, pairs, bounded}
}

// timeline is the rows of the sample by period.
type timeline struct {
	*feature.Span
	values     []float32 // of the rows
	index      []int     // of each row's period; len(periods) if it has none
	periods    []period  // without their values
	latest     int       // the periods that validate a slope: a fifth of the whole range, of which periods may be only the end
	unit, year float64   // a period in the unit of the data, and a year in periods or 0
}

// newTimeline divides the rows at some places of a curve's axis into periods. Over a year these are parts of months.
func newTimeline(s *feature.Span, a *basis.Axis, places []basis.Place, weights []float64) *timeline {
	const usual, most, daysOfYear = 48, 120, 365.2425
	end := len(a.Knots) - 1
	span := s.Raw(a.Knots[end]) - s.Raw(a.Knots[0])
	t, sums := &timeline{Span: s, unit: span / usual, values: make([]float32, len(places))}, map[int]period{}
	if s.Time && span > 350 {
		t.year = 12 * min(4, math.Ceil(usual*30/span))
		t.unit = daysOfYear / t.year
	}
	for i, p := range places {
		key := math.MaxInt
		if node := p.Node(); node <= end {
			t.values[i] = a.Knots[node] + float32(p.Next()*float64(a.Knots[min(node+1, end)]-a.Knots[node]))
			time := t.at(t.values[i]).time
			key = t.periodOf(t.values[i])
			sums[key] = period{time: sums[key].time + float64(time*weights[i]), weight: sums[key].weight + weights[i]}
		}
		t.index = append(t.index, key)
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

// periodOf numbers the period of a value. Periods stay within calendar months, whose lengths differ from the mean.
func (t *timeline) periodOf(x float32) int {
	p := t.at(x)
	number, parts := int(math.Floor(p.time)), int(t.year)/12
	if parts == 0 {
		return number
	}
	year := int(math.Round(p.time/t.year - float64(p.month)/12))
	first := (12*year + p.month) * parts
	return max(first, min(number, first+parts-1))
}

// atValidationLevel returns a copy of the fit whose biases suit its validation rows. A forecast will supply the level
// of later rows, so a shift of it must not count against the other terms, whose penalties would rise to hide it.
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

// forecast sets the effects of a forecast among all parameters, for an output whose finished parameters are w. It
// puts the forecast into the margins in place of the bounded terms, so that one of another time does not repeat it.
func (f *fit) forecast(l *layout, t *timeline, term, k int, all, w []float64) (continues bool) {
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
			l.effects(l.output(all, k), term)[j] = model.at(t.at(x)) - t.MonthWeight(w, x) + shift
		}
	}
	return model.continues
}

// replace exchanges some effects in the margins for the lasting part of a series. Without its spells a margin gives
// another mean or quantile, so it returns the shift that makes up for them.
func (f *fit) replace(k int, t *timeline, effects []float64, lasting series) float64 {
	var levels []float64
	lasting.spells = 0
	for _, p := range t.periods {
		levels = append(levels, lasting.at(p))
	}
	for i, p := range t.index {
		if p < len(levels) {
			f.outputs[k].margins[i] += levels[p] - effects[i]
		}
	}
	f.exponentiate(k)
	return f.fitOffsets(k, make([]int, f.rows()), 1)[0]
}

// fitOffsets adds to an output's margins the best offset for each of n groups of rows, and returns these. It bisects,
// since the pinball loss has no curvature. They stay within ±3, since a group without events has no finite one.
func (f *fit) fitOffsets(k int, group []int, n int) []float64 {
	offsets := make([]float64, n)
	for step := 1.5; step > 1e-4; step /= 2 {
		f.derive(k)
		moves := make([]float64, n)
		for i, g := range group {
			moves[g] -= f.gradients[i]
		}
		for g, x := range moves {
			offsets[g] += math.Copysign(step, x)
		}
		for i, g := range group {
			f.outputs[k].margins[i] += math.Copysign(step, moves[g])
		}
		f.exponentiate(k)
	}
	return offsets
}

// setForecasts sets the effects of all forecasts, and describes them. Their penalties are 0, so training keeps them.
func (f *fit) setForecasts(l *layout, all, finished []float64) (summary string) {
	for _, s := range f.times {
		term := slices.IndexFunc(l.shapes, func(x *shape) bool { return l.Axes[x.inner].Forecast && l.Axes[x.inner].First == s.First })
		curve, course := l.shapes[term].inner-1, " stays at its long-run level"
		for i, g := range l.Groups {
			l.Groups[i].Fixed = g.Fixed || slices.ContainsFunc(s.Months, func(c uint32) bool { return g.First <= c && c < g.End })
		}
		t := newTimeline(s, &l.Axes[curve], f.places[curve], f.weights)
		for k := range f.outputs {
			if f.forecast(l, t, term, k, all, l.output(finished, k)) {
				course = " continues with its long-run slope"
			}
		}
		summary += "; beyond the training range, " + s.Name + course
	}
	return summary
}
