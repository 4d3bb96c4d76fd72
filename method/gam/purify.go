package gam

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/trainer"
)

// Purification makes the terms interpretable without changing the margin of any training row. It moves the main effects
// of each pair to its two features, adds each curve's line to the curve unless it is a trend, and moves each curve's
// mean to the bias. That mixes the parameters of several ranges, so it is done by whoever reads the model from them.

// purified is what the purification of one output does to the weights of the columns.
type purified struct {
	slopes []float64   // the new weight of each curve's column
	mains  [][]float64 // for each axis, what is added to the weights of the categories at its nodes, or nil
}

// Finish implements trainer.Finisher. It purifies the parameters of the ranges.
func (l *layout) Finish(tail []float32, scan trainer.ColumnScan) (func(first uint32, columns []float32), error) {
	slopes, err := l.readSlopes(scan)
	if err != nil {
		return nil, err
	}
	changes := make([]purified, l.outputs)
	for k := range changes {
		own := gatherStrided(nil, tail[k:], l.outputs)
		changes[k] = l.purify(own, gatherStrided(nil, slopes[min(k, len(slopes)):], l.outputs))
		scatterStrided(tail[k:], own, l.outputs)
	}
	return func(first uint32, columns []float32) {
		for k, p := range changes {
			applyPurified(l, p, first, columns[min(k, len(columns)):], l.outputs)
		}
	}, nil
}

// readSlopes returns the weights of the curves' columns, with the outputs interleaved.
func (l *layout) readSlopes(scan trainer.ColumnScan) (slopes []float32, err error) {
	wanted, first := l.slopeColumns(), 0
	if len(wanted) == 0 {
		return nil, nil
	}
	slopes = make([]float32, len(wanted)*l.outputs)
	err = scan(func(columns []float32) {
		for curve, column := range wanted {
			if at := int(column)*l.outputs - first; 0 <= at && at < len(columns) {
				copy(slopes[curve*l.outputs:], columns[at:][:l.outputs])
			}
		}
		first += len(columns)
	})
	return slopes, err
}

// finishOutput purifies all parameters of one output in place.
func (l *layout) finishOutput(w []float64) {
	slopes := buffer.Map(l.slopeColumns(), func(column uint32) float64 { return w[column] })
	applyPurified(l, l.purify(w[l.columns:], slopes), 0, w[:l.columns], 1)
}

// purify changes the tail and the slopes of one output in place.
func (l *layout) purify(tail, slopes []float64) purified {
	p := purified{slopes: slopes, mains: make([][]float64, len(l.Axes))}
	addToFeature := func(axis int, values []float64) {
		switch {
		case l.Axes[axis].Numeric():
			l.addToCurve(tail, axis, values)
		case p.mains[axis] == nil:
			p.mains[axis] = values
		default:
			linalg.AddScaled(p.mains[axis], values, 1)
		}
	}
	for term := len(l.lines); term < len(l.shapes) && !l.axis(term).Forecast; term++ {
		s, effects := l.shapes[term], l.inTail(tail, term)
		addToFeature(s.outer, takeMeans(effects, s.width, 1, l.pairShares(s.inner)))
		addToFeature(s.inner, takeMeans(effects, 1, s.width, l.pairShares(s.outer)))
	}
	bias := &tail[len(tail)-1]
	for curve, line := range l.lines {
		a, effects := l.axis(curve), l.inTail(tail, curve)
		if a.Trend {
			slopes[curve] /= line.scale
			*bias -= float64(slopes[curve] * line.center)
		} else {
			linalg.AddScaled(effects, line.values, slopes[curve])
			slopes[curve] = 0
		}
		makeMonotone(a, effects)
		*bias += takeMeans(effects, len(effects), 1, a.Shares)[0]
	}
	return p
}

// applyPurified changes one output's weights of the columns from first on, which are stride apart.
func applyPurified[T float32 | float64](l *layout, p purified, first uint32, weights []T, stride int) {
	end := first + uint32((len(weights)+stride-1)/stride)
	for curve, slope := range p.slopes {
		if column := l.axis(curve).First; first <= column && column < end {
			weights[int(column-first)*stride] = T(slope)
		}
	}
	for axis, values := range p.mains {
		a := &l.Axes[axis]
		for column := max(first, a.First); values != nil && column < min(end, a.End); column++ {
			w := &weights[int(column-first)*stride]
			*w = T(float64(*w) + values[l.PlaceOfEntry(axis, column, 1).Node()])
		}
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

// addToCurve adds a main effect, given by its values at the nodes of a pair's numeric axis, to the curve of that axis's
// feature. This is exact, since the curve's knots include the pair's.
func (l *layout) addToCurve(tail []float64, axis int, values []float64) {
	a := &l.Axes[axis]
	curve := slices.IndexFunc(l.shapes, func(s *shape) bool { return l.Axes[s.inner].First == a.First })
	fine, effects := l.axis(curve), l.inTail(tail, curve)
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
