package gam

import (
	"cmp"
	"slices"

	"parley/internal/basis"
	"parley/internal/linalg"
)

// maxPaired bounds the features that pairs are made of.
const maxPaired = 64

// pairFeature is a feature that can be in pairs. Its rows are put into a few bins, in which pairs are screened.
type pairFeature struct {
	axis    int
	bins    []uint8 // of the rows
	count   int
	ordered int // leading bins that are neighbours
}

// pair is two features whose table some output has, or may get.
type pair struct {
	a, b  *pairFeature
	shape *shape // nil until it is needed
}

// newPairFeature returns the feature of an axis.
func newPairFeature(a *basis.Axis, axis int, places []basis.Place) *pairFeature {
	const orderedBins, otherBins = 8, 32
	f, bins, before := &pairFeature{axis: axis, bins: make([]uint8, len(places))}, make([]uint8, a.Nodes()+1), float32(0)
	for node := range a.Nodes() {
		switch {
		case node >= a.Chain():
			f.count = min(f.count+1, otherBins)
		case a.Chain() <= orderedBins || node == 0 || f.count < orderedBins && before+a.Shares[node]/2 > float32(f.count)/orderedBins:
			f.count++
			f.ordered++
		}
		bins[node], before = uint8(f.count-1), before+a.Shares[node]
	}
	for i, p := range places {
		f.bins[i] = bins[(p + 1<<23).Node()]
	}
	return f
}

// allPairs returns the pairs of the features that matter most to a fit.
func (f *fit) allPairs() (pairs []*pair) {
	var axes []int
	for i := range f.Axes {
		if a := &f.Axes[i]; a.Monotone == 0 && (i+1 == len(f.Axes) || f.Axes[i+1].First != a.First) {
			axes = append(axes, i)
		}
	}
	if len(axes) > maxPaired {
		sizes := f.effectSizes()
		slices.SortStableFunc(axes, func(a, b int) int { return cmp.Compare(sizes[f.Axes[b].First], sizes[f.Axes[a].First]) })
		axes = axes[:maxPaired]
	}
	// The outer axis of a pair is the one that makes the band narrowest.
	slices.SortStableFunc(axes, func(i, j int) int {
		a, b := &f.Axes[i], &f.Axes[j]
		return cmp.Or(min(a.Chain(), 2)/2-min(b.Chain(), 2)/2, b.Nodes()-a.Nodes())
	})
	var features []*pairFeature
	for _, axis := range axes {
		b := newPairFeature(&f.Axes[axis], axis, f.places[axis])
		for _, a := range features {
			if x, y := f.beside(a, b), f.beside(b, a); x != nil && y != nil {
				pairs = append(pairs, &pair{a: x, b: y})
			}
		}
		features = append(features, b)
	}
	return pairs
}

// beside returns a feature as it is in a pair with another. With a time, each category keeps its last level. Ordered
// features such as months and temperatures fit passing events instead, so a coarse time has no pair with them (nil).
func (f *fit) beside(p, other *pairFeature) *pairFeature {
	if timed := p.axis > 1 && f.Axes[p.axis-2].Forecast; timed && other.ordered <= 2 {
		return &pairFeature{p.axis - 1, p.bins, p.count, p.ordered}
	} else if timed && f.Axes[p.axis].Chain() == 3 {
		return nil
	}
	return p
}

// effectSizes returns about the variance of each feature's effects, by its first column.
func (f *fit) effectSizes() map[uint32]float64 {
	sizes := map[uint32]float64{}
	for _, o := range f.outputs {
		curves := make([][]float64, len(f.lines))
		for curve, line := range f.lines {
			curves[curve] = make([]float64, len(line.values))
			linalg.AddScaled(curves[curve], line.values, o.lines.w[1+curve])
		}
		for _, t := range o.terms {
			linalg.AddScaled(curves[t.curve], t.w, 1)
		}
		for curve, w := range curves {
			a := f.axis(curve)
			takeMeans(w, len(w), 1, a.Shares)
			for j, x := range w {
				sizes[a.First] += float64(float64(x*x) * float64(a.Shares[j]))
			}
		}
		for _, g := range f.Groups {
			for c, x := range o.columns[g.First:g.End] {
				sizes[g.First] += float64(float64(x*x)*float64(f.byColumn.count(g.First+uint32(c)))) / float64(f.rows())
			}
		}
	}
	return sizes
}

