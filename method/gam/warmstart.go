package gam

import (
	"context"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/plan"
)

// A warm start keeps the terms of the earlier model, and its penalties pull the parameters towards the earlier ones
// instead of 0. Their strengths are chosen as usual, but for the correction that the new rows call for. So the model
// stays as it is where they agree with it or are few, and follows them where they differ.

// biasPenalty pulls the bias of a warm start towards the earlier one, about as much as so many rows would. Without it,
// a few rows would move the level freely, and a class that they lack would never be predicted again.
const biasPenalty = 10

// Continue is Search for a warm start from the model e. t is the job's transform. The starting point of the result is
// the earlier model, towards which the ranges' penalties then pull.
func Continue(ctx context.Context, s *Sample, e *feature.WarmStartModel,
	t *feature.Transform) (*plan.AdditiveSearch, error) {
	if e.Additive == nil {
		b := &basis.Basis{Columns: uint32(s.Plan.Train.Columns)}
		return &plan.AdditiveSearch{Basis: b, Summary: "the model is linear, since that of model.init is"}, nil
	}
	c, err := s.carry(e.Additive, e.Transform.Layout().Names(), t.Layout().Names())
	if err != nil {
		return nil, err
	}
	p := s.problemOf(c.Basis, nil)
	p.corrects = true
	prior := c.point(p.layout, p.scaling)
	search := newSearch(ctx, p, s.Plan)
	search.correct(c, prior)
	search.setPenalties(c, prior)
	summary := fmt.Sprintf("the %d curves of model.init and its pairs, with penalties towards them that are chosen on "+
		"%d rows", len(p.lines), p.rows())
	return &plan.AdditiveSearch{Basis: c.Basis, Start: p.encodeStart(prior), Summary: summary}, ctx.Err()
}

// correct fits a correction to the earlier model, whose parameters are prior.
func (s *search) correct(c *carried, prior []float64) {
	for _, f := range s.fits {
		f.addCurves()
		for k, o := range f.outputs {
			f.addPoint(o.margins, f.output(prior, k))
			f.exponentiate(k)
			for i, shape := range f.shapes {
				if c.hasPair(i, k) {
					own := part{class: pairParts, w: make([]float64, shape.size)}
					o.terms = append(o.terms, &term{part: own, shape: shape, curve: -1, pair: &pair{shape: shape}})
				}
			}
		}
	}
	unchanged := heldOut(s.fits)
	s.nullLoss = s.fits[0].meanLoss()
	s.sweeps(s.fits, 8, true)
	s.sharpen(true)
	for _, class := range []class{linearParts, curveParts, pairParts} {
		s.tune(class)
	}
	// On few rows the estimated penalties can be far too weak. So they are raised until the correction clearly lowers
	// the validation loss, or has all but vanished.
	const step, mostSteps, clearly = 10, 4, 1.5
	for range mostSteps {
		if _, z := advantage(heldOut(s.fits), unchanged); z > clearly {
			break
		}
		for _, f := range s.fits {
			for class := range f.factors {
				f.factors[class] *= step
			}
		}
		s.sweeps(s.fits, 2, false)
	}
}

// hasPair reports whether a term is a pair that output k of the earlier model has.
func (c *carried) hasPair(term, k int) bool {
	return len(c.Terms[term].Axes) == 2 && c.earlier.Basis.Terms[c.terms[term]].Penalties[k] > 0
}

// addPoint adds the margins of one output's parameters w to those of all rows.
func (f *fit) addPoint(margins, w []float64) {
	for i := range margins {
		columns, values := f.row(i)
		margins[i] += w[len(w)-1]
		for j, column := range columns {
			margins[i] += float64(w[column] * float64(values[j]))
		}
	}
	for term, s := range f.shapes {
		effects := slices.Clone(f.effects(w, term))
		if term < len(f.lines) {
			linalg.AddScaled(effects, f.lines[term].values, w[f.axis(term).First])
		}
		f.addTerm(margins, s, effects)
	}
}

// setPenalties completes the basis from the correction that was fitted to all rows of the sample.
func (s *search) setPenalties(c *carried, prior []float64) {
	f, corrected := s.fits[0], slices.Clone(prior)
	c.Unit, c.Smoothing = float64(rounded(s.unit())), f.smoothing/8
	for k, o := range f.outputs {
		w := f.output(corrected, k)
		for i, column := range f.searched {
			w[column] += o.columns[i]
		}
		c.Slopes = append(c.Slopes, rounded(f.strength(&o.lines)))
		for g := range o.groups {
			c.Groups[g].Penalties = append(c.Groups[g].Penalties, rounded(f.strength(&o.groups[g])))
		}
		for i, shape := range f.shapes {
			if i < len(f.lines) {
				w[f.axis(i).First] += o.lines.w[1+i]
			}
			if at := slices.IndexFunc(o.terms, func(t *term) bool { return t.shape == shape }); at >= 0 {
				linalg.AddScaled(f.effects(w, i), o.terms[at].w, 1)
				c.Terms[i].Penalties[k] = rounded(f.strength(&o.terms[at].part))
			} else if c.hasPair(i, k) { // it needs no correction, but the penalty 0 would mean that there is no pair
				c.Terms[i].Penalties[k] = rounded(10 * float64(f.rows()))
			}
		}
	}
	f.setImportance(corrected, f.design, f.scaling.LabelScale)
}
