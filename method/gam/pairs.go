package gam

import (
	"cmp"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/basis"
)

// maxPaired limits the number of features among which pairs are sought, since the work grows with its square.
const maxPaired = 64

// maxRowChiSquare limits what a single row of a regression adds to the χ² statistic of a pair. Without it, an outlier
// makes a pair look promising merely because it is alone in one of its cells.
const maxRowChiSquare = 9

// maxBins limits the bins of a pairFeature. Further categories share the last one.
const maxBins = 32

// pairFeature is a feature that can be in pairs. To screen candidate pairs quickly, its values are grouped into a few
// bins.
type pairFeature struct {
	axis    int
	bins    []uint8 // the bin of each row
	count   int
	ordered int // the number of leading bins that are ordered; the others are unordered categories
}

// pair is two features whose interaction is a term of some output, or a candidate for one.
type pair struct {
	a, b  *pairFeature
	shape *shape // nil until it is needed
}

// newPairFeature bins the rows by their places on an axis. Ordered nodes are merged into bins of about equal weight.
func newPairFeature(a *basis.Axis, axis int, places []basis.Place) *pairFeature {
	const orderedBins = 8
	f, bins, before := &pairFeature{axis: axis, bins: make([]uint8, len(places))}, make([]uint8, a.Nodes()+1), float32(0)
	for node := range a.Nodes() {
		switch {
		case node >= a.Chain():
			f.count = min(f.count+1, maxBins)
		case a.Chain() <= orderedBins || node == 0 || f.count < orderedBins && before+a.Shares[node]/2 > float32(f.count)/orderedBins:
			f.count++
			f.ordered++
		}
		bins[node], before = uint8(f.count-1), before+a.Shares[node]
	}
	for i, p := range places {
		// Adding half of a node's width rounds the place to the nearest node.
		f.bins[i] = bins[(p + 1<<23).Node()]
	}
	return f
}

// allPairs returns the candidate pairs: all those among the maxPaired features with the largest effects.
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
	// Order the axes so that each pair's outer axis is the one that gives its Hessian the narrowest band.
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

// beside returns the form that feature p takes in a pair with other, which differs only if p is a time. Paired with a
// categorical feature, a time uses the axis on which each category keeps its last level beyond the training range.
// Paired with an ordered feature, such as a month or a temperature, it would fit transient events, so a time with only
// three knots gets no such pair, and beside returns nil.
func (f *fit) beside(p, other *pairFeature) *pairFeature {
	if timed := p.axis > 1 && f.Axes[p.axis-2].Forecast; timed && other.ordered <= 2 {
		return &pairFeature{p.axis - 1, p.bins, p.count, p.ordered}
	} else if timed && f.Axes[p.axis].Chain() == 3 {
		return nil
	}
	return p
}

// effectSizes estimates the variance of each feature's main effect. The result is keyed by the feature's first column.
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
		for i, g := range f.searchedGroups {
			for c, x := range o.columns[g.First:g.End] {
				sizes[f.Groups[i].First] += float64(float64(x*x)*float64(f.byColumn.count(g.First+uint32(c)))) / float64(f.rows())
			}
		}
	}
	return sizes
}

// pairsAtOnce is the number of pairs whose tables are filled in one pass. Consecutive rows often fall into the same cell
// of a table, where each addition waits for the previous one. Those of different tables overlap.
const pairsAtOnce = 4

// batches divides pairs into runs of up to pairsAtOnce that have the same second feature. It returns where each run
// begins, and then the number of pairs.
func batches(pairs []*pair) (bounds []int) {
	first := 0
	for i, p := range pairs {
		if i == 0 || i-first == pairsAtOnce || p.b != pairs[first].b {
			first = i
			bounds = append(bounds, i)
		}
	}
	return append(bounds, len(pairs))
}

// binSums has the sums of a batch of pairs: by the bin of their common second feature, by pair, and by the bin of its
// first feature. The spare cell keeps the tables from competing for the same sets of the cache.
type binSums [maxBins][pairsAtOnce][maxBins + 1][2]float64

