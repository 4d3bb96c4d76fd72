package gam

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// class is a kind of part. Held-out rows choose a factor for the penalties of each.
type class int

const (
	linearParts class = iota // slopes and groups
	curveParts
	pairParts
	classes
)

const (
	// staleShare is by how much curvatures may be off before the Hessians are summed again.
	staleShare = 0.2
	// leastFreedom is the effective degrees of freedom below which a pair is removed.
	leastFreedom = 0.3
)

// part is some parameters of an output that have one penalty.
type part struct {
	class   class
	w, old  []float64 // now, and before the sweep
	penalty float64   // that maximizes the marginal likelihood; 0 before it is known
	// The effective degrees of freedom of the solution for that penalty, and its roughness.
	freedom, ownRoughness float64
}

// term is a curve or a pair of an output.
type term struct {
	part
	*shape
	curve   int       // its number, or -1
	pair    *pair     // or nil
	hessian []stencil // of the output's curvatures; nil if it is not known
}

// output is the model of one margin. Copies share the slices that are only ever replaced.
type output struct {
	margins    []float64
	hessians   []float64 // of the rows' losses, at some earlier margins
	lines      part      // the bias, and the slope of each curve
	gram       []float64 // the Hessian of lines; nil if it is not known
	columns    []float64 // weights, which the groups have parts of
	groups     []part
	terms      []*term
	dispersion float64
}

// fit is a model of some rows of a problem, fitted by backfitting: each step solves for one part, given the others.
type fit struct {
	*problem
	weights []float64 // of the rows; 0 for those that are held out
	held    []int
	factors [classes]float64
	outputs []*output
	exps    [][]float64 // of the margins of a multinomial model
	// underdispersed lets a likelihood's dispersion fall below 1. Where classes are nearly separable, residuals
	// are smaller than it expects, and would show no pair.
	underdispersed bool
	*scratch
}

// scratch is the memory of a sweep.
type scratch struct {
	// gradients are the derivatives of the quadratic model of the rows' losses, and change what the sweep has added to the margins.
	gradients, fresh, change, step []float64
	rest, trial                    []float64 // of a multinomial model: see setRest and lossAt
	cells                          [][4]float64
	moments                        [][9]float64
	factor                         factor
}

func newScratch(n int) *scratch {
	return &scratch{gradients: make([]float64, n), fresh: make([]float64, n), change: make([]float64, n), step: make([]float64, n), rest: make([]float64, n), trial: make([]float64, n)}
}

// newFit returns the null model of the rows that are not in a fold.
func (p *problem) newFit(fold uint8) *fit {
	n := p.rows()
	f := &fit{problem: p, weights: slices.Clone(p.design.weights), factors: [classes]float64{1, 1, 1}, scratch: newScratch(n)}
	for i, own := range p.folds {
		if own == fold {
			f.weights[i], f.held = 0, append(f.held, i)
		}
	}
	for k := range p.layout.outputs {
		o := &output{margins: slices.Clone(p.offsets), columns: make([]float64, p.Columns), lines: part{w: make([]float64, 1+len(p.lines))}}
		for i := range o.margins {
			o.margins[i] += p.null[k]
		}
		for _, g := range p.Groups {
			o.groups = append(o.groups, part{w: o.columns[g.First:g.End]})
		}
		if f.outputs = append(f.outputs, o); p.multinomial {
			f.exps = append(f.exps, make([]float64, n))
			f.exponentiate(k)
		}
	}
	return f
}

// clone returns a copy with memory of its own.
func (f *fit) clone() *fit {
	c := *f
	c.outputs, c.exps, c.scratch = nil, nil, newScratch(f.rows())
	for _, e := range f.exps {
		c.exps = append(c.exps, slices.Clone(e))
	}
	for _, from := range f.outputs {
		o := *from
		o.margins, o.columns, o.lines.w, o.groups, o.terms = slices.Clone(o.margins), slices.Clone(o.columns), slices.Clone(o.lines.w), slices.Clone(o.groups), nil
		for i, g := range f.Groups {
			o.groups[i].w = o.columns[g.First:g.End]
		}
		for _, t := range from.terms {
			own := *t
			own.w = slices.Clone(t.w)
			o.terms = append(o.terms, &own)
		}
		c.outputs = append(c.outputs, &o)
	}
	return &c
}

func (o *output) parts() []*part {
	all := []*part{&o.lines}
	for i := range o.groups {
		all = append(all, &o.groups[i])
	}
	for _, t := range o.terms {
		all = append(all, &t.part)
	}
	return all
}

