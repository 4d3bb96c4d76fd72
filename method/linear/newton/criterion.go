package newton

import (
	"math"

	"parley/internal/linalg"
)

// This file lets a GLM choose its L2 strength by an information criterion, without holding rows out. That needs the
// exact Hessian and many rows for each parameter. GLM.stepExactly calls it near the optimum. There the loss is
// quadratic, so the Hessian tells both the training loss and the effective degrees of freedom for every strength, at no
// further pass. The criterion is AIC, or generalized cross-validation for the squared loss (Golub, Heath, Wahba,
// Technometrics 1979).
//
// A GLM is Newton's method for a linear model, here on a single range with all g.Keys parameters. The first g.Penalized
// of them are regularized, and the others are biases. The objective is the mean loss plus the L2 penalty, whose
// strength is g.l2·10^g.level. These fields matter too:
//
//   - g.initial and g.objective are the objective at the start and at the last accepted point. That point is still the
//     trial point, which the last pass has evaluated. g.loss/g.weight is its mean loss, slotProduct has the gradient of
//     that, and totals[termDistance] is its squared distance from the weights that the penalty pulls towards.
//   - g.noise(loss) is the dispersion divided by g.Rows, the effective number of rows. It is one nat of log-likelihood
//     in units of the mean loss, which is what AIC charges for a degree of freedom. The setting g.Dispersion is 0 for
//     the squared loss, whose dispersion is instead the variance of the residuals, 2·loss.
//   - Criterion says that the job chooses its penalty in this way. Barrier is above 0 if the Newton steps are damped,
//     that is, shortened by adding curvature to each row.
//
// The dispersion is the number by which a row's loss is divided to give its negative log-likelihood, up to a constant.
// It is 1 for the logistic loss. With sample weights w, the effective number of rows is (Σw)²/Σw².

// The criterion is evaluated on a grid of levels. A level multiplies the initial L2 strength by 10^level. A point of
// the grid costs no pass, so the grid is wide and fine.
const (
	lowestLevel  = -9.0
	highestLevel = 8.0
	levelStep    = 0.125 // a factor of 1.33
)

const (
	// maxSelections limits how often the penalty is chosen. Each change moves the optimum, and with it the Hessian on
	// which the choice was based, and costs further passes.
	maxSelections = 3
	// The penalty is chosen only near the optimum, where the quadratic model is accurate: when a Newton step predicts a
	// decrease of at most this fraction of the total decrease so far (the gain).
	nearlyQuadratic = 1e-3
	// Damped steps stay where the quadratic model is accurate, so with damping the penalty is chosen sooner: when the
	// predicted decrease is at most dampedGain of the gain and dampedObjective of the objective.
	dampedGain      = 0.01
	dampedObjective = 0.05
)

// shouldSelectPenalty reports whether it is time to choose a penalty, given the decrease of the objective that is left.
func (g *GLM) shouldSelectPenalty(decrease float64) bool {
	// The gain counts as at least the noise, so that a fit that gains next to nothing still gets to choose.
	gain := max(g.initial-g.objective, g.noise(g.objective))
	small := nearlyQuadratic * gain
	if g.Barrier > 0 {
		small = max(small, min(dampedGain*gain, dampedObjective*g.objective))
	}
	return g.Criterion && g.selections < maxSelections && decrease <= small
}

