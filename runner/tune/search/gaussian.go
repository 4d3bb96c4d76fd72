package search

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/gonum/stat/distuv"

	"parley/internal/linalg/buffer"
)

// gaussianProcess is a Gaussian process fitted to the trials.
type gaussianProcess struct {
	at           [][]float64
	losses       []float64 // at those points
	lengthScales []float64 // length scale of each coordinate
	noise        float64   // variance of the observation noise
	factor       mat.Cholesky
	weight       *mat.VecDense // of each observed point in the posterior mean
	best         float64       // the lowest posterior mean at an observed point
}

// fit returns the process with the highest marginal likelihood, or nil if the trials are uninformative.
func (s *Search) fit() *gaussianProcess {
	losses := normalizeLosses(s.tried)
	if losses == nil {
		return nil
	}
	at := buffer.Map(s.tried, func(t trial) []float64 { return s.coordinates(t.at) })
	var best *gaussianProcess
	most := math.Inf(-1)
	try := func(widths []float64, noise float64) {
		p := &gaussianProcess{at: at, lengthScales: widths, noise: noise}
		if likelihood, ok := p.solve(losses); ok && likelihood > most {
			best, most = p, likelihood
		}
	}
	for _, width := range []float64{0.1, 0.2, 0.35, 0.6, 1, 2} {
		for _, noise := range []float64{1e-4, 1e-2, 0.1, 0.5} {
			try(slices.Repeat([]float64{width}, len(at[0])), noise)
		}
	}
	for range 2 { // then refine the length scale of each coordinate
		for i := range at[0] {
			if best == nil {
				return nil
			}
			from := best
			for _, factor := range []float64{0.5, 2, 4} {
				widths := slices.Clone(from.lengthScales)
				widths[i] *= factor
				try(widths, from.noise)
			}
		}
	}
	return best
}

// normalizeLosses returns the losses standardized to mean 0 and variance 1. It compresses losses far above the best one
// logarithmically, so that a diverging learning rate does not hide all other differences. A failed trial counts as
// the worst one.
func normalizeLosses(tried []trial) []float64 {
	var known []float64
	for _, t := range tried {
		if !math.IsNaN(t.loss) && !math.IsInf(t.loss, 0) {
			known = append(known, t.loss)
		}
	}
	if len(known) < 2 {
		return nil
	}
	slices.Sort(known)
	least, scale := known[0], known[len(known)/2]-known[0]
	if scale == 0 {
		scale = known[len(known)-1] - least
	}
	if scale == 0 {
		return nil
	}
	out, mean, square := make([]float64, len(tried)), 0.0, 0.0
	for i, t := range tried {
		x := t.loss
		if math.IsNaN(x) || math.IsInf(x, 0) {
			x = known[len(known)-1]
		}
		out[i] = math.Log1p((x - least) / scale)
		mean += out[i] / float64(len(out))
	}
	for _, x := range out {
		square += (x - mean) * (x - mean) / float64(len(out))
	}
	for i := range out {
		out[i] = (out[i] - mean) / math.Sqrt(square)
	}
	return out
}

// solve computes the weights for the losses, and returns their log marginal likelihood up to a constant.
func (p *gaussianProcess) solve(losses []float64) (likelihood float64, ok bool) {
	n := len(p.at)
	p.losses = losses
	covariance := mat.NewSymDense(n, nil)
	for i := range n {
		for j := range i + 1 {
			covariance.SetSym(i, j, p.kernel(p.at[i], p.at[j]))
		}
		covariance.SetSym(i, i, 1+p.noise)
	}
	if !p.factor.Factorize(covariance) {
		return 0, false
	}
	y := mat.NewVecDense(n, losses)
	p.weight = mat.NewVecDense(n, nil)
	if p.factor.SolveVecTo(p.weight, y) != nil {
		return 0, false
	}
	p.best = math.Inf(1)
	for _, at := range p.at {
		mean, _ := p.posterior(at)
		p.best = min(p.best, mean)
	}
	return -mat.Dot(y, p.weight)/2 - p.factor.LogDet()/2, true
}

// believing returns the process that has also observed its own prediction at a point, or nil if there is none. It
// expects little further improvement near that point. This is the "kriging believer" of Ginsbourger, Le Riche and
// Carraro.
func (p *gaussianProcess) believing(at []float64) *gaussianProcess {
	mean, _ := p.posterior(at)
	next := &gaussianProcess{at: append(slices.Clip(p.at), at), lengthScales: p.lengthScales, noise: p.noise}
	if _, ok := next.solve(append(slices.Clip(p.losses), mean)); !ok {
		return nil
	}
	return next
}

// kernel is the Matérn 5/2 kernel.
func (p *gaussianProcess) kernel(a, b []float64) float64 {
	square := 0.0
	for i := range a {
		d := (a[i] - b[i]) / p.lengthScales[i]
		square += d * d
	}
	r := math.Sqrt(5 * square)
	return (1 + r + r*r/3) * math.Exp(-r)
}

// posterior returns the posterior mean and standard deviation of the loss at a point.
func (p *gaussianProcess) posterior(at []float64) (mean, deviation float64) {
	k := mat.NewVecDense(len(p.at), nil)
	for i := range p.at {
		k.SetVec(i, p.kernel(at, p.at[i]))
	}
	solved := mat.NewVecDense(len(p.at), nil)
	if p.factor.SolveVecTo(solved, k) != nil {
		return 0, 1
	}
	return mat.Dot(k, p.weight), math.Sqrt(max(0, 1-mat.Dot(k, solved)))
}

// expectedImprovement returns the expected improvement over the best loss at a point.
func (p *gaussianProcess) expectedImprovement(at []float64) float64 {
	mean, deviation := p.posterior(at)
	if deviation < 1e-9 {
		return 0
	}
	z := (p.best - mean) / deviation
	return (p.best-mean)*distuv.UnitNormal.CDF(z) + deviation*distuv.UnitNormal.Prob(z)
}
