package gam

import "parley/internal/numeric/basis"

// The loops over rows work on cells. A cell is the rectangle between the nodes i and i+1 of a term's outer axis, and j
// and j+1 of its inner axis. Within it, a row is at the fractions u and v of the way to the later nodes, and the term's
// value is the bilinear c[0] + c[1]·v + u·(c[2] + c[3]·v). A curve has no outer axis, so its u is 0.

// stencil is one row of a sparse symmetric matrix over the nodes of a term, from the diagonal on. It has the entries of
// node (i, j) with itself, (i, j+1), (i+1, j-1), (i+1, j) and (i+1, j+1), the only later nodes with which it shares a
// cell.
type stencil [5]float64

// toCells sets the coefficients of the cells from the values at the nodes.
func (s *shape) toCells(cells [][4]float64, w []float64) {
	at := func(node int) float64 {
		if node < len(w) {
			return w[node]
		}
		return 0
	}
	for node, x := range w {
		right, below := at(node+1)-x, at(node+s.width)
		cells[node] = [4]float64{x, right, below - x, at(node+s.width+1) - below - right}
	}
}

// addTo adds the term to margins, which are those of the rows from first on.
func (s *shape) addTo(margins []float64, d *design, first int, cells [][4]float64) {
	inner := d.places[s.inner][first:][:len(margins)]
	if s.outer < 0 {
		for i, p := range inner {
			c := &cells[p.Node()]
			margins[i] += c[0] + float64(c[1]*p.Next())
		}
		return
	}
	outer, width := d.places[s.outer][first:][:len(margins)], s.width
	for i, p := range inner {
		c, v := &cells[outer[i].Node()*width+p.Node()], p.Next()
		margins[i] += c[0] + float64(c[1]*v) + float64(outer[i].Next()*(c[2]+float64(c[3]*v)))
	}
}

// sumGradients adds g, g·v, g·u and g·u·v of each row to its cell. g has the gradients of the rows from first on.
func (s *shape) sumGradients(sums [][4]float64, d *design, first int, g []float64) {
	inner := d.places[s.inner][first:][:len(g)]
	if s.outer < 0 {
		for i, p := range inner {
			c := &sums[p.Node()]
			c[0] += g[i]
			c[1] += float64(g[i] * p.Next())
		}
		return
	}
	outer, width := d.places[s.outer][first:][:len(g)], s.width
	for i, p := range inner {
		c, x, v := &sums[outer[i].Node()*width+p.Node()], g[i], p.Next()
		y := float64(x * outer[i].Next())
		c[0] += x
		c[1] += float64(x * v)
		c[2] += y
		c[3] += float64(y * v)
	}
}

// toGradient sets the gradient at the nodes from the sums of sumGradients.
func (s *shape) toGradient(gradient []float64, sums [][4]float64) {
	clear(gradient)
	for node := range gradient {
		c := &sums[node]
		gradient[node] += c[0] - c[1] - c[2] + c[3]
		if node+1 < len(gradient) {
			gradient[node+1] += c[1] - c[3]
		}
		if node+s.width < len(gradient) {
			gradient[node+s.width] += c[2] - c[3]
		}
		if node+s.width+1 < len(gradient) {
			gradient[node+s.width+1] += c[3]
		}
	}
}

// sumHessians adds h·uᵖ·vᵠ of each row to element 3p+q of its cell, for p and q up to 2.
func (s *shape) sumHessians(sums [][9]float64, d *design, h []float64) {
	inner := d.places[s.inner][:len(h)]
	add := func(c *[3]float64, x float64, p basis.Place) {
		y := float64(x * p.Next())
		c[0] += x
		c[1] += y
		c[2] += float64(y * p.Next())
	}
	if s.outer < 0 {
		for i, p := range inner {
			add((*[3]float64)(sums[p.Node()][:]), h[i], p)
		}
		return
	}
	outer, width := d.places[s.outer][:len(h)], s.width
	for i, p := range inner {
		c, u := &sums[outer[i].Node()*width+p.Node()], outer[i].Next()
		x := float64(h[i] * u)
		add((*[3]float64)(c[:]), h[i], p)
		add((*[3]float64)(c[3:]), x, p)
		add((*[3]float64)(c[6:]), float64(x*u), p)
	}
}

// toHessian returns the Hessian at the nodes from the sums of sumHessians.
func (s *shape) toHessian(sums [][9]float64) []stencil {
	// products converts the sums of 1, x and x² to the sums of (1-x)², (1-x)·x and x², which are the products of the
	// interpolation weights.
	products := func(a, b, c float64) (float64, float64, float64) { return a - b - (b - c), b - c, c }
	h := make([]stencil, s.size+s.width+1)
	for node := range s.size {
		c := sums[node]
		for p := 0; p < 9; p += 3 {
			c[p], c[p+1], c[p+2] = products(c[p], c[p+1], c[p+2])
		}
		for q := range 3 {
			c[q], c[3+q], c[6+q] = products(c[q], c[3+q], c[6+q])
		}
		here, right, below := &h[node], &h[node+1], &h[node+s.width]
		here[0], here[1], here[3], here[4] = here[0]+c[0], here[1]+c[1], here[3]+c[3], here[4]+c[4]
		right[0], right[2], right[3] = right[0]+c[2], right[2]+c[4], right[3]+c[5]
		below[0], below[1] = below[0]+c[6], below[1]+c[7]
		h[node+s.width+1][0] += c[8]
	}
	return h[:s.size]
}
