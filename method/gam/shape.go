package gam

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
)

// shape is the geometry of a term and its penalty matrix. It is immutable.
//
// The penalty of a curve is the sum of the squared differences between adjacent nodes, each divided by their distance,
// which corresponds to a random-walk prior. The penalty of a pair is the Kronecker product of two such matrices. The
// Hessian and the penalty are thus band matrices with the same structure.
type shape struct {
	outer, inner int // the indexes of the axes; outer is -1 for a curve
	size, width  int // the number of nodes of the term, and of its inner axis
	band         int // the number of nonzero diagonals above the main one
	prior        []stencil
	// own is the penalty matrix prior without its anchors, and rank is its rank. It leaves unpenalized what other parts
	// can also express: the level of a curve, and the main effects of a pair. The penalty's strength is estimated with
	// it.
	own      []stencil
	rank     int
	monotone int
	// numeric lists the term's numeric axes. On the others every row is exactly at a node.
	numeric []int
}

// An anchor pins the random walk at the median node of an axis. These are its prior variances there, relative to a
// variance of 1 for a walk along the whole axis. A pair is held near 0 along its medians, which leaves main effects to
// the curves. A curve's level is nearly free.
const pairAnchor, curveAnchor = 0.1, 100.0

func newShape(b *basis.Basis, axes []int) *shape {
	inner := &b.Axes[axes[len(axes)-1]]
	s := &shape{outer: -1, inner: axes[len(axes)-1], width: inner.Nodes(), band: 1, monotone: inner.Monotone}
	a, c, anchor := chain{diagonal: []float64{1}, next: []float64{0}, median: -1, rank: 1}, chainOf(inner), curveAnchor
	if len(axes) == 2 {
		if s.outer, a, anchor = axes[0], chainOf(&b.Axes[axes[0]]), pairAnchor; b.Axes[s.outer].Chain() > 1 {
			s.band = s.width + 1
		}
	}
	s.numeric = slices.DeleteFunc(slices.Clone(axes), func(axis int) bool { return !b.Axes[axis].Numeric() })
	s.size, s.rank, s.own = len(a.diagonal)*s.width, a.rank*c.rank, kronecker(a, c)
	if a.median < 0 && c.median < 0 { // all nodes are unordered, so the matrices are diagonal and need no anchor
		s.band, s.prior = 0, s.own
		return s
	}
	for _, x := range []chain{a, c} {
		if x.median >= 0 {
			x.diagonal[x.median] += 1 / anchor
		}
	}
	s.prior = kronecker(a, c)
	return s
}

// chain is the tridiagonal penalty matrix of one axis. Its leading, ordered nodes form a random walk, and each other
// node has an independent ridge penalty.
type chain struct {
	diagonal, next []float64
	median, rank   int // the median node, or -1 if no nodes are ordered; the rank of the matrix
}

func chainOf(a *basis.Axis) chain {
	n, linked := a.Nodes(), a.Chain()
	c := chain{diagonal: make([]float64, n), next: make([]float64, n), median: -1, rank: n}
	if linked > 0 {
		c.median, c.rank = median(a), n-1
	}
	for j := range n {
		if j+1 < linked {
			weight := 1 / distance(a, j)
			c.diagonal[j], c.diagonal[j+1], c.next[j] = c.diagonal[j]+weight, weight, -weight
		} else if j >= linked {
			c.diagonal[j] = 1
		}
	}
	return c
}

func kronecker(outer, inner chain) []stencil {
	product := make([]stencil, 0, len(outer.diagonal)*len(inner.diagonal))
	for i, x := range outer.diagonal {
		next, before := outer.next[i], 0.0
		for j, y := range inner.diagonal {
			product = append(product, stencil{x * y, x * inner.next[j], next * before, next * y, next * inner.next[j]})
			before = inner.next[j]
		}
	}
	return product
}

// distance returns the distance between the nodes j and j+1, as a fraction of the whole axis. Knots are near quantiles,
// so it is mostly a difference of ranks, which skew does not affect.
func distance(a *basis.Axis, j int) float64 {
	steps := float64(a.Chain() - 1)
	switch {
	case !a.Numeric():
		return 1 / steps
	case a.Trend && steps == 1: // the feature is linear: a huge penalty leaves its whole effect to the slope
		return 1e-6
	}
	gap := (float64(a.Knots[j+1]) - float64(a.Knots[j])) / (float64(a.Knots[len(a.Knots)-1]) - float64(a.Knots[0]))
	return (1-rawShare)/steps + float64(rawShare*gap)
}

