package gam

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// The two-loop recursion of L-BFGS takes one dot product after another, each of which would be a round. But all its
// vectors are combinations of the gradient g and the pairs s, y, with or without the inverse preconditioner M⁻¹. So the
// ranges sum the dot products of those at once, and run the recursion on the coefficients (Chen, Wang and Zhou,
// "Large-scale L-BFGS using MapReduce", 2014).

// products are the dot products from which the direction follows. v₀ is g, and v₁, v₂, … are the y of the pairs, from
// the latest to the earliest.
type products struct {
	solved [1 + history][1 + history]float64 // vᵢ·M⁻¹·vⱼ, for j ≤ i
	steps  [history][1 + history]float64     // sᵢ·vⱼ, for g and the y that are not earlier than sᵢ
}

// productCount is the number of float64s in products.
const productCount = (1 + 2*history) * (1 + history)

// productsOf returns a view of productCount sums.
func productsOf(sums []float64) *products { return &buffer.View[products](sums)[0] }

// kept returns the number of pairs in the history.
func (s *optimizer) kept() int { return min(s.iterations, history) }

// pair returns the step s and the change of the gradient y of an iteration. The latest has the age 0.
func (s *optimizer) pair(age int) (step, change []float32) {
	slot := slotHistory + 2*((s.iterations-1-age)%history)
	return s.Slot(slot), s.Slot(slot + 1)
}

// gradients returns a segment of the vectors v of products.
func (s *optimizer) gradients(p *segment) [][]float64 {
	v := [][]float64{p.load(s.Slot(slotGradient))}
	for age := range s.kept() {
		_, change := s.pair(age)
		v = append(v, p.load(change))
	}
	return v
}

// addProducts adds a segment's share of the products to sums.
func (s *optimizer) addProducts(p *segment, sums []float64) {
	dots, v, solve, solved := productsOf(sums), s.gradients(p), p.preconditioner(), p.vector()
	for i := range v {
		copy(solved, v[i])
		solve(solved)
		for j := range i + 1 {
			dots.solved[i][j] += linalg.Dot(solved, v[j])
		}
	}
	for age := range s.kept() {
		step, _ := s.pair(age)
		own := p.load(step)
		for j := range age + 2 {
			dots.steps[age][j] += linalg.Dot(own, v[j])
		}
	}
}

// setDirection sets the direction of the next step, and the slope along it.
func (s *optimizer) setDirection(dots *products) {
	d := dots.recurse(s.kept())
	s.slope = d.dot(dots, 0)
	s.eachSegment(func(p *segment) {
		direction := p.vector()
		clear(direction)
		for j, v := range s.gradients(p) {
			linalg.AddScaled(direction, v, d.solved[j])
		}
		p.preconditioner()(direction)
		for age := range s.kept() {
			step, _ := s.pair(age)
			linalg.AddScaled(direction, p.load(step), d.steps[age])
		}
		p.store(s.Slot(slotDirection), direction)
	})
}

// combination has the coefficients of a vector: M⁻¹·Σ solved[j]·vⱼ + Σ steps[i]·sᵢ.
type combination struct {
	solved [1 + history]float64
	steps  [history]float64
}

// dot returns the product of the vector and vⱼ. The vector must have no step that is later than vⱼ.
func (c *combination) dot(dots *products, j int) (sum float64) {
	for i, x := range c.solved {
		sum += float64(x * dots.solved[max(i, j)][min(i, j)])
	}
	for i, x := range c.steps {
		sum += float64(x * dots.steps[i][j])
	}
	return sum
}

// recurse is the two-loop recursion over so many pairs. It skips those without a positive curvature, and scales the
// preconditioner to the curvature of the latest other one.
func (dots *products) recurse(pairs int) (d combination) {
	d.solved[0] = -1
	scale, scaled := 1.0, false
	var alphas [history]float64
	for i := range pairs {
		if curvature := dots.steps[i][1+i]; curvature > 0 {
			alphas[i] = linalg.Dot(d.solved[:1+i], dots.steps[i][:1+i]) / curvature
			d.solved[1+i] = -alphas[i]
			if !scaled {
				scale, scaled = curvature/dots.solved[1+i][1+i], true
			}
		}
	}
	for j := range d.solved {
		d.solved[j] *= scale
	}
	for i := pairs - 1; i >= 0; i-- {
		if curvature := dots.steps[i][1+i]; curvature > 0 {
			d.steps[i] = alphas[i] - d.dot(dots, 1+i)/curvature
		}
	}
	return d
}
