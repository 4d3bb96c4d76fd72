package gam

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
)

// pass is one worker's work in a pass over the rows. Its vectors have only the worker's columns.
type pass struct {
	*workers
	*layout           // narrowed to the worker's columns
	slopes  []int     // the place of each curve's column among them
	point   []float32 // the trial point
	trained int64
	totals
	// sums has gradient, and in a pass that measures also diagonal (of the Hessian) and columnSums (see
	// Method.slotColumnSums). The rows add to those of the columns and the bias. cellGradients and moments are the sums
	// of sumGradients and sumHessians, and are indexed like cells.
	sums, gradient, diagonal, columnSums []float64
	cellGradients                        [][]float64
	moments                              [][]float64
	// For the current block, by output and row. derive overwrites the margins with the gradients.
	margins, hessians, losses []float64
	coded                     *fieldPass // nil until it is needed
	// These are the memory in which the outputs are separated, and interleaved again.
	separated []float32
	unmixed   []float64
}

// begin starts a pass at a point, which has the worker's keys. sums are zeros for the result.
func (p *pass) begin(point []float32, slopes []int, sums []float64) {
	p.layout, p.slopes, p.point = p.Method.narrowed(len(point)), slopes, point
	if p.outputs > 1 {
		p.separated = buffer.Resize(p.separated, len(point))
		linalg.Transpose(p.separated, point, p.outputs)
		p.point = p.separated
	}
	p.cellsOnce.Do(p.setCells)
	p.trained, p.totals = 0, totals{}
	p.sums, p.gradient = sums, sums[:len(point)]
	p.moments = nil
	if p.measures() {
		p.diagonal = sums[len(point):][:len(point)]
		p.columnSums = sums[2*len(point):]
		p.moments = make([][]float64, len(p.cells))
	}
	p.cellGradients = buffer.Resize(p.cellGradients, len(p.cells))
	for i, cells := range p.cells {
		p.cellGradients[i] = buffer.Zeros(p.cellGradients[i], len(cells))
		if s := p.shapes[i%len(p.shapes)]; p.measures() && cells != nil {
			p.moments[i] = make([]float64, s.size*s.momentsSize())
		}
	}
}

// setCells computes the cells for all workers of the trainer, whose slopes and effects are the same.
func (p *pass) setCells() {
	for at := range p.cells {
		k, term := at/len(p.shapes), at%len(p.shapes)
		forecastsRows := p.warm && p.axis(term).Forecast // the new rows may be later than the earlier ones
		if term >= len(p.lines) && p.Terms[term].Penalties[k] <= 0 && !forecastsRows {
			continue
		}
		own, s := p.point[k*p.each:], p.shapes[term]
		effects := linalg.Doubles(own[p.columns+p.First(term):][:s.size])
		if term < len(p.lines) {
			linalg.AddScaled(effects, p.lines[term].values, float64(own[p.slopes[term]]))
		}
		p.cells[at] = s.toCells(p.cells[at], effects)
	}
}

// add adds rows to the sums. p.margins must have the part of their margins that does not follow from the design.
func (p *pass) add(d *design) {
	n := d.rows()
	p.hessians = buffer.Zeros(p.hessians, n*p.outputs)
	for k := range p.outputs {
		p.addMargins(p.margins[k*n:][:n], d, k)
	}
	p.derive(d)
	for k := range p.outputs {
		g, h, gradient := p.margins[k*n:][:n], p.hessians[k*n:][:n], p.output(p.gradient, k)
		gradient[p.each-1] += linalg.Sum(g)
		for i := 0; i < n && len(d.plain.Columns) > 0; i++ {
			columns, values := d.row(i)
			linalg.ScatterAxpy(gradient, columns, values, g[i])
			if p.measures() {
				linalg.ScatterSquares(p.output(p.diagonal, k), columns, values, h[i])
				linalg.ScatterAxpy(p.output(p.columnSums, k), columns, values, h[i])
			}
		}
		if p.measures() {
			p.output(p.diagonal, k)[p.each-1] += linalg.Sum(h)
		}
		for term, s := range p.shapes {
			if at := k*len(p.shapes) + term; p.cells[at] != nil {
				s.sumGradients(p.cellGradients[at], d, 0, g)
				if p.measures() {
					s.sumHessians(p.moments[at], d, h)
				}
			}
		}
	}
}

