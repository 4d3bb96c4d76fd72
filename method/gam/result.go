package gam

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/param"
	"parley/internal/plan"
)

// result returns the basis and the parameters of the fit to all rows of the sample.
func (s *search) result() *plan.AdditiveSearch {
	f := s.fits[0]
	pairs := f.pairs()
	b, axes := f.basisWith(pairs)
	// Training starts near the optimum, so it can afford a sharper kink in the pinball loss than the search.
	b.Unit, b.Smoothing = float64(rounded(s.unit())), f.smoothing/8
	l := newLayout(b, len(f.outputs), s.plan.Job.Model.RawPenalty)

	all := make([]float64, l.parameters())
	for k, o := range f.outputs {
		w := l.output(all, k)
		for i, column := range f.searched {
			w[column] = o.columns[i]
		}
		w[len(w)-1], b.Slopes = o.lines.w[0], append(b.Slopes, rounded(f.strength(&o.lines)))
		for curve := range l.lines {
			w[l.axis(curve).First] = o.lines.w[1+curve]
		}
		for g := range o.groups {
			b.Groups[g].Penalties = append(b.Groups[g].Penalties, rounded(f.strength(&o.groups[g])))
		}
		for _, t := range o.terms {
			index := t.curve
			if t.pair != nil {
				index = len(l.lines) + slices.Index(pairs, t.pair)
			}
			copy(l.effects(w, index), t.w)
			b.Terms[index].Penalties[k] = rounded(f.strength(&t.part))
		}
	}
	for i, a := range axes { // renumber the rows' places in place, since the search no longer needs its own axes
		f.places[i] = f.places[a]
	}
	found := &plan.AdditiveSearch{Basis: b, Summary: s.summary(len(l.lines), len(pairs))}
	if len(f.times) == 0 { // no forecast needs the parameters in both forms, which saves a copy of a large model
		found.Start = l.encodeStart(all)
		l.setImportance(all, f.design, s.plan.Scaling.LabelScale)
		return found
	}
	finished := slices.Clone(all)
	l.setImportance(finished, f.design, s.plan.Scaling.LabelScale)
	s.setForecasts(found, l, all, finished)
	found.Start = l.encodeStart(all)
	return found
}

// encodeStart returns the parameters of training as the starting point of the ranges. It leaves out the columns whose
// weights are all 0.
func (l *layout) encodeStart(all []float64) plan.SparseWeights {
	var e plan.WeightEncoder
	for i := range l.each {
		keep := i >= l.columns
		for k := 0; k < l.outputs && !keep; k++ {
			keep = all[k*l.each+i] != 0
		}
		for k := 0; k < l.outputs && keep; k++ {
			e.Add(param.Key(i*l.outputs+k), float32(all[k*l.each+i]))
		}
	}
	return e.Weights
}

func (s *search) summary(curves, pairs int) string {
	text := fmt.Sprintf("%d curves and %d pairs", curves, pairs)
	if curves+pairs == 0 {
		text = "the model is linear, with a penalty for each feature"
	}
	text += fmt.Sprintf(", chosen on %d rows and validated on %d of them", s.fits[0].rows(), s.validated)
	if split := s.plan.Job.Data.Split; split != nil {
		text += ", split by " + split.Column()
	} else if times := s.fits[0].times; len(times) > 0 && times[0].Time {
		text += " at random (to predict later dates, set data.split.time)"
	}
	return text
}

// basisWith returns the basis that has the curves, the given pairs and the forecasts. axes maps each of its axes to the
// index of that axis in the search. Unused categorical axes are kept too, since their shares describe the data.
func (f *fit) basisWith(pairs []*pair) (b *basis.Basis, axes []int) {
	terms := buffer.Map(f.Terms, func(t basis.Term) []int { return t.Axes })
	for _, p := range pairs {
		terms = append(terms, []int{p.a.axis, p.b.axis})
	}
	b = &basis.Basis{Columns: f.Columns, Groups: slices.Clone(f.Groups)}
	for i, a := range f.Axes {
		if a.Forecast {
			terms = append(terms, []int{i})
		}
		if !a.Numeric() || slices.ContainsFunc(terms, func(t []int) bool { return slices.Contains(t, i) }) {
			b.Axes, axes = append(b.Axes, a), append(axes, i)
		}
	}
	for _, from := range terms {
		t := basis.Term{Penalties: make([]float32, len(f.outputs))}
		t.Axes = buffer.Map(from, func(a int) int { return slices.Index(axes, a) })
		b.Terms = append(b.Terms, t)
	}
	return b, axes
}

// setImportance sets the importance of each term and group: the mean absolute deviation of its contribution to the
// margin, over the first rows of the sample. unit converts margins to the unit of the labels. It applies finishOutput
// to all, in place.
func (l *layout) setImportance(all []float64, d *design, unit float64) {
	values := make([]float64, min(d.rows(), 1<<13))
	terms, groups := make([]float64, len(l.Terms)), make([]float64, len(l.Groups))
	for k := range l.outputs {
		w := l.output(all, k)
		l.finishOutput(w)
		for i, s := range l.shapes {
			effects := l.effects(w, i)
			if i < len(l.lines) { // a trend keeps its slope outside of its effects, so add it back
				linalg.AddScaled(effects, l.lines[i].values, w[l.axis(i).First]*l.lines[i].scale)
			}
			clear(values)
			s.addTo(values, d, 0, s.toCells(nil, effects))
			terms[i] += meanDeviation(values, d.weights)
		}
		for i, g := range l.Groups {
			for row := range values {
				columns, x := d.row(row)
				first, _ := slices.BinarySearch(columns, g.First)
				values[row] = 0
				for j := first; j < len(columns) && columns[j] < g.End; j++ {
					values[row] += float64(w[columns[j]] * float64(x[j]))
				}
			}
			groups[i] += meanDeviation(values, d.weights)
		}
	}
	for i, x := range terms {
		l.Terms[i].Importance = rounded(x * unit / float64(l.outputs))
	}
	for i, x := range groups {
		l.Groups[i].Importance = rounded(x * unit / float64(l.outputs))
	}
}

// meanDeviation returns the weighted mean distance of values from their mean.
func meanDeviation(values, weights []float64) (deviation float64) {
	weights = weights[:len(values)]
	total := linalg.Sum(weights)
	mean := linalg.Dot(values, weights) / total
	for i, x := range values {
		deviation += float64(math.Abs(x-mean) * weights[i])
	}
	return deviation / total
}

// rounded rounds x to four significant digits, which keeps the JSON of a basis short. A positive x stays positive and
// within the range of float32. Anything else becomes 0.
func rounded(x float64) float32 {
	if !(x > 0) {
		return 0
	}
	y, _ := strconv.ParseFloat(strconv.FormatFloat(max(1e-36, min(x, 1e36)), 'e', 3, 64), 32)
	return float32(y)
}
