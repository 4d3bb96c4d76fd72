package irls

import (
	"math"

	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/linalg"
)

// family is the distribution of the labels, with its link. The zero value is the normal one.
type family struct {
	binary bool
	power  float64 // of the variance, with the log link
}

func familyOf(m *job.Model) family {
	return family{binary: m.RowLoss().Labels == kind.TwoClasses, power: m.VariancePower()}
}

func (f family) normal() bool { return f == family{} }

// canonical reports whether the Hessian is the Fisher information.
func (f family) canonical() bool { return f.power <= 1 }

// fixedDispersion reports whether the dispersion is 1.
func (f family) fixedDispersion() bool { return f.binary || f.power == 1 }

// separable reports whether the likelihood may have no maximum.
func (f family) separable() bool { return f.binary || f.power >= 1 && f.power < 2 }

// at returns half the deviance of a row, and its derivatives with respect to the margin. Binary labels are 0 and 1.
func (f family) at(margin, label float64) (loss, slope, curvature float64) {
	switch {
	case f.binary:
		loss, slope = linalg.Logistic(margin, label > 0)
		return loss, slope, f.information(margin)
	case f.normal():
		loss, slope = linalg.Squared(margin, label)
		return loss, slope, 1
	}
	return linalg.Tweedie(margin, label, f.power)
}

// information returns the expected curvature.
func (f family) information(margin float64) float64 {
	switch {
	case f.binary:
		e := linalg.Exp(-math.Abs(margin))
		return e / float64((1+e)*(1+e))
	case f.normal():
		return 1
	}
	return linalg.Exp(float64((2 - f.power) * margin))
}

// likelihood returns the log-likelihood of a row, whose variance is inversely proportional to its weight. Of
// the normal family it returns only the term of the weight: the rest follows from the deviance.
func (f family) likelihood(margin, label, weight, dispersion float64) float64 {
	loss, _, _ := f.at(margin, label)
	switch {
	case f.binary:
		return float64(-weight * loss)
	case f.normal():
		return linalg.Log(weight) / 2
	case f.power == 1 && label > 0:
		return float64(weight * (float64(label*(linalg.Log(label)-1)) - linalg.LogGamma(label+1) - loss))
	case f.power == 1:
		return float64(-weight * loss)
	}
	dispersion /= weight
	return saturated(label, f.power, dispersion) - loss/dispersion
}

// saturated returns the log density of a gamma or Tweedie distribution at its own mean.
func saturated(y, p, dispersion float64) float64 {
	if y == 0 {
		return 0
	}
	logY, shape := linalg.Log(y), 1/dispersion
	events := linalg.Exp(float64((2-p)*logY)) / dispersion
	switch {
	case !(events < 1e6): // the saddlepoint approximation is exact to six digits, and the series would cancel
		return -(linalg.LogTwoPi + linalg.Log(dispersion) + float64(p*logY)) / 2
	case p == 2:
		return float64(shape*(linalg.Log(shape)-1)) - linalg.LogGamma(shape) - logY
	}
	return poissonGammaSeries(events/(2-p), (2-p)/(p-1)) - logY
}

// poissonGammaSeries returns ln(y·f(y)) at the mean y of a sum of gamma variables of some shape, whose number
// is Poisson with the mean events (Dunn, Smyth, Statistics and Computing 2005). The terms form a bell, so
// one for each standard deviation is enough.
func poissonGammaSeries(events, shape float64) float64 {
	total := float64(events * shape) // y over the scale
	z := linalg.Log(events) + float64(shape*linalg.Log(total))
	term := func(j float64) float64 {
		return float64(j*z) - linalg.LogGamma(j+1) - linalg.LogGamma(float64(j*shape))
	}
	peak, stride := max(1, math.Round(events)), max(1, math.Floor(math.Sqrt(events/(1+shape))))
	top, sum := max(term(peak), term(peak+1), term(max(1, peak-1))), 0.0
	for _, step := range []float64{-stride, stride} {
		for j := peak + max(0, step); j >= 1; j += step {
			x := term(j) - top
			if sum += linalg.Exp(x); !(x > -30) && j != peak {
				break
			}
		}
	}
	return top + linalg.Log(float64(sum*stride)) - events - total
}
