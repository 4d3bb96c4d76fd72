package gam

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// This file computes the search direction, by lbfgs.Recursion with the preconditioner P of additive models.
//
// P is made of the inverse Hessians of the single terms and weights, D⁻¹ (segment.preconditioner). Every term and every
// categorical feature can shift all margins by a constant, just as the bias does. With D⁻¹ alone, all of them would
// correct the mean error at once, and so overshoot it many times over. P therefore works as if each parameter's column
// were centered. With μ for the columns' sums over the rows and h for the sum of the rows, both weighted by the second
// derivative of the loss, P·v is found in three steps for each output:
//
//  1. Center v: subtract μ·c, where c = v[bias]/h. μ is 0 for the bias itself.
//  2. Multiply by D⁻¹.
//  3. Undo the centering: subtract the result's product with μ/h from the bias.
//
// The recursion's second loop needs the products y_i·P·q, where y_i is the change of the gradient i steps ago, and q is
// the result of the first loop. Summing those would take another round, and so would the centering. But q = g - Σ α_j·y_j
// for the gradient g, and every step is linear. So all follows from the products of g, μ and the y_i under D⁻¹, which
// the ranges sum together with those of the first loop (Chen, Wang and Zhou, "Large-scale L-BFGS using MapReduce", 2014).

// vectorCount is the number of the vectors v_i: v_0 is g, and v_(1+i) is y_i.
const vectorCount = 1 + history

// firstScale is the length of a step without history. The preconditioner treats the terms as independent, though pairs
// repeat their features' curves and features are correlated, so a whole step would often overshoot and be rejected.
const firstScale = 0.5

// products are the dot products over all keys from which the direction follows. One centering for each output follows
// them in the sums of a round.
type products struct {
	firstLoop [history * (history + 1)]float64  // see lbfgs.Recursion.Products
	solved    [vectorCount][vectorCount]float64 // v_i·D⁻¹·v_j, for j ≤ i
}

// centering has the sums over one output's keys that turn products under D⁻¹ into products under P.
type centering struct {
	curvature float64              // h
	biases    [vectorCount]float64 // v_i[bias]
	solved    [vectorCount]float64 // μ·D⁻¹·v_i
	norm      float64              // μ·D⁻¹·μ
}

// These are the numbers of float64s in the two types.
const (
	productCount   = history*(history+1) + vectorCount*vectorCount
	centeringCount = 2 + 2*vectorCount
)

// productsOf returns a view of the sums of a round.
func productsOf(sums []float64) (*products, []centering) {
	return &buffer.View[products](sums[:productCount])[0], buffer.View[centering](sums[productCount:])
}

// addProducts adds a block's share of the products to sums.
func (s *optimizer) addProducts(b storedBlock, sums []float64) {
	dots, outputs := productsOf(sums)
	s.recursion.SumProducts(b, dots.firstLoop[:])
	b.eachSegment(func(p *segment) {
		v := [][]float64{p.load(s.Slot(slotGradient))}
		for i := range s.recursion.Kept() {
			_, change := s.recursion.Pair(&s.Vectors, i)
			v = append(v, p.load(change))
		}
		own := &outputs[p.k]
		solve := p.preconditioner()
		columnSums := p.load(s.Slot(s.slotColumnSums()))
		solved := p.vector()
		for i := range v {
			copy(solved, v[i])
			solve(solved)
			for j := range i + 1 {
				dots.solved[i][j] += linalg.Dot(solved, v[j])
			}
			own.solved[i] += linalg.Dot(solved, columnSums)
		}
		copy(solved, columnSums)
		solve(solved)
		own.norm += linalg.Dot(solved, columnSums)
		if p.isBias {
			own.curvature = p.load(s.Slot(slotDiagonal))[0]
			for i := range v {
				own.biases[i] = v[i][0]
			}
		}
	})
}

// setDirection sets the direction from the totals of addProducts, and begins the line search along it. slotWork must
// hold the gradient.
func (s *optimizer) setDirection(sums []float64) {
	r := &s.recursion
	dots, outputs := productsOf(sums)
	for k := range outputs {
		outputs[k].center(dots)
	}
	r.FirstLoop(dots.firstLoop[:])
	var q [vectorCount]float64 // the coefficients of q = Σ q[i]·v_i
	q[0] = 1
	linalg.AddScaled(q[1:][:r.Kept()], r.Alpha[:r.Kept()], -1)
	r.SetScale(dots.solved[1][1], firstScale)
	withChanges := make([]float64, r.Kept())
	for i := range withChanges {
		withChanges[i] = dots.times(1+i, q)
	}
	multiples := r.SecondLoop(withChanges)
	s.each(func(b storedBlock) {
		r.SubtractChanges(b)
		b.eachSegment(func(p *segment) { s.precondition(p, &outputs[p.k], q) })
		r.AddSteps(b, multiples)
	})
	s.line.Begin(r)
}

// precondition multiplies a segment of slotWork by P. The whole vector is Σ q[i]·v_i.
func (s *optimizer) precondition(p *segment, own *centering, q [vectorCount]float64) {
	c := own.perCurvature(linalg.Dot(q[:], own.biases[:]))
	work := p.load(s.Slot(slotWork))
	linalg.AddScaled(work, p.load(s.Slot(s.slotColumnSums())), -c)
	p.preconditioner()(work)
	if p.isBias {
		work[0] -= own.perCurvature(linalg.Dot(q[:], own.solved[:]) - float64(c*own.norm))
	}
	p.store(s.Slot(slotWork), work)
}

// perCurvature returns x/h. If no row has any curvature it returns 0, which leaves out the centering.
func (c *centering) perCurvature(x float64) float64 {
	if c.curvature > 0 {
		return x / c.curvature
	}
	return 0
}

// center changes one output's share of the products v_i·D⁻¹·v_j to v_i·P·v_j, which is the product of v_i - μ·c_i and
// v_j - μ·c_j under D⁻¹.
func (c *centering) center(dots *products) {
	for i := range vectorCount {
		ci := c.perCurvature(c.biases[i])
		for j := range i + 1 {
			cj := c.perCurvature(c.biases[j])
			dots.solved[i][j] += float64(ci*cj*c.norm) - float64(ci*c.solved[j]) - float64(cj*c.solved[i])
		}
	}
}

// times returns the product of v_i and Σ q[j]·v_j under the preconditioner, which is symmetric.
func (dots *products) times(i int, q [vectorCount]float64) (sum float64) {
	for j, x := range q {
		sum += float64(x * dots.solved[max(i, j)][min(i, j)])
	}
	return sum
}