// median returns the weighted median of an axis's ordered nodes.
func median(a *basis.Axis) int {
	rest := 0.0
	for _, x := range a.Shares[:a.Chain()] {
		rest += float64(x)
	}
	rest /= 2
	for j, x := range a.Shares[:a.Chain()] {
		if rest -= float64(x); rest <= 0 {
			return j
		}
	}
	return 0
}

// offsets returns, for each entry of a stencil, how far its column is to the right of the diagonal.
func (s *shape) offsets() [5]int { return [5]int{0, 1, s.width - 1, s.width, s.width + 1} }

// entries returns the number of leading entries of a stencil that are within the band.
func (s *shape) entries() int { return [...]int{1, 2, 5}[min(s.band, 2)] }

// times sets dst to the product of a matrix and x.
func (s *shape) times(dst []float64, m []stencil, x []float64) {
	for i := range dst {
		dst[i] = m[i][0] * x[i]
	}
	offsets := s.offsets()
	for e := 1; e < s.entries(); e++ {
		for i, j := 0, offsets[e]; j < len(dst); i, j = i+1, j+1 {
			dst[i] += float64(m[i][e] * x[j])
			dst[j] += float64(m[i][e] * x[i])
		}
	}
}

// roughness returns xᵀ·prior·x, which is a term's penalty before it is multiplied by its strength.
func (s *shape) roughness(prior []stencil, x []float64) (sum float64) {
	for i, v := range x {
		sum += float64(float64(prior[i][0]*v) * v)
	}
	offsets := s.offsets()
	for e := 1; e < s.entries(); e++ {
		for i, v := range x[min(offsets[e], len(x)):] {
			sum += float64(float64(2*prior[i][e]*x[i]) * v)
		}
	}
	return sum
}

// factor is the L·D·Lᵀ factorization of a band matrix. Row i of rows has D[i], followed by column i of L below the
// diagonal.
type factor struct {
	*shape
	rows []float64
}

// factorize factorizes hessian + penalty·prior into f. If tied[i] is set, a very large penalty keeps node i+1 equal to
// node i.
func (f *factor) factorize(s *shape, hessian, prior []stencil, penalty float64, tied []bool) {
	n, offsets := s.band+1, s.offsets()
	f.shape, f.rows = s, buffer.Zeros(f.rows, (s.size+n)*n)
	ridge, stiff := 0.0, 0.0
	for i := range hessian {
		ridge += float64(1e-10 * hessian[i][0]) // keeps the matrix definite if a node has no rows and no prior
	}
	for e := range s.entries() {
		rows := f.rows[offsets[e]:]
		for i := range hessian {
			rows[i*n] += hessian[i][e] + float64(penalty*prior[i][e])
		}
	}
	ridge /= float64(s.size)
	for i := range hessian {
		f.rows[i*n] += ridge
		stiff += float64(1e5 * f.rows[i*n])
	}
	for i, is := range tied {
		if is {
			f.rows[i*n], f.rows[i*n+1], f.rows[(i+1)*n] = f.rows[i*n]+stiff, f.rows[i*n+1]-stiff, f.rows[(i+1)*n]+stiff
		}
	}
	for i := range s.size {
		row := f.rows[i*n:][:n]
		row[0] = max(row[0], float64(1e-12*hessian[i][0])+1e-100) // only rounding errors can make a pivot this small
		inverse := 1 / row[0]
		for d := 1; d < n; d++ {
			l, from := float64(row[d]*inverse), row[d:]
			to := f.rows[(i+d)*n:][:len(from)]
			for e, x := range from {
				to[e] -= float64(l * x)
			}
			row[d] = l
		}
	}
}

