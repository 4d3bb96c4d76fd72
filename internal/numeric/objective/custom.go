package objective

import (
	"cmp"
	"math"
	"sync"

	"parley/internal/linalg"
	"parley/internal/numeric/expression"
	"parley/internal/numeric/metric"
	"parley/internal/process/panics"
)

// custom is the Function of a Formula. Observe takes raw margins, and reports the expression itself. Training gets the
// excess of the expression over its baseline (see NullFit), in standardized units:
//
//	loss(margin, label) = excess(Center + Scale·margin, label) / (Curvature·Scale²)
type custom struct {
	Settings
	formula   *Formula
	reference *Objective
	// The programs are compiled on their first use, since prediction needs none. measure computes the expression and its
	// excess. The others compute the training loss with none, one and two of its derivatives.
	measure, value, first, second func() *expression.Program
}

func newCustom(f *Formula, s Settings) *custom {
	s.Scale, s.Null = cmp.Or(s.Scale, 1), cmp.Or(s.Null, &NullFit{Spread: 1, Curvature: 1})
	c := &custom{Settings: s, formula: f, reference: Of(references[f.Link]).New(s)}
	c.value, c.first, c.second = c.program(0), c.program(1), c.program(2)
	c.measure = sync.OnceValue(func() *expression.Program {
		g := expression.NewGraph()
		return g.Compile(c.expressions(g, g.Margin))
	})
	return c
}

// perfectMargins has the margin that predicts the label, by link. Where that is infinite, it is merely far out.
var perfectMargins = [...]string{Identity: "label", Log: "log(label + 1e-60)", Logit: "60*label - 30"}

func (c *custom) expressions(g *expression.Graph, margin *expression.Node) (loss, excess *expression.Node) {
	loss, baseline := panics.Must(c.formula.parse(g, margin)), g.Number(c.Null.Baseline) // the job has been validated
	if c.Null.RowBaseline {
		perfect := panics.Must(g.Parse(perfectMargins[c.reference.Link], nil, nil))
		baseline = panics.Must(c.formula.parse(g, perfect))
	}
	return loss, g.Apply(linalg.OpSub, loss, baseline)
}

func (c *custom) program(derivatives int) func() *expression.Program {
	return sync.OnceValue(func() *expression.Program {
		g := expression.NewGraph()
		_, excess := c.expressions(g, g.Apply(linalg.OpAdd, g.Number(c.Center), g.Times(c.Scale, g.Margin)))
		outputs := []*expression.Node{g.Times(1/(c.Null.Curvature*c.Scale*c.Scale), excess)}
		for i := range derivatives {
			outputs = append(outputs, expression.Derivative(g, outputs[i]))
		}
		return g.Compile(outputs...)
	})
}

// label returns the value of the name label, which is 0 or 1 for classes.
func (c *custom) label(label float32) float64 {
	if c.reference.Link != Logit {
		return float64(label)
	}
	class := 0
	if label == c.PositiveLabel {
		class = 1
	}
	return float64(class)
}

// run evaluates a program for up to expression.BatchRows rows.
func (c *custom) run(p *expression.Program, margins []float64, labels []float32, dst ...[]float64) {
	var values [expression.BatchRows]float64
	for i, label := range labels[:len(margins)] {
		values[i] = c.label(label)
	}
	p.All(margins, values[:], dst...)
}

func (c *custom) Gradient(margin float64, label float32) (loss, gradient float64) {
	loss, gradient, _ = c.first().At(margin, c.label(label))
	if !linalg.FiniteScalar(loss + gradient) {
		loss, gradient, _ = c.repair(margin, label, loss, gradient, 0)
	}
	return loss, gradient
}

func (c *custom) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	loss, gradient, hessian = c.second().At(margin, c.label(label))
	return c.repair(margin, label, loss, gradient, hessian)
}

// deriveAll implements DeriveAll, with the same bits as Derivatives.
func (c *custom) deriveAll(losses, margins, hessians []float64, labels []float32) {
	var before [expression.BatchRows]float64
	for lo := 0; lo < len(margins); lo += len(before) {
		n := copy(before[:], margins[lo:])
		l, g, h := losses[lo:][:n], margins[lo:][:n], hessians[lo:][:n]
		c.run(c.second(), g, labels[lo:], l, g, h)
		for i := range n {
			if c.Null.Flat || !(h[i] > 0) || !linalg.FiniteScalar(l[i]+g[i]+h[i]) {
				l[i], g[i], h[i] = c.repair(before[i], labels[lo+i], l[i], g[i], h[i])
			}
		}
	}
}

// Gradients replaces the margins of up to expression.BatchRows rows by their gradients, for the line search of a custom
// loss. A gradient is NaN where the loss is not finite.
func Gradients(f Function, margins []float64, labels []float32) {
	var losses, gradients [expression.BatchRows]float64
	c := f.(*custom)
	c.run(c.first(), margins, labels, losses[:], gradients[:])
	for i, margin := range margins {
		margins[i] = gradients[i]
		if !linalg.FiniteScalar(losses[i] + gradients[i]) {
			_, margins[i], _ = c.repair(margin, labels[i], losses[i], gradients[i], 0)
		}
	}
}

