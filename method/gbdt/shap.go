package gbdt

import "slices"

// shap computes the SHAP values of one row by the path-dependent TreeSHAP of Lundberg et al. (2020). If a feature is
// left out, the row follows both children of each split on it, in proportion to their training rows.
//
// For the path to a leaf, let q[j] be the factor by which knowing feature j changes the probability of that path. It is
// 0 if the row leaves the path at a split on j, and otherwise the product of the inverse shares of the training rows
// that the splits on j send along the path. A leaf with the value v and the share p of the training rows then
// contributes this to the Shapley value of feature i:
//
//	v·p·(q[i]-1) · ∫₀¹ ∏ (1 + (q[j]-1)·t) dt, with the product over all j ≠ i.
//
// This holds because Shapley's weights equal those of including each other feature independently with a probability t
// that is uniform on [0, 1]. The integrand is a polynomial, so Gaussian quadrature is exact. Leaves share the factors
// of their ancestors, so a tree takes O(nodes·depth) time, against O(nodes·depth²) for the original algorithm.
type shap struct {
	*walker
	points []point
	codes  []uint32
	tree   Tree
	q      []float64 // each feature's factor q on the path to the current node
	values []float64 // the SHAP value of each feature so far
}

// shapValues returns the contribution of each feature to one margin of a row.
func (s *scorer) shapValues(columns []uint32, values []float32, output int) []float64 {
	x := shap{walker: s.walker(), points: s.quadrature(), codes: s.encoder.encode(nil, columns, values, nil),
		q: slices.Repeat([]float64{1}, len(s.Features)), values: make([]float64, len(s.Features))}
	stack := make([]integrand, (s.depth+1)*len(x.points))
	for i := output; i < len(s.Trees); i += s.Outputs {
		x.tree = s.Trees[i]
		for k, p := range x.points {
			stack[k] = integrand{product: p.weight / float64(x.tree[0].Rows)}
		}
		x.visit(&x.tree[0], x.roots[i], stack)
	}
	return x.values
}

// integrand is the state of a node at one point of the quadrature.
type integrand struct {
	// product is the product of point.factor over the features on the path, times the point's weight, divided by the
	// tree's training rows.
	product float64
	sum     float64 // the sum of value · rows · product over the leaves below the node
}

// visit adds the contributions of the subtree at n to x.values. The stack starts with the node's integrands, whose sums
// it updates, and the rest is working memory. at is the node's index in walker.steps.
func (x *shap) visit(n *Node, at int32, stack []integrand) {
	own, below := stack[:len(x.points)], stack[len(x.points):]
	if n.IsLeaf() {
		total := float64(n.Value) * float64(n.Rows)
		for k := range own {
			own[k].sum += float64(total * own[k].product)
		}
		return
	}
	s, before := &x.steps[at], x.q[n.Feature]
	for side, child := range [2]*Node{&x.tree[n.Right], &x.tree[n.Left]} {
		if before == 0 { // an earlier split on this feature has made its q 0, which cannot change again
			x.visit(child, s.next[side], stack)
			continue
		}
		after := 0.0
		if side == x.side(s, x.codes) {
			after = before * float64(n.Rows) / float64(child.Rows)
		}
		for k, p := range x.points {
			below[k] = integrand{product: own[k].product * p.factor(after) / p.factor(before)}
		}
		x.q[n.Feature] = after
		x.visit(child, s.next[side], below)
		// A leaf credits the feature with (q-1)/factor(q) times its product, for the last q on its path. So each split
		// adds the change (after-1)/factor(after) - (before-1)/factor(before), which simplifies to
		// (after-before)/(factor(after)·factor(before)).
		var integral float64
		for k, p := range x.points {
			own[k].sum += below[k].sum
			integral += below[k].sum / (p.factor(after) * p.factor(before))
		}
		x.values[n.Feature] += float64((after - before) * integral)
	}
	x.q[n.Feature] = before
}

// point is a node of a quadrature rule on [0, 1].
type point struct{ t, weight float64 }

func (p point) factor(q float64) float64 { return 1 + float64((q-1)*p.t) }

// gaussLegendre returns the n-point Gauss-Legendre rule, which is exact for polynomials of a degree below 2n. It finds
// the roots of the Legendre polynomial by Newton's method with deflation. Unlike gonum's rule, it gives the same bits
// on all processors.
func gaussLegendre(n int) (points []point) {
	const iterations = 40
	var roots []float64
	x := 1.0
	for range n {
		x -= 1 / float64(n*n+1) // start just below the last root, but still above the next one
		for range iterations {
			value, slope := legendre(n, x)
			for _, root := range roots {
				slope -= value / (x - root)
			}
			x -= value / slope
		}
		_, slope := legendre(n, x)
		roots, points = append(roots, x), append(points, point{(1 + x) / 2, 1 / ((1 - x) * (1 + x) * slope * slope)})
	}
	return points
}

// legendre returns the Legendre polynomial of degree n and its derivative.
func legendre(n int, x float64) (value, slope float64) {
	previous, value := 0.0, 1.0
	for k := 1.0; k <= float64(n); k++ {
		slope = float64(k*value) + float64(x*slope)
		previous, value = value, (float64((k+k-1)*x*value)-float64((k-1)*previous))/k
	}
	return value, slope
}