// solve replaces x by the solution of the factorized system.
func (f *factor) solve(x []float64) {
	n := f.band + 1
	for i := range x {
		later := x[i+1 : min(len(x), i+n)]
		for d, l := range f.rows[i*n+1:][:len(later)] {
			later[d] -= float64(l * x[i])
		}
	}
	for i := len(x) - 1; i >= 0; i-- {
		later, sum := x[i+1:min(len(x), i+n)], x[i]/f.rows[i*n]
		for d, l := range f.rows[i*n+1:][:len(later)] {
			sum -= float64(l * later[d])
		}
		x[i] = sum
	}
}

// logDeterminant returns the logarithm of the determinant of the factorized matrix.
func (f *factor) logDeterminant() (sum float64) {
	for i := range f.size {
		sum += linalg.Log(f.rows[i*(f.band+1)])
	}
	return sum
}

// trace returns trace(A⁻¹·m), where A is the factorized matrix. That needs only the band of A⁻¹ (Takahashi, Fagan and
// Chen, 1973), which overwrites the factorization.
func (f *factor) trace(m []stencil) (trace float64) {
	n, offsets := f.band+1, f.offsets()
	var space [2 * (basis.MaxNodes + 2)]float64
	l, z := space[:n], space[n:2*n]
	for i := f.size - 1; i >= 0; i-- {
		row := f.rows[i*n:][:n]
		copy(l, row)
		clear(z)
		for d := 1; d < n; d++ {
			ls, zs := l[d:], z[d:]
			known, own := f.rows[(i+d)*n:][:len(ls)], ls[0]
			zs = zs[:len(ls)]
			sum := float64(known[0] * own)
			for e := 1; e < len(known); e++ {
				sum += float64(known[e] * ls[e])
				zs[e] -= float64(known[e] * own)
			}
			zs[0] -= sum
		}
		z[0] = 1/l[0] - linalg.Dot(l[1:], z[1:])
		copy(row, z)
		trace += float64(z[0] * m[i][0])
		for e := 1; e < f.entries(); e++ {
			trace += float64(2 * z[offsets[e]] * m[i][e])
		}
	}
	return trace
}

// ties reports for each node of a monotone curve whether the constraint to the next node is active, that is, whether
// the curve is flat there or goes the wrong way. It returns nil for other terms.
func (s *shape) ties(a *basis.Axis, w []float64) (tied []bool) {
	for j := 0; s.monotone != 0 && j+1 < a.Chain(); j++ {
		tied = append(tied, float64(s.monotone)*(w[j+1]-w[j]) <= 0)
	}
	return tied
}

// makeMonotone projects a curve onto the monotone ones, by weighted isotonic regression (pool adjacent violators).
func makeMonotone(a *basis.Axis, w []float64) {
	type pool struct {
		mean, weight float64
		first        int
	}
	var pools []pool
	for j := 0; a.Monotone != 0 && j < a.Chain(); j++ {
		p := pool{w[j], float64(a.Shares[j]) + 1e-9, j}
		for n := len(pools); n > 0 && float64(a.Monotone)*(p.mean-pools[n-1].mean) < 0; n = len(pools) {
			last := pools[n-1]
			weight := last.weight + p.weight
			p, pools = pool{(float64(last.mean*last.weight) + float64(p.mean*p.weight)) / weight, weight, last.first}, pools[:n-1]
		}
		pools = append(pools, p)
		for i := p.first; i <= j; i++ {
			w[i] = p.mean
		}
	}
}

// line is the linear component of a curve for a slope of 1: its value at a knot is (knot - center) / scale. For a
// monotone curve it is all zeros.
type line struct {
	values        []float64
	center, scale float64
}

// lineOf returns the line of a numeric axis. Its scale is the feature's standard deviation, or 1 if raw is set.
func lineOf(a *basis.Axis, raw bool) line {
	l := line{values: make([]float64, a.Nodes()), scale: 1}
	var total, squares float64
	for j, x := range a.Knots {
		total, l.center = total+float64(a.Shares[j]), l.center+float64(float64(a.Shares[j])*float64(x))
	}
	l.center /= total
	for j, x := range a.Knots {
		off := float64(x) - l.center
		squares += float64(float64(float64(a.Shares[j])*off) * off)
	}
	if !raw && squares > 0 {
		l.scale = math.Sqrt(squares / total)
	}
	for j := 0; a.Monotone == 0 && j < len(a.Knots); j++ {
		l.values[j] = (float64(a.Knots[j]) - l.center) / l.scale
	}
	return l
}
