// Package smallfit fits small generalized linear models in memory, by Newton's method. The self-check compares a
// trained model with such a fit, and the draft of a job compares forms of its features.
//
// It solves with gonum, so its last digits depend on the processor. No trained model may depend on them.
package smallfit

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

const maxSteps = 12

// Problem is some rows with a loss, which must be an objective.Family.
type Problem struct {
	Loss   *objective.Objective
	Rows   *batch.CSR // column 0 is the bias, which is 1 in all rows
	Offset float64    // is added to all margins
	// L1 and L2 are the strengths of the penalty for each column, against the sum of the losses. They may be nil.
	// Steps ignore L1, and only the line search sees it.
	L1, L2 []float64
	// Converged reports whether a step that has changed the objective from before to after is the last one.
	Converged func(before, after float64) bool
}

// Solution is a fitted model of a Problem.
type Solution struct {
	Weights   []float64
	Margins   []float64 // by row
	Losses    []float64 // half the weighted deviance of each row
	Objective float64   // the sum of the losses and the penalty

	hessian *mat.Cholesky // of the last step; nil if there was none
}

// Minimize fits the weights of the first n columns, and ignores the others.
func (p *Problem) Minimize(n int) *Solution {
	fit := p.at(make([]float64, n))
	for range maxSteps {
		step, hessian := p.newtonStep(fit)
		if hessian == nil {
			break
		}
		before := fit.Objective
		fit = p.lineSearch(fit, step)
		fit.hessian = hessian
		if p.Converged(before, fit.Objective) {
			break
		}
	}
	return fit
}

// at returns the model with some weights.
func (p *Problem) at(weights []float64) *Solution {
	family := p.Loss.Function.(objective.Family)
	f := &Solution{Weights: weights, Margins: make([]float64, p.Rows.Rows()), Losses: make([]float64, p.Rows.Rows())}
	for i, label := range p.Rows.Labels {
		margin := linalg.WithExposure(p.Offset, p.Rows.Exposure, i)
		columns, values, _ := p.Rows.Known(i, len(weights))
		for k, j := range columns {
			margin += weights[j] * float64(values[k])
		}
		loss, _, _ := family.HalfDeviance(margin, label)
		f.Margins[i], f.Losses[i] = margin, loss*batch.Weight(p.Rows.Weights, i)
		f.Objective += f.Losses[i]
	}
	for j, l1 := range p.L1 {
		f.Objective += l1 * math.Abs(weights[j])
	}
	for j, l2 := range p.L2 {
		f.Objective += l2 / 2 * weights[j] * weights[j]
	}
	return f
}

// newtonStep returns H⁻¹·g and the factorization of H, or nil if H is not positive definite.
func (p *Problem) newtonStep(f *Solution) ([]float64, *mat.Cholesky) {
	n, rows := len(f.Weights), p.Rows.Rows()
	gradients, hessians := make([]float64, rows), make([]float64, rows)
	p.Loss.Derive(gradients, hessians, f.Margins, p.Rows.Labels, p.Rows.Weights)
	g, h := make([]float64, n), make([]float64, n*n)
	for i := range rows {
		columns, values, _ := p.Rows.Known(i, n)
		linalg.ScatterAxpy(g, columns, values, gradients[i])
		linalg.ScatterOuter(h, n, columns, values, hessians[i])
	}
	// A ridge of 1% of one row's curvature keeps the Hessian invertible if columns are collinear.
	damping := h[0] / float64(100*rows)
	for j := range n {
		h[j*n+j] += damping
	}
	for j, l2 := range p.L2 {
		g[j] += l2 * f.Weights[j]
		h[j*n+j] += l2
	}
	var hessian mat.Cholesky
	step := mat.NewVecDense(n, g)
	if !hessian.Factorize(mat.NewSymDense(n, h)) || hessian.SolveVecTo(step, step) != nil {
		return nil, nil
	}
	return g, &hessian
}

// lineSearch halves a step until it lowers the objective. It returns f if none does.
func (p *Problem) lineSearch(f *Solution, step []float64) *Solution {
	for length := 1.0; length > 1e-6; length /= 2 {
		weights := slices.Clone(f.Weights)
		linalg.AddScaled(weights, step, -length)
		if next := p.at(weights); next.Objective <= f.Objective {
			return next
		}
	}
	return f
}

// Wald returns the Wald statistic of each column for the dispersion 1: about how much the deviance grows without
// the column. All are 0 if the Hessian is singular.
func (f *Solution) Wald() []float64 {
	statistics := make([]float64, len(f.Weights))
	var covariance mat.SymDense
	if f.hessian != nil && f.hessian.InverseTo(&covariance) == nil {
		for j, w := range f.Weights {
			statistics[j] = w * w / covariance.At(j, j)
		}
	}
	return statistics
}