// sumBins returns a table for each pair of a batch, with the sums of the rows by the bins of its features.
func sumBins(pairs []*pair, rows [][2]float64) (tables [][][2]float64) {
	var sums binSums
	first := func(k int) []uint8 { return pairs[k%len(pairs)].a.bins }
	sums.add(rows, pairs[0].b.bins, first(0), first(1), first(2), first(3))
	for k, p := range pairs {
		table := make([][2]float64, 0, p.a.count*p.b.count)
		for i := range p.a.count {
			for j := range p.b.count {
				table = append(table, sums[j][k][i])
			}
		}
		tables = append(tables, table)
	}
	return tables
}

// add is not inlined, so that its variables stay in registers. The remainders change no bin, but spare the checks of
// the indexes.
//
//go:noinline
func (s *binSums) add(rows [][2]float64, second, a, b, c, d []uint8) {
	n := len(rows)
	second, a, b, c, d = second[:n], a[:n], b[:n], c[:n], d[:n]
	for i := range rows {
		g, h := rows[i][0], rows[i][1]
		own := &s[second[i]%maxBins]
		add := func(cell *[2]float64) {
			cell[0] += g
			cell[1] += h
		}
		add(&own[0][a[i]%maxBins])
		add(&own[1][b[i]%maxBins])
		add(&own[2][c[i]%maxBins])
		add(&own[3][d[i]%maxBins])
	}
}

// promise estimates the log Bayes factor in favor of adding the pair, from the rows' gradients and Hessians summed in a
// table of its features' bins (Lou, Caruana, Gehrke and Hooker, 2013). It also tries coarser tables, which reveal weak
// but smooth effects, and returns the best result.
func (p *pair) promise(sums [][2]float64, dispersion float64) (best float64) {
	a, b := *p.a, *p.b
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
		// Subtract the degrees of freedom of the two main effects.
		freedom = float64(freedom*float64((a.count-1)*(b.count-1))) / float64(len(cells))
		if chiSquare /= dispersion; freedom > 0 && chiSquare > freedom {
			// This is the log Bayes factor of a χ² statistic under the normal prior whose variance suits it best.
			best = max(best, (chiSquare-freedom-float64(freedom*linalg.Log(chiSquare/freedom)))/2)
		}
		if a.ordered <= 2 && b.ordered <= 2 {
			return best
		}
		a, b = halve(cells, a, b)
	}
}

// halve merges each two adjacent ordered bins of a table, in place, and returns the features with their new bin counts.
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

// proposal is a pair that screening suggests for one output.
type proposal struct {
	pair, output int
	promise      float64
}

// screen returns the most promising pairs that the outputs do not have yet, best first. It returns at most each pairs
// per output.
func (f *fit) screen(pairs []*pair, each int) (all []proposal) {
	rows := make([][2]float64, f.rows())
	bounds := batches(pairs)
	for k, o := range f.outputs {
		f.derive(k)
		for i, g := range f.gradients {
			rows[i] = [2]float64{g, f.fresh[i]}
			if !f.likelihood {
				rows[i][1] = max(f.fresh[i], g*g/(maxRowChiSquare*o.dispersion))
			}
		}
		own := make([]proposal, len(pairs))
		parallel.Do(len(bounds)-1, len(pairs)*len(rows), func(batch int) {
			lo, hi := bounds[batch], bounds[batch+1]
			tables := sumBins(pairs[lo:hi], rows)
			for i := lo; i < hi; i++ {
				if !slices.ContainsFunc(o.terms, func(t *term) bool { return t.pair == pairs[i] }) {
					own[i] = proposal{i, k, pairs[i].promise(tables[i-lo], o.dispersion)}
				}
			}
		})
		own = slices.DeleteFunc(own, func(x proposal) bool { return !(x.promise > 1) })
		slices.SortStableFunc(own, byPromise)
		all = append(all, own[:min(each, len(own))]...)
	}
	slices.SortStableFunc(all, byPromise)
	return all
}

func byPromise(a, b proposal) int { return cmp.Compare(b.promise, a.promise) }

// propose adds the proposed pairs to their outputs on trial; the next sweep keeps or rejects them. It skips those that
// would give the model more than limit distinct pairs, or more than maxEffects effects.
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

// pairs returns the distinct pairs that are in at least one output.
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
