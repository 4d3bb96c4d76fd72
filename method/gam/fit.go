package gam

import (
	"math"
	"slices"
	"sync/atomic"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// class is a category of parts (not of labels). Validation chooses one multiplier for the penalties of each class.
type class int

const (
	linearParts class = iota // the slopes of the curves, and the groups of ordinary weights
	curveParts
	pairParts
	classes
)

const (
	// staleShare is the relative change of the rows' second derivatives beyond which the terms' Hessians are computed
	// again. Reusing them until then saves most of the work of a sweep.
	staleShare = 0.2
	// leastFreedom is the effective degrees of freedom below which a pair is removed.
	leastFreedom = 0.3
)

// part is a block of one output's parameters that shares a penalty strength, and that backfitting solves for at once.
type part struct {
	class   class
	w, old  []float64 // the parameters now, and before the current sweep
	penalty float64   // the strength that maximizes the marginal likelihood; 0 until it is estimated
	floor   float64   // the result of solver.floor for a term, and otherwise 0
	// These are the effective degrees of freedom and the roughness (the unscaled penalty) of the solution at that
	// strength.
	freedom, ownRoughness float64
}

// term is a curve or a pair of an output.
type term struct {
	part
	*shape
	curve   int       // the index of the curve, or -1 for a pair
	pair    *pair     // nil for a curve
	hessian []stencil // the term's Hessian under output.hessians; nil if it must be recomputed
}

// output is the additive model of one margin (raw score). A multiclass model has one per class. Clones share the slices
// hessians and gram, which are replaced but never modified.
type output struct {
	margins    []float64
	hessians   []float64 // each row's second derivative of the loss, as of the last fit.refresh
	curvature  float64   // the sum of hessians
	lines      part      // the bias, and the slope of each curve
	gram       []float64 // the Hessian of lines; nil if it must be recomputed
	columns    []float64 // the ordinary weight of each searched column; the groups' parameters are subslices of it
	groups     []part
	terms      []*term
	dispersion float64
	swept      float64 // the loss plus the penalty after the last sweep, on the scale of fit.derive
}

// fit is a model of a problem's rows, except for those of one validation fold. It is trained by backfitting: each step
// solves for one part while the others stay fixed.
type fit struct {
	*problem
	weights []float64 // the weight of each row; 0 for validation rows
	held    []int
	factors [classes]float64
	outputs []*output
	exps    [][]float64 // for a multinomial model, exp(margin) by output and row
	// underdispersed lets a classifier's estimated dispersion fall below 1. Where classes are nearly separable, the
	// residuals are smaller than the likelihood expects, and no pair would look significant.
	underdispersed bool
	floorScale     float64 // multiplies the floors of the terms' penalties
	pooling        pooling
	capped         bool // the cap has lowered the penalty of some group
	*scratch
}

// scratch is the working memory of a sweep. Fits that do not run at the same time may share one.
type scratch struct {
	// These have one element per row. gradients and fresh are the first and second derivatives of the loss at the start
	// of the sweep, and change is what the sweep has added to the margins so far.
	gradients, fresh, change []float64
	rest, trial              []float64 // used by multinomial models: see evaluateMultinomial and lossAt
	// The others only save allocations, whose page faults and garbage collections would take a quarter of the search.
	factor                   factor
	tables, target, solution []float64
	points                   [2]point
}

func (p *problem) newScratch() *scratch {
	vector := func() []float64 { return make([]float64, p.rows()) }
	s := &scratch{gradients: vector(), fresh: vector(), change: vector()}
	if p.multinomial {
		s.rest, s.trial = vector(), vector()
	}
	return s
}

// newFit returns a fit that holds out the given fold, or no rows if fold is 0. It starts as the null model.
func (p *problem) newFit(fold uint8) *fit {
	n := p.rows()
	f := &fit{problem: p, weights: slices.Clone(p.design.weights), factors: [classes]float64{1, 1, 1}, scratch: p.newScratch()}
	f.floorScale = 1
	if p.pooled {
		f.pooling = cappedPenalties
	}
	for i, own := range p.folds {
		if own == fold {
			f.weights[i], f.held = 0, append(f.held, i)
		}
	}
	for k := range p.layout.outputs {
		o := &output{margins: slices.Clone(p.offsets), columns: make([]float64, len(p.searched)),
			lines: part{w: make([]float64, 1+len(p.lines))}}
		for i := range o.margins {
			o.margins[i] += p.null[k]
		}
		for _, g := range p.searchedGroups {
			o.groups = append(o.groups, part{w: o.columns[g.First:g.End]})
		}
		if f.outputs = append(f.outputs, o); p.multinomial {
			f.exps = append(f.exps, make([]float64, n))
			f.exponentiate(k)
		}
	}
	return f
}

// clone returns a copy that shares only the scratch and what is never modified.
func (f *fit) clone() *fit {
	c := *f
	c.outputs, c.exps = nil, buffer.Map(f.exps, slices.Clone)
	for _, from := range f.outputs {
		o := *from
		o.margins, o.columns, o.lines.w, o.groups, o.terms = slices.Clone(o.margins), slices.Clone(o.columns), slices.Clone(o.lines.w), slices.Clone(o.groups), nil
		for i, g := range f.searchedGroups {
			o.groups[i].w = o.columns[g.First:g.End]
		}
		for _, t := range from.terms {
			own := *t
			own.w = slices.Clone(t.w)
			o.terms = append(o.terms, &own)
		}
		for _, p := range o.parts() {
			p.old = nil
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

// effects returns the number of parameters of all terms.
func (o *output) effects() (n int) {
	for _, t := range o.terms {
		n += t.size
	}
	return n
}

// strength returns the penalty strength with which a part is fitted: the job's own for linear parts if it sets one, and
// otherwise the estimated strength times the multiplier of the part's class, but at least the part's floor.
func (f *fit) strength(p *part) float64 {
	if p.class == linearParts && f.l2 > 0 && f.corrects {
		return max(f.l2, p.penalty*f.factors[p.class])
	}
	if p.class == linearParts && f.l2 > 0 {
		return f.l2
	}
	return max(p.penalty*f.factors[p.class], p.floor*f.floorScale)
}

// penalty returns the total penalty of an output's parameters. With old, it uses their values before the sweep.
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
	roughness := make([]float64, len(o.terms))
	parallel.Do(len(o.terms), rowWork*o.effects(), func(i int) {
		t := o.terms[i]
		roughness[i] = t.roughness(t.prior, of(&t.part))
	})
	for i, t := range o.terms {
		sum = float64(sum) + float64(f.strength(&t.part)*roughness[i])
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
			p.old = append(p.old[:0], p.w...)
		}
		s := &solver{fit: f, output: o, learn: learn, total: o.curvature + 1e-100}
		s.solveLines()
		for _, g := range f.groupOrder {
			s.solveGroup(g)
		}
		if learn {
			s.poolGroups()
		}
		s.solveTerms()
		gain += f.accept(k, loss+f.penalty(o, true))
	}
	return gain
}

// refresh replaces an output's second derivatives by the fresh ones if they are stale, and then invalidates its cached
// Hessians.
func (f *fit) refresh(o *output) {
	if o.hessians != nil && !f.stale(o.hessians) {
		return
	}
	o.hessians, o.curvature, o.gram = slices.Clone(f.fresh), linalg.Sum(f.fresh), nil
	for _, t := range o.terms {
		t.hessian = nil
	}
}

// stale reports whether second derivatives differ from the fresh ones by more than staleShare, or would give a row with
// a large residual a step far beyond maxNewtonStep.
func (f *fit) stale(hessians []float64) bool {
	var overshoots atomic.Bool
	excess := sumSpans(len(hessians), func(lo, hi int) float64 {
		var off, total float64
		fresh, gradients := f.fresh[lo:hi], f.gradients[lo:hi]
		for i, h := range hessians[lo:hi] {
			off, total = off+math.Abs(h-fresh[i]), total+fresh[i]
			if g := math.Abs(gradients[i]); g > 3*maxNewtonStep*h && f.vanishingCurvature && g > 0.05*f.weights[lo+i] {
				overshoots.Store(true)
			}
		}
		return off - float64(staleShare*total)
	})
	return !(excess <= 0) || overshoots.Load()
}

// accept halves the sweep's change until the objective is at most before, and applies it. It returns the decrease
// divided by the fraction of the change that was applied, so that a shortened sweep does not look like convergence. If
// no fraction helps, it undoes the sweep and returns 0.
func (f *fit) accept(k int, before float64) float64 {
	o, share := f.outputs[k], 1.0
	const halvings = 20
	for try := 0; try < halvings; try, share = try+1, share/2 {
		if after := f.lossAt(k, share) + f.penalty(o, false); after <= before+float64(1e-12*math.Abs(before)) {
			linalg.AddScaled(o.margins, f.change, share)
			if f.multinomial {
				copy(f.exps[k], f.trial)
			}
			o.swept = after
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
	o.swept = before
	return 0
}

// prune removes those pairs of an output that their penalty has shrunk to fewer than leastFreedom degrees of freedom.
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

// addTerm adds the value of a term with the effects w to each row's margin.
func (f *fit) addTerm(margins []float64, s *shape, w []float64) {
	cells := s.toCells(nil, w)
	eachSpan(len(margins), func(lo, hi int) { s.addTo(margins[lo:hi], f.design, lo, cells) })
}