// promise estimates the log of the Bayes factor of a pair from the gradients and Hessians of rows, summed in its
// bins (Lou, Caruana, Gehrke and Hooker, 2013). Neighbouring bins are merged too, which finds weak smooth effects.
func (p *pair) promise(sums [][2]float64, rows [][2]float64, dispersion float64) (best float64) {
	a, b := *p.a, *p.b
	clear(sums[:a.count*b.count])
	outer, inner, width := a.bins[:len(rows)], b.bins[:len(rows)], b.count
	for i := range rows {
		c := &sums[int(outer[i])*width+int(inner[i])]
		c[0] += rows[i][0]
		c[1] += rows[i][1]
	}
	for {
		cells, total := sums[:a.count*b.count], 0.0
		for _, c := range cells {
			total += c[1]
		}
		var chiSquare, freedom float64
		for _, c := range cells {
			inverse := 1 / (c[1] + float64(0.05*total)/float64(len(cells)) + 1e-100)
			chiSquare, freedom = chiSquare+float64(float64(c[0]*c[0])*inverse), freedom+float64(c[1]*inverse)
		}
		freedom = float64(freedom*float64((a.count-1)*(b.count-1))) / float64(len(cells)) // the rest is the features' own
		if chiSquare /= dispersion; freedom > 0 && chiSquare > freedom {
			best = max(best, (chiSquare-freedom-float64(freedom*linalg.Log(chiSquare/freedom)))/2)
		}
		if a.ordered <= 2 && b.ordered <= 2 {
			return best
		}
		a, b = halve(cells, a, b)
	}
}

// halve merges neighbouring bins in place, and returns the features with their new bins.
func halve(cells [][2]float64, a, b pairFeature) (pairFeature, pairFeature) {
	bin := func(f *pairFeature, i int) int {
		switch {
		case f.ordered <= 2:
			return i
		case i < f.ordered:
			return i / 2
		}
		return i - f.ordered/2
	}
	width := bin(&b, b.count-1) + 1
	for i := range a.count {
		for j := range b.count {
			c := cells[i*b.count+j]
			cells[i*b.count+j] = [2]float64{}
			to := &cells[bin(&a, i)*width+bin(&b, j)]
			to[0], to[1] = to[0]+c[0], to[1]+c[1]
		}
	}
	for _, f := range []*pairFeature{&a, &b} {
		f.count, f.ordered = bin(f, f.count-1)+1, bin(f, f.ordered-1)+1
	}
	return a, b
}

// proposal is a pair that an output may get.
type proposal struct {
	pair, output int
	promise      float64
}

// screen returns the most promising pairs that the outputs lack, up to so many of each, the best first.
func (f *fit) screen(pairs []*pair, each int) (all []proposal) {
	sums, rows := make([][2]float64, 64*64), make([][2]float64, f.rows())
	for k, o := range f.outputs {
		f.derive(k)
		for i := range rows {
			rows[i] = [2]float64{f.gradients[i], f.fresh[i]}
		}
		var own []proposal
		for i, p := range pairs {
			if slices.ContainsFunc(o.terms, func(t *term) bool { return t.pair == p }) {
				continue
			}
			if x := p.promise(sums, rows, o.dispersion); x > 1 {
				own = append(own, proposal{i, k, x})
			}
		}
		slices.SortStableFunc(own, byPromise)
		all = append(all, own[:min(each, len(own))]...)
	}
	slices.SortStableFunc(all, byPromise)
	return all
}

func byPromise(a, b proposal) int { return cmp.Compare(b.promise, a.promise) }

// propose gives the outputs new pairs, which the next sweep accepts or rejects. The model has no more than
// limit distinct pairs then.
func (f *fit) propose(pairs []*pair, proposals []proposal, limit int) {
	has, effects := map[*pair]bool{}, f.Effects()
	for _, p := range f.pairs() {
		has[p], effects = true, effects+p.shape.size
	}
	for _, x := range proposals {
		p := pairs[x.pair]
		if !has[p] {
			if len(has) >= limit || (effects+p.shape.size)*len(f.outputs) > maxEffects {
				continue
			}
			has[p], effects = true, effects+p.shape.size
		}
		o := f.outputs[x.output]
		o.terms = append(o.terms, &term{part: part{class: pairParts, w: make([]float64, p.shape.size)}, shape: p.shape, curve: -1, pair: p})
	}
}

// pairs returns those that some output has.
func (f *fit) pairs() (pairs []*pair) {
	for _, o := range f.outputs {
		for _, t := range o.terms {
			if t.pair != nil && !slices.Contains(pairs, t.pair) {
				pairs = append(pairs, t.pair)
			}
		}
	}
	return pairs
}
