package survey

import (
	"math"

	"parley/internal/linalg"
)

// A glm is a small generalized linear model of the sampled rows. The draft asks it which of two
// forms of a job fits the data better.
type glm struct {
	kind   string      // linear, logistic or poisson
	x      [][]float64 // by feature; the first is 1 in all rows
	y      []float64
	offset []float64 // of the margin; nil for none

	weights  []float64
	variance []float64 // of each weight
	means    []float64 // predicted, by row
}

const (
	glmSteps = 12
	// glmRidge keeps the weights finite where features separate the classes, or repeat each other.
	glmRidge = 0.01
)

// fit runs Newton's method from the mean label, and halves steps that raise the loss.
func (m *glm) fit() {
	m.weights, m.means = make([]float64, len(m.x)), make([]float64, len(m.y))
	m.start()
	loss := m.predict()
	for range glmSteps {
		from, step, before := m.weights, m.newton(), loss
		for size := 1.0; size > 1e-6; size /= 2 {
			m.weights = append([]float64(nil), from...)
			linalg.AddScaled(m.weights, step, size)
			if loss = m.predict(); loss <= before {
				break
			}
		}
		if m.kind == "linear" || !(before-loss > 0.05) {
			break
		}
	}
	dispersion := m.dispersion()
	for j := range m.variance {
		m.variance[j] *= dispersion
	}
}

// start sets the bias to the link of the mean label.
func (m *glm) start() {
	m.predict()
	mean, _ := meanVariance(m.y)
	switch exposure, _ := meanVariance(m.means); m.kind {
	case "logistic":
		m.weights[0] = linalg.Log(mean / (1 - mean))
	case "poisson":
		m.weights[0] = linalg.Log(mean / exposure)
	}
}

// predict sets m.means, and returns the negative log-likelihood with the penalty.
func (m *glm) predict() float64 {
	clear(m.means)
	copy(m.means, m.offset)
	for j, x := range m.x {
		linalg.AddScaled(m.means, x, m.weights[j])
	}
	loss := float64(glmRidge / 2 * dot(m.weights[1:], m.weights[1:]))
	for i, margin := range m.means {
		switch loss -= float64(m.y[i] * margin); m.kind {
		case "linear":
			loss += float64(margin * margin / 2)
		case "logistic":
			m.means[i] = 1 / (1 + linalg.Exp(-margin))
			loss += max(margin, 0) + linalg.Log(1+linalg.Exp(-math.Abs(margin)))
		default:
			m.means[i] = linalg.Exp(margin)
			loss += m.means[i]
		}
	}
	return loss
}

// curvature is the variance of a label with this mean, up to the dispersion.
func (m *glm) curvature(mean float64) float64 {
	switch m.kind {
	case "logistic":
		return mean * (1 - mean)
	case "poisson":
		return mean
	}
	return 1
}

// newton returns the Newton step, and sets m.variance to the diagonal of the inverse Hessian.
func (m *glm) newton() []float64 {
	p := len(m.x)
	hessian, descent, weighted := make([]float64, p*p), make([]float64, p), make([]float64, len(m.y))
	for j, x := range m.x {
		for i, mean := range m.means {
			weighted[i] = x[i] * m.curvature(mean)
			descent[j] += float64(x[i] * (m.y[i] - mean))
		}
		for k := j; k < p; k++ {
			hessian[j*p+k] = dot(weighted, m.x[k])
		}
		if j > 0 {
			hessian[j*p+j] += glmRidge
			descent[j] -= float64(glmRidge * m.weights[j])
		}
	}
	_, root, _ := linalg.Cholesky(hessian, p, 0) // root·rootᵀ is the inverse
	half, step := make([]float64, p), make([]float64, p)
	for j := range p {
		linalg.AddScaled(half, root[j*p:][:p], descent[j])
	}
	m.variance = make([]float64, p)
	for j := range p {
		row := root[j*p:][:p]
		step[j], m.variance[j] = dot(row, half), dot(row, row)
	}
	return step
}

// dispersion is how much more the labels scatter than the kind of model assumes.
func (m *glm) dispersion() float64 {
	if m.kind == "logistic" {
		return 1
	}
	squares, expected := 0.0, 0.0
	for i, mean := range m.means {
		squares, expected = squares+float64((m.y[i]-mean)*(m.y[i]-mean)), expected+m.curvature(mean)
	}
	return squares / expected * float64(len(m.y)) / float64(max(len(m.y)-len(m.x), 1))
}

// wald returns the Wald statistic of feature j: about how much the deviance grows without it.
func (m *glm) wald(j int) float64 { return m.weights[j] * m.weights[j] / m.variance[j] }