// repair makes the derivatives of a row usable: finite wherever the loss is, and with a Hessian that is not negative.
func (c *custom) repair(margin float64, label float32, loss, gradient, hessian float64) (_, _, _ float64) {
	if !linalg.FiniteScalar(loss) { // perhaps only the row's baseline is undefined
		loss, _, _ = c.measure().At(c.Center+float64(c.Scale*margin), c.label(label))
		loss /= c.Null.Curvature * c.Scale * c.Scale
	}
	spread := c.Null.Spread / c.Scale
	switch {
	case linalg.FiniteScalar(loss + gradient + hessian):
	case linalg.FiniteScalar(loss): // the chain rule has multiplied 0 by infinity, as for pow(abs(x), 1.5) at 0
		_, gradient, hessian = c.parabola(margin, label, float64(1e-5*spread))
	default:
		return math.Inf(1), math.NaN(), 0
	}
	if c.Null.Flat || hessian <= 0 {
		hessian = max(hessian, math.Abs(gradient)/max(c.reach(margin, label), spread/2))
	}
	return loss, gradient, hessian
}

// parabola returns the loss at a margin, and its central differences.
func (c *custom) parabola(margin float64, label float32, step float64) (loss, gradient, hessian float64) {
	p, y := c.value(), c.label(label)
	below, _, _ := p.At(margin-step, y)
	loss, _, _ = p.At(margin, y)
	above, _, _ := p.At(margin+step, y)
	return loss, (above - below) / (2 * step), ((above - loss) - (loss - below)) / (step * step)
}

// reach returns the length of a row's Newton step under the reference loss. The floor |gradient|/reach of the Hessian
// gives the custom loss a step of that length, as in iteratively reweighted least squares.
func (c *custom) reach(margin float64, label float32) float64 {
	switch y := c.label(label); c.reference.Link {
	case Log:
		return math.Abs(1 - float64(y*linalg.FiniteExp(-margin)))
	case Logit:
		return 1 + linalg.Exp(float64((1-y-y)*margin))
	default:
		return math.Abs(margin - (y-c.Center)/c.Scale)
	}
}

func (c *custom) NullMargin(LabelStatistics) float64      { return c.Null.Margin }
func (c *custom) typicalSquaredGradient() float64         { return c.reference.TypicalSquaredGradient() }
func (*custom) Barrier(margin float64, _ float32) float64 { return logitBarrier(margin) } // only classifiers are damped

// HessianBound holds only for least squares: see Objective.IsBounded.
func (*custom) HessianBound(float64) float64 { return 1 }

func (c *custom) Observe(into *metric.Summary, rows *Scored) {
	c.reference.Observe(into, rows)
	n := len(rows.Margins)
	losses, excess, null := make([]float64, n), make([]float64, n), make([]float64, n)
	for i := range null {
		null[i] = linalg.WithExposure(c.Null.Margin, rows.Exposure, i)
	}
	for lo := 0; lo < n; lo += expression.BatchRows {
		hi := min(n, lo+expression.BatchRows)
		c.run(c.measure(), rows.Margins[lo:hi], rows.Labels[lo:], losses[lo:], excess[lo:])
		c.run(c.measure(), null[lo:hi], rows.Labels[lo:], nil, null[lo:])
	}
	into.AddCustom(losses, excess, null, rows.Weights)
}

func (c *custom) smoothed(s Smoothing) Function {
	if s.Width == 0 {
		return c
	}
	return spline{c, s.Width}
}

// spline rounds the corners of a custom loss, wherever they are. It is the quadratic B-spline whose coefficients are the
// losses at the multiples of a width. That has a continuous gradient, and is convex if the loss is.
type spline struct {
	*custom
	width float64
}

// FirstSmoothing is the width of the spline in the first stage of a full-batch method. Narrower ones always follow.
const FirstSmoothing = 0.25

// splineFloor is the share of the Hessian's usual floor that a spline keeps. The rows near a corner already have the
// curvature of the mean loss, so the whole floor would shorten every step.
const splineFloor = 0.1

func (s spline) Derivatives(margin float64, label float32) (loss, gradient, hessian float64) {
	// A loss that redescends starts from the optimum of a convex, robust one, as in MM-estimation (Yohai, 1987). This is
	// the pseudo-Huber loss, with the weights of iteratively reweighted least squares for its Hessian.
	if s.Null.Redescends && s.width == FirstSmoothing {
		residual := margin - (s.label(label)-s.Center)/s.Scale
		root := math.Sqrt(1 + float64(residual*residual))
		return root - 1, residual / root, 1 / root
	}
	knot := float64(math.RoundToEven(margin/s.width) * s.width)
	loss, gradient, hessian = s.parabola(knot, label, s.width)
	if !linalg.FiniteScalar(hessian) { // a knot is outside of the loss's domain
		return s.custom.Derivatives(margin, label)
	}
	d := margin - knot
	loss += float64(gradient*d) + float64(hessian*(float64(d*d/2)+float64(s.width*s.width/8)))
	gradient += float64(hessian * d)
	return loss, gradient, max(hessian, splineFloor*math.Abs(gradient)/max(s.reach(margin, label), s.width))
}

func (s spline) Gradient(margin float64, label float32) (loss, gradient float64) {
	loss, gradient, _ = s.Derivatives(margin, label)
	return loss, gradient
}
