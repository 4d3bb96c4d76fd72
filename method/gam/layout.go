package gam

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/basis"
)

// layout describes the parameter vector during training. Each output's parameters are contiguous: a weight for each
// column, the effects of the terms, and the bias. The weight of a curve's column is the slope of its line, and the
// curve's effects are what it adds to that line. A layout is immutable.
type layout struct {
	*basis.Locator
	outputs int
	each    int // the number of parameters of each output
	shapes  []*shape
	lines   []line // the line of each curve; the curves are the first terms
	curved  []bool // whether each column belongs to a numeric axis
}

// newLayout returns the layout of a basis. With raw, slopes are per unit of their columns instead of per standard
// deviation.
func newLayout(b *basis.Basis, outputs int, raw bool) *layout {
	l := &layout{Locator: basis.NewLocator(b), outputs: outputs, each: int(b.Columns) + b.Effects() + 1, curved: make([]bool, b.Columns)}
	for _, t := range b.Terms {
		l.shapes = append(l.shapes, newShape(b, t.Axes))
		if a := &b.Axes[t.Axes[0]]; len(t.Axes) == 1 && !a.Forecast {
			l.lines = append(l.lines, lineOf(a, raw))
			l.curved[a.First], l.curved[a.End-1] = true, true
		}
	}
	return l
}

func (l *layout) parameters() int { return l.outputs * l.each }

// output returns the part of the parameter vector all that belongs to output k.
func (l *layout) output(all []float64, k int) []float64 { return all[k*l.each:][:l.each] }

// effects returns the part of one output's parameters w that belongs to a term.
func (l *layout) effects(w []float64, term int) []float64 {
	return w[int(l.Columns)+l.First(term):][:l.shapes[term].size]
}

// axis returns the axis of a curve.
func (l *layout) axis(curve int) *basis.Axis { return &l.Axes[l.shapes[curve].inner] }

// finish converts the parameters of training to those of the saved model, in which the outputs are interleaved. It
// overwrites all.
func (l *layout) finish(all []float64) []float32 {
	keys := make([]float32, len(all))
	for k := range l.outputs {
		w := l.output(all, k)
		l.finishOutput(w)
		for i, x := range w {
			keys[i*l.outputs+k] = float32(x)
		}
	}
	return keys
}

// finishOutput makes the terms interpretable without changing any margin ("purification"). It moves the main effects of
// each pair to its two features, adds each curve's line to the curve unless it is a trend, and moves each curve's mean
// to the bias.
func (l *layout) finishOutput(w []float64) {
	for term := len(l.lines); term < len(l.shapes) && !l.axis(term).Forecast; term++ {
		s, effects := l.shapes[term], l.effects(w, term)
		l.addToFeature(w, s.outer, takeMeans(effects, s.width, 1, l.pairShares(s.inner)))
		l.addToFeature(w, s.inner, takeMeans(effects, 1, s.width, l.pairShares(s.outer)))
	}
	bias := &w[len(w)-1]
	for curve, line := range l.lines {
		a, effects := l.axis(curve), l.effects(w, curve)
		if slope := w[a.First]; a.Trend {
			w[a.First] = slope / line.scale
			*bias -= float64(w[a.First] * line.center)
		} else {
			linalg.AddScaled(effects, line.values, slope)
			w[a.First] = 0
		}
		makeMonotone(a, effects)
		*bias += takeMeans(effects, len(effects), 1, a.Shares)[0]
	}
}

// pairShares returns the weights of an axis's nodes under which a pair is centered. Those of a number are the shares of
// the rows. All categories count equally, as they do in their main effect. An unseen category, which gets
// nothing from pairs, then behaves like their average.
func (l *layout) pairShares(axis int) []float32 {
	a := &l.Axes[axis]
	if a.Numeric() {
		return a.Shares
	}
	shares := slices.Repeat([]float32{1 / float32(a.End-a.First)}, a.Nodes())
	// The last node stands for all remaining categories.
	shares[a.Nodes()-1] *= float32(int(a.End-a.First) - a.Nodes() + 1)
	return shares
}

// takeMeans centers each row or each column of a table, and returns the means, which are weighted by shares. lines and
// elements are strides: element j of line i is table[i*lines+j*elements].
func takeMeans(table []float64, lines, elements int, shares []float32) []float64 {
	means := make([]float64, len(table)/len(shares))
	for i := range means {
		for j, share := range shares {
			means[i] += float64(float64(share) * table[i*lines+j*elements])
		}
		for j := range shares {
			table[i*lines+j*elements] -= means[i]
		}
	}
	return means
}

// addToFeature adds a main effect, given by its values at the nodes of a pair's axis, to the curve or the weights of
// that axis's feature. This is exact, since the curve's knots include the pair's.
func (l *layout) addToFeature(w []float64, axis int, values []float64) {
	a := &l.Axes[axis]
	if !a.Numeric() {
		for level := range a.End - a.First {
			w[a.First+level] += values[l.PlaceOfEntry(axis, a.First+level, 1).Node()]
		}
		return
	}
	curve := slices.IndexFunc(l.shapes, func(s *shape) bool { return l.Axes[s.inner].First == a.First })
	fine, effects := l.axis(curve), l.effects(w, curve)
	for j, x := range fine.Knots {
		p := a.PlaceOf(x)
		if effects[j] += values[p.Node()]; p.Next() > 0 {
			effects[j] += float64(p.Next() * (values[p.Node()+1] - values[p.Node()]))
		}
	}
	if fine.Nodes() > len(fine.Knots) {
		effects[len(fine.Knots)] += values[len(a.Knots)]
	}
}