// selectPenalty sets the penalty that the criterion prefers, and reports whether it has changed.
func (g *GLM) selectPenalty(totals []float64) bool {
	loss := g.loss / g.weight
	path := g.newRidgePath(loss)
	level := g.level
	least := math.Inf(1)
	for at := highestLevel; at >= lowestLevel; at -= levelStep {
		fit, freedom := path.at(timesPowerOfTen(g.l2, at))
		score := fit + float64(freedom*g.noise(fit)) // AIC, in units of the mean loss
		// Generalized cross-validation is fit/(1 - freedom/rows)², which approximates the leave-one-out loss.
		if rest := 1 - freedom/g.Rows; g.Dispersion == 0 { // the squared loss gets generalized cross-validation
			score = max(fit, 0) / float64(rest*rest)
		}
		if score < least-float64(0.01*g.noise(max(fit, 0))) { // on a near tie, keep the stronger penalty
			level = at
			least = score
		}
	}
	change := math.Abs(level - g.level)
	g.selections++
	if change <= 1 { // a factor of up to 10 moves the optimum too little to choose again
		g.selections = maxSelections
	}
	if change <= 2*levelStep { // not worth further passes
		return false
	}
	g.level = level
	g.objective = loss + float64(g.Penalty()/2*totals[termDistance])
	return true
}

// ridgePath is the quadratic approximation of the loss around a point, minimized over the biases. It is expressed in
// the Hessian's eigenvectors, in which the optimum for any L2 strength has a closed form.
type ridgePath struct {
	loss        float64   // the mean loss at the point, once the biases are optimal
	biases      float64   // the number of parameters without a penalty, each of which is a degree of freedom
	eigenvalues []float64 // those of the Hessian of the regularized weights
	gradient    []float64 // the gradient of the loss along each eigenvector
	distances   []float64 // the point's distance along each from the weights that the penalty pulls towards
}

// newRidgePath returns the path around the trial point, whose mean loss is loss.
func (g *GLM) newRidgePath(loss float64) *ridgePath {
	n := g.Keys
	penalized := g.Penalized
	// h is the n×n Hessian of the loss by rows, with its diagonal raised slightly against rounding errors.
	h := g.hessian(hessianJitter)
	gradient := linalg.Doubles(g.Slot(slotProduct))
	for b := n - 1; b >= penalized; b-- { // Gaussian elimination of the biases
		pivot := h[b*n+b]
		if !(pivot > 0) {
			continue
		}
		loss -= float64(gradient[b]*gradient[b]) / (2 * pivot)
		for i := range b {
			share := -h[b*n+i] / pivot
			linalg.AddScaled(h[i*n:i*n+b], h[b*n:b*n+b], share)
			gradient[i] += float64(share * gradient[b])
		}
	}
	for i := range penalized { // pack the block of the weights into a square matrix
		copy(h[i*penalized:], h[i*n:i*n+penalized])
	}
	p := &ridgePath{
		loss:      loss,
		biases:    float64(n - penalized),
		gradient:  make([]float64, penalized),
		distances: make([]float64, penalized),
	}
	if penalized == 0 {
		return p
	}
	var vectors []float64
	p.eigenvalues, vectors = linalg.NewSpectrum(h[:penalized*penalized], penalized).Eigen(penalized)
	// fromPrior has each regularized weight minus the value that the penalty pulls it towards. Row i of vectors has
	// element i of every eigenvector, so the loop projects the gradient and these distances on them.
	for i, distance := range g.fromPrior() {
		row := vectors[i*penalized:][:penalized]
		linalg.AddScaled(p.gradient, row, gradient[i])
		linalg.AddScaled(p.distances, row, distance)
	}
	return p
}

// at returns the training loss and the effective degrees of freedom at the optimum for a penalty.
//
// Along an eigenvector with eigenvalue e, gradient g and distance d, a step s changes the loss by g·s + e·s²/2, and
// the penalty is l2·(d + s)²/2. Their sum is least at s = -(g + l2·d)/(e + l2). The penalty shrinks the fit in this
// direction by the factor e/(e + l2), so the direction counts as that fraction of a degree of freedom.
func (p *ridgePath) at(l2 float64) (loss, freedom float64) {
	loss = p.loss
	freedom = p.biases
	for i, e := range p.eigenvalues {
		e = math.Abs(e) // below 0 only by rounding
		step := -(p.gradient[i] + float64(l2*p.distances[i])) / (e + l2)
		loss += float64(step * (p.gradient[i] + float64(e*step)/2))
		freedom += e / (e + l2)
	}
	return loss, freedom
}
