package gam

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
)

// The loops over rows work on cells. A cell is the rectangle between the nodes i and i+1 of a term's outer axis, and j
// and j+1 of its inner axis. Within it, a row is at the fractions u and v of the way to the later nodes, and the term's
// value is the bilinear c[0] + c[1]·v + u·(c[2] + c[3]·v).
//
// On a categorical axis every row is exactly at a node. So a term with one numeric axis, such as a curve, has cells of
// two coefficients, c[0] + c[1]·v with the fraction v on that axis, and a pair of categorical axes has only c[0]. The
// loops mostly wait for their tables, so the smaller cells are much faster.

// stencil is one row of a sparse symmetric matrix over the nodes of a term, from the diagonal on. It has the entries of
// node (i, j) with itself, (i, j+1), (i+1, j-1), (i+1, j) and (i+1, j+1), the only later nodes with which it shares a
// cell.
type stencil [5]float64

// cellSize returns the number of coefficients of a cell.
func (s *shape) cellSize() int { return 1 << len(s.numeric) }

// along returns the entry of a stencil that links a node to the next one on the term's only numeric axis.
func (s *shape) along() int {
	if s.numeric[0] == s.inner {
		return 1
	}
	return 3
}

// toCells returns the coefficients of the cells for the values w at the nodes. It reuses the memory of spare.
func (s *shape) toCells(spare, w []float64) []float64 {
	at := func(node int) float64 {
		if node < len(w) {
			return w[node]
		}
		return 0
	}
	cells := slices.Grow(spare[:0], s.size*s.cellSize())
	switch len(s.numeric) {
	case 0:
		cells = append(cells, w...)
	case 1:
		next := s.offsets()[s.along()]
		for node, x := range w {
			cells = append(cells, x, at(node+next)-x)
		}
	default:
		for node, x := range w {
			right, below := at(node+1)-x, at(node+s.width)
			cells = append(cells, x, right, below-x, at(node+s.width+1)-below-right)
		}
	}
	return cells
}

// places returns the places of n rows from first on. A row's cell is its outer node times stride, plus its inner node.
func (s *shape) places(d *design, first, n int) (outer, inner []basis.Place, stride int) {
	inner = d.places[s.inner][first:][:n]
	if s.outer < 0 {
		return inner, inner, 0
	}
	return d.places[s.outer][first:][:n], inner, s.width
}

// addTo adds the term to margins, which are those of the rows from first on.
func (s *shape) addTo(margins []float64, d *design, first int, cells []float64) {
	lines, planes := buffer.View[[2]float64](cells), buffer.View[[4]float64](cells)
	outer, inner, stride := s.places(d, first, len(margins))
	switch {
	case s.outer < 0:
		for i, p := range inner {
			c := &lines[p.Node()]
			margins[i] += c[0] + float64(c[1]*p.Next())
		}
	case len(s.numeric) == 0:
		for i, p := range inner {
			margins[i] += cells[outer[i].Node()*stride+p.Node()]
		}
	case len(s.numeric) == 1:
		for i, p := range d.places[s.numeric[0]][first:][:len(margins)] {
			c := &lines[outer[i].Node()*stride+inner[i].Node()]
			margins[i] += c[0] + float64(c[1]*p.Next())
		}
	default:
		for i, p := range inner {
			c, v := &planes[outer[i].Node()*stride+p.Node()], p.Next()
			margins[i] += c[0] + float64(c[1]*v) + float64(outer[i].Next()*(c[2]+float64(c[3]*v)))
		}
	}
}

