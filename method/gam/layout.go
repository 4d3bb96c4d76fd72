package gam

import (
	"slices"

	"parley/internal/basis"
	"parley/internal/linalg"
)

// layout says where the parameters of a model are during training. Those of one output follow each other:
// a weight for each column, the effects of the terms, and the bias. The column of a numeric axis has the
// slope of its curve's line, and the curve's effects are what it adds to that line. A layout is immutable.
type layout struct {
	*basis.Locator
	outputs    int
	each       int // parameters of an output
	shapes     []*shape
	lines      []line // of the curves, which are the first terms
	curved     []bool // by column: a numeric axis reads it
	evenLevels bool   // see pairShares
}

// newLayout returns that of a basis. raw says that slopes are in the units of their columns.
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

// output returns the parameters of one output among those of all.
func (l *layout) output(all []float64, k int) []float64 { return all[k*l.each:][:l.each] }

// effects returns those of a term among the parameters of an output.
func (l *layout) effects(w []float64, term int) []float64 {
	return w[int(l.Columns)+l.First(term):][:l.shapes[term].size]
}

// axis returns that of a curve.
func (l *layout) axis(curve int) *basis.Axis { return &l.Axes[l.shapes[curve].inner] }

// finish turns the parameters of training into those of the saved model, by key. It changes all.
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

// finishOutput makes the terms readable without changing the margins. A pair keeps only what its two features
// do not explain alone, and each curve gets its line, and the mean 0.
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

// pairShares returns the weights of an axis's nodes under which a pair gets the mean 0. With evenLevels all categories
// count alike, as in their main effect. An unseen one, which gets nothing from pairs, is then their average.
func (l *layout) pairShares(axis int) []float32 {
	a := &l.Axes[axis]
	if a.Numeric() || !l.evenLevels {
		return a.Shares
	}
	shares := slices.Repeat([]float32{1 / float32(a.End-a.First)}, a.Nodes())
	shares[a.Nodes()-1] *= float32(int(a.End-a.First) - a.Nodes() + 1) // the last node has all other categories
	return shares
}

// takeMeans subtracts from each line of a table its mean, and returns the means. Element j of line i is at
// i·lines + j·elements.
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

// addToFeature adds values at the nodes of a pair's axis to the curve or the weights of the axis's feature.
// The knots of the curve include those of the pair.
func (l *layout) addToFeature(w []float64, axis int, values []float64) {
	a := &l.Axes[axis]
	if !a.Numeric() {
		for level := range a.End - a.First {
			w[a.First+level] += values[a.NodeOf(level)]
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