func (o *output) freedom() (sum float64) {
	for _, p := range o.parts() {
		sum += p.freedom
	}
	return sum
}

// strength returns the penalty that a part is fitted with.
func (f *fit) strength(p *part) float64 {
	if p.class == linearParts && f.l2 > 0 {
		return f.l2
	}
	return float64(p.penalty * f.factors[p.class])
}

// penalty returns that of an output's parameters, or of their old values.
func (f *fit) penalty(o *output, old bool) (sum float64) {
	of := func(p *part) []float64 {
		if old {
			return p.old
		}
		return p.w
	}
	slopes := of(&o.lines)[1:]
	sum = f.strength(&o.lines) * linalg.Dot(slopes, slopes)
	for i := range o.groups {
		g := &o.groups[i]
		sum = float64(sum) + float64(f.strength(g)*linalg.Dot(of(g), of(g)))
	}
	for _, t := range o.terms {
		sum = float64(sum) + float64(f.strength(&t.part)*t.roughness(t.prior, of(&t.part)))
	}
	return sum / 2
}

// sweep solves for each part of each output once. With learn it updates their penalties too. It returns by how
// much the objective has fallen.
func (f *fit) sweep(learn bool) (gain float64) {
	for k, o := range f.outputs {
		loss := f.derive(k)
		f.refresh(o)
		clear(f.change)
		for _, p := range o.parts() {
			p.old = slices.Clone(p.w)
		}
		total := linalg.Sum(o.hessians)
		s := &solver{fit: f, output: o, learn: learn, total: total + 1e-100}
		s.solveLines()
		for g := range o.groups {
			s.solveGroup(g)
		}
		s.solveTerms()
		gain += f.accept(k, loss+f.penalty(o, true))
	}
	return gain
}

// refresh takes over the fresh curvatures if they differ enough from those that the Hessians are of, or if the old
// ones would give a row with a large residual far more than maxNewtonStep.
func (f *fit) refresh(o *output) {
	var off, total float64
	overshoots := false
	for i, h := range o.hessians {
		off, total = off+math.Abs(h-f.fresh[i]), total+f.fresh[i]
		if g := math.Abs(f.gradients[i]); f.vanishingCurvature && g > 3*maxNewtonStep*h && g > 0.05*f.weights[i] {
			overshoots = true
		}
	}
	if o.hessians != nil && off <= staleShare*total && !overshoots {
		return
	}
	o.hessians, o.gram = slices.Clone(f.fresh), nil
	for _, t := range o.terms {
		t.hessian = nil
	}
}

// accept halves the change of a sweep until it lowers the objective, and returns by how much it does.
func (f *fit) accept(k int, before float64) float64 {
	o, share := f.outputs[k], 1.0
	const halvings = 20
	for try := 0; try < halvings; try, share = try+1, share/2 {
		if after := f.lossAt(k, share) + f.penalty(o, false); after <= before+float64(1e-12*math.Abs(before)) {
			linalg.AddScaled(o.margins, f.change, share)
			if f.multinomial {
				copy(f.exps[k], f.trial)
			}
			return (before - after) / share
		}
		for _, p := range o.parts() {
			for j, x := range p.old {
				p.w[j] = x + (p.w[j]-x)/2
			}
		}
	}
	for _, p := range o.parts() {
		copy(p.w, p.old)
	}
	return 0
}

// prune removes the pairs of an output that their penalty has left nothing of.
func (f *fit) prune(k int) {
	o, before := f.outputs[k], len(f.outputs[k].terms)
	o.terms = slices.DeleteFunc(o.terms, func(t *term) bool {
		if t.pair == nil || t.penalty == 0 || t.freedom >= leastFreedom {
			return false
		}
		for j := range t.w {
			t.w[j] = -t.w[j]
		}
		f.addTerm(o.margins, t.shape, t.w)
		return true
	})
	if len(o.terms) < before {
		f.exponentiate(k)
	}
}

// addTerm adds a term with some effects to the margins of the rows.
func (f *fit) addTerm(margins []float64, s *shape, w []float64) {
	f.cells = zeros(f.cells, s.size)
	s.toCells(f.cells, w)
	s.addTo(margins, f.design, f.cells)
}

// zeros returns n zero values in the memory of x.
func zeros[T any](x []T, n int) []T {
	x = slices.Grow(x[:0], n)[:n]
	clear(x)
	return x
}
