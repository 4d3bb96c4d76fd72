package gam

import (
	"parley/internal/numeric/basis"
	"parley/internal/param"
)

// layout describes the parameter vector of the search and of a pass. Each output's parameters are contiguous: a weight
// for each column, and then the tail, which has the effects of the terms and the bias. The weight of a curve's column
// is the slope of its line, and the curve's effects are what it adds to that line. The keys of the ranges and of the
// saved model have the same order, but their outputs are interleaved. A layout is immutable.
type layout struct {
	*basis.Locator
	outputs int
	columns int // the number of columns with a weight: all, except in the result of narrowed
	each    int // the number of parameters of each output
	shapes  []*shape
	lines   []line // the line of each curve; the curves are the first terms
	curved  []bool // whether each column belongs to a numeric axis
}

// newLayout returns the layout of a basis. With raw, slopes are per unit of their columns instead of per standard
// deviation.
func newLayout(b *basis.Basis, outputs int, raw bool) *layout {
	l := &layout{Locator: basis.NewLocator(b), outputs: outputs, columns: int(b.Columns)}
	l.each, l.curved = l.columns+b.Effects()+1, make([]bool, b.Columns)
	for _, t := range b.Terms {
		l.shapes = append(l.shapes, newShape(b, t.Axes))
		if a := &b.Axes[t.Axes[0]]; len(t.Axes) == 1 && !a.Forecast {
			l.lines = append(l.lines, lineOf(a, raw))
			l.curved[a.First], l.curved[a.End-1] = true, true
		}
	}
	return l
}

// narrowed returns the layout of a worker, which has only so many parameters since it lacks some columns.
func (l *layout) narrowed(parameters int) *layout {
	own := *l
	own.each = parameters / l.outputs
	own.columns -= l.each - own.each
	return &own
}

func (l *layout) parameters() int { return l.outputs * l.each }

// output returns the part of the parameter vector all that belongs to output k.
func (l *layout) output(all []float64, k int) []float64 { return all[k*l.each:][:l.each] }

// effects returns the part of one output's parameters w that belongs to a term.
func (l *layout) effects(w []float64, term int) []float64 { return l.inTail(w[l.columns:], term) }

// inTail is effects for the tail alone.
func (l *layout) inTail(tail []float64, term int) []float64 {
	return tail[l.First(term):][:l.shapes[term].size]
}

// firstKey returns the first key of a term's effects.
func (l *layout) firstKey(term int) param.Key {
	return param.Key((int(l.Columns) + l.First(term)) * l.outputs)
}

// axis returns the axis of a curve.
func (l *layout) axis(curve int) *basis.Axis { return &l.Axes[l.shapes[curve].inner] }

// slopeColumns returns the column of each curve, whose weight is its slope.
func (l *layout) slopeColumns() (columns []uint32) {
	for curve := range l.lines {
		columns = append(columns, l.axis(curve).First)
	}
	return columns
}

// links returns the off-diagonal entries of a stencil that a term's Hessian can have.
func (s *shape) links() []int {
	switch len(s.numeric) {
	case 0:
		return nil
	case 1:
		return []int{s.along()}
	}
	return []int{1, 2, 3, 4}
}

// linksOf returns which of the Hessians' off-diagonal entries belong to the terms within a span of keys. They are
// ordered by term, output, node and shape.links.
func (l *layout) linksOf(keys param.Span) (from, to int) {
	for term, s := range l.shapes {
		first, n := l.firstKey(term), l.outputs*s.size*len(s.links())
		if first < keys.Lo {
			from += n
		}
		if first < keys.Hi {
			to += n
		}
	}
	return from, to
}