func (p *pass) addMargins(margins []float64, d *design, k int) {
	weights := p.point[k*p.each:][:p.each]
	bias := float64(weights[p.each-1])
	if null := p.Plan.Scaling.Offsets; null != nil {
		bias += null[k]
	}
	for i := range margins {
		margins[i] += bias + d.offsets[i]
		if len(d.plain.Columns) > 0 {
			columns, values := d.row(i)
			margins[i] += linalg.GatherDot(columns, values, weights)
		}
	}
	for term, s := range p.shapes {
		if cells := p.cells[k*len(p.shapes)+term]; cells != nil {
			s.addTo(margins, d, 0, cells)
		}
	}
}

// derive adds a block's loss to the totals, and sets each row's weighted gradient and second derivative.
func (p *pass) derive(d *design) {
	n := d.rows()
	p.losses = buffer.Zeros(p.losses, n)
	if p.single != nil {
		objective.DeriveAll(p.single, p.losses, p.margins, p.hessians, d.labels)
	}
	g, h := make([]float64, p.outputs), make([]float64, p.outputs)
	for i, weight := range d.weights {
		switch {
		case weight == 0: // its label may be invalid, and its loss may have overflowed
			for k := range g {
				p.margins[k*n+i], p.hessians[k*n+i] = 0, 0
			}
			continue
		case p.single != nil:
			p.margins[i], p.hessians[i] = p.margins[i]*weight, p.hessians[i]*weight
		default:
			for k := range g {
				g[k], h[k] = p.margins[k*n+i], p.hessians[k*n+i]
			}
			p.losses[i] = p.classes.Derive(g, h, d.labels[i])
			for k := range g {
				p.margins[k*n+i], p.hessians[k*n+i] = g[k]*weight, h[k]*weight
			}
		}
		p.loss += float64(p.losses[i] * weight)
		p.weight += weight
	}
}

// end completes the sums, and orders them by key. In a pass that measures, links gets the off-diagonal entries of
// the Hessians, in the order of layout.linksOf.
func (p *pass) end(links []float64) {
	for term, s := range p.shapes {
		for k := range p.outputs {
			at, gradient := k*len(p.shapes)+term, p.output(p.gradient, k)
			if p.cells[at] != nil {
				s.toGradient(p.effects(gradient, term), p.cellGradients[at])
			}
			if term < len(p.lines) {
				gradient[p.slopes[term]] = linalg.Dot(p.effects(gradient, term), p.lines[term].values)
			}
			if n := s.size * len(s.links()); p.measures() {
				p.putHessian(links[:n], k, term)
				links = links[n:]
			}
		}
	}
	if p.outputs > 1 {
		for vector := range slices.Chunk(p.sums, p.parameters()) {
			p.unmixed = append(p.unmixed[:0], vector...)
			linalg.Transpose(vector, p.unmixed, p.each)
		}
	}
}

// putHessian divides a term's Hessian for output k between the diagonal and links. It also sets the sums of the term's
// columns, and for a curve the same two numbers of the slope.
func (p *pass) putHessian(links []float64, k, term int) {
	s, moments, diagonal := p.shapes[term], p.moments[k*len(p.shapes)+term], p.output(p.diagonal, k)
	if moments == nil {
		return
	}
	hessian, entries, effects := s.toHessian(moments), s.links(), p.effects(diagonal, term)
	for node, row := range hessian {
		effects[node] = row[0]
		for i, e := range entries {
			links[node*len(entries)+i] = row[e]
		}
	}
	// A row's interpolation weights add up to 1, so the Hessian times a vector of ones has the sums of its columns.
	columnSums := p.output(p.columnSums, k)
	s.times(p.effects(columnSums, term), hessian, slices.Repeat([]float64{1}, s.size))
	if term < len(p.lines) {
		columnSums[p.slopes[term]] = linalg.Dot(p.effects(columnSums, term), p.lines[term].values)
		product := make([]float64, s.size)
		s.times(product, hessian, p.lines[term].values)
		diagonal[p.slopes[term]] = linalg.Dot(product, p.lines[term].values)
	}
}
