package newton

import (
	"math"

	"parley/internal/linalg"
)

// With many rows for each parameter, the penalty is chosen without holding rows out. Near the
// optimum the loss is quadratic, so the exact Hessian tells both the training loss and the
// effective degrees of freedom for every penalty, at no further pass. The criterion is AIC, or
// generalized cross-validation for the squared loss (Golub, Heath, Wahba, Technometrics 1979).

const (
	// The criterion is evaluated on this grid of levels. A level multiplies the initial L2 strength by 10^level.
	lowestLevel, highestLevel, levelStep = -9.0, 8.0, 0.125
	// maxSelections limits how often the penalty is chosen. Each change moves the optimum, and with it the Hessian on
	// which the choice was based.
	maxSelections = 3
	// The penalty is chosen only near the optimum, where the quadratic model is accurate: when a Newton step predicts a
	// decrease of at most this fraction of the total decrease so far (the gain).
	nearlyQuadratic = 1e-3
	// Damped steps stay where the quadratic model is accurate, so with damping the penalty is chosen sooner: when the
	// predicted decrease is at most dampedGain of the gain and dampedObjective of the objective.
	dampedGain, dampedObjective = 0.01, 0.05
)

// shouldSelectPenalty reports whether it is time to choose a penalty.
func (g *GLM) shouldSelectPenalty(decrease float64) bool {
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
	level, least := g.level, math.Inf(1)
	for at := highestLevel; at >= lowestLevel; at -= levelStep {
		fit, freedom := path.at(timesPowerOfTen(g.l2, at))
		score := fit + float64(freedom*g.noise(fit))
		if rest := 1 - freedom/g.Rows; g.Dispersion == 0 {
			score = max(fit, 0) / float64(rest*rest)
		}
		if score < least-float64(0.01*g.noise(max(fit, 0))) { // on a near tie, keep the stronger penalty
			level, least = at, score
		}
	}
	change := math.Abs(level - g.level)
	g.selections++
	if change <= 1 {
		g.selections = maxSelections
	}
	if change <= 2*levelStep {
		return false
	}
	g.level = level
	g.objective = loss + float64(g.Penalty()/2*totals[termDistance])
	return true
}

// ridgePath is the quadratic approximation of the loss around a point, minimized over the biases. It is expressed in
// the Hessian's eigenvectors, in which the optimum for any L2 strength has a closed form.
type ridgePath struct {
	loss, biases                     float64
	eigenvalues, gradient, distances []float64
}

func (g *GLM) newRidgePath(loss float64) *ridgePath {
	n, penalized := g.Keys, g.Penalized
	h, gradient := g.hessian(hessianJitter), linalg.Doubles(g.Slot(slotProduct))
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
	for i := range penalized {
		copy(h[i*penalized:], h[i*n:i*n+penalized])
	}
	p := &ridgePath{loss: loss, biases: float64(n - penalized),
		gradient: make([]float64, penalized), distances: make([]float64, penalized)}
	if penalized == 0 {
		return p
	}
	var vectors []float64
	p.eigenvalues, vectors = linalg.NewSpectrum(h[:penalized*penalized], penalized).Eigen(penalized)
	for i, distance := range g.fromPrior() {
		row := vectors[i*penalized:][:penalized]
		linalg.AddScaled(p.gradient, row, gradient[i])
		linalg.AddScaled(p.distances, row, distance)
	}
	return p
}

// at returns the training loss and the effective degrees of freedom at the optimum for a penalty.
func (p *ridgePath) at(l2 float64) (loss, freedom float64) {
	loss, freedom = p.loss, p.biases
	for i, e := range p.eigenvalues {
		e = math.Abs(e) // below 0 only by rounding
		step := -(p.gradient[i] + float64(l2*p.distances[i])) / (e + l2)
		loss += float64(step * (p.gradient[i] + float64(e*step)/2))
		freedom += e / (e + l2)
	}
	return loss, freedom
}