// sumGradients adds g, g·v, g·u and g·u·v of each row to its cell, as far as that has coefficients. g has the
// gradients of the rows from first on.
func (s *shape) sumGradients(sums []float64, d *design, first int, g []float64) {
	lines, planes := buffer.View[[2]float64](sums), buffer.View[[4]float64](sums)
	outer, inner, stride := s.places(d, first, len(g))
	switch {
	case s.outer < 0:
		for i, p := range inner {
			c := &lines[p.Node()]
			c[0] += g[i]
			c[1] += float64(g[i] * p.Next())
		}
	case len(s.numeric) == 0:
		for i, p := range inner {
			sums[outer[i].Node()*stride+p.Node()] += g[i]
		}
	case len(s.numeric) == 1:
		for i, p := range d.places[s.numeric[0]][first:][:len(g)] {
			c, x := &lines[outer[i].Node()*stride+inner[i].Node()], g[i]
			c[0] += x
			c[1] += float64(x * p.Next())
		}
	default:
		for i, p := range inner {
			c, x, v := &planes[outer[i].Node()*stride+p.Node()], g[i], p.Next()
			y := float64(x * outer[i].Next())
			c[0] += x
			c[1] += float64(x * v)
			c[2] += y
			c[3] += float64(y * v)
		}
	}
}

// toGradient sets the gradient at the nodes from the sums of sumGradients.
func (s *shape) toGradient(gradient, sums []float64) {
	add := func(node int, x float64) {
		if node < len(gradient) {
			gradient[node] += x
		}
	}
	clear(gradient)
	switch len(s.numeric) {
	case 0:
		copy(gradient, sums)
	case 1:
		next := s.offsets()[s.along()]
		for node, c := range buffer.View[[2]float64](sums) {
			add(node, c[0]-c[1])
			add(node+next, c[1])
		}
	default:
		for node, c := range buffer.View[[4]float64](sums) {
			add(node, c[0]-c[1]-c[2]+c[3])
			add(node+1, c[1]-c[3])
			add(node+s.width, c[2]-c[3])
			add(node+s.width+1, c[3])
		}
	}
}

// momentsSize returns the number of sums that sumHessians takes for each cell.
func (s *shape) momentsSize() int { return [...]int{1, 3, 9}[len(s.numeric)] }

// sumHessians adds h·uᵖ·vᵠ of each row to element 3p+q of its cell, for p and q up to 2.
func (s *shape) sumHessians(sums []float64, d *design, h []float64) {
	outer, inner, stride := s.places(d, 0, len(h))
	add := func(c *[3]float64, x float64, p basis.Place) {
		y := float64(x * p.Next())
		c[0] += x
		c[1] += y
		c[2] += float64(y * p.Next())
	}
	triples := buffer.View[[3]float64](sums)
	switch len(s.numeric) {
	case 0:
		s.sumGradients(sums, d, 0, h)
	case 1:
		for i, p := range d.places[s.numeric[0]][:len(h)] {
			add(&triples[outer[i].Node()*stride+inner[i].Node()], h[i], p)
		}
	default:
		for i, p := range inner {
			c, u := triples[3*(outer[i].Node()*stride+p.Node()):][:3], outer[i].Next()
			x := float64(h[i] * u)
			add(&c[0], h[i], p)
			add(&c[1], x, p)
			add(&c[2], float64(x*u), p)
		}
	}
}

// toHessian returns the Hessian at the nodes from the sums of sumHessians.
func (s *shape) toHessian(sums []float64) []stencil {
	// products converts the sums of 1, x and x² to the sums of (1-x)², (1-x)·x and x², which are the products of the
	// interpolation weights.
	products := func(a, b, c float64) (float64, float64, float64) { return a - b - (b - c), b - c, c }
	h := make([]stencil, s.size+s.width+1)
	switch len(s.numeric) {
	case 0:
		for node, x := range sums {
			h[node][0] = x
		}
	case 1:
		along, next := s.along(), s.offsets()[s.along()]
		for node, c := range buffer.View[[3]float64](sums) {
			own, shared, later := products(c[0], c[1], c[2])
			h[node][0], h[node][along], h[node+next][0] = h[node][0]+own, shared, later
		}
	default:
		for node, c := range buffer.View[[9]float64](sums) {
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
	}
	return h[:s.size]
}
