package metric

import "parley/internal/linalg"

// AddAmounts adds rows of a gamma or Tweedie model with a variance power. The other arguments are those
// of AddCounts. The loss of a row is half its deviance. The metrics gamma_deviance and tweedie_deviance are
// scikit-learn's mean_tweedie_deviance(label, mean, sample_weight=weight).
func (s *Summary) AddAmounts(power float64, margins, means []float64, labels, weights, exposure []float32) {
	s.bound(margins, means, labels, weights)
	for i, mean := range means {
		y := float64(labels[i])
		loss, _, _ := linalg.Tweedie(margins[i], y, power)
		s.addOrRecord(Outcome{Kind: Amounts, Shape: power, Weight: weigh(1, weights, i), Loss: loss,
			Margin: margins[i], Prediction: mean, Label: y, Exposure: weigh(1, exposure, i)})
	}
}

// AddQuantiles adds rows with predictions of a quantile. The loss of a row is the pinball loss.
func (s *Summary) AddQuantiles(quantile float64, predictions []float64, labels, weights []float32) {
	for i, p := range predictions {
		loss, _ := linalg.Pinball(p, float64(labels[i]), quantile)
		s.addOrRecord(Outcome{Kind: Quantiles, Shape: quantile, Weight: weigh(1, weights, i), Loss: loss, Prediction: p, Label: float64(labels[i])})
	}
}

func (s *Summary) addAmount(o *Outcome) {
	w, p := o.Weight, o.Shape
	s.addError(o)
	s.LabelSum, s.Largest = s.LabelSum+float64(w*o.Label), max(s.Largest, o.Label)
	// The null model predicts rate·exposure. These sums give its best rate, and its loss.
	margin := linalg.Log(o.Exposure)
	size := linalg.Exp(float64((2 - p) * margin))
	s.Exposure += float64(w * size)
	s.Rates += float64(float64(w*size) * (o.Label / o.Exposure))
	switch {
	case p == 2:
		s.CountedLog += float64(w * (linalg.Log(o.Label) - margin))
	case o.Label > 0:
		s.CountedLog += float64(w * linalg.Exp(float64((2-p)*linalg.Log(o.Label))))
	}
}

// NullRate returns the best prediction for the exposure 1 without features, of Amounts.
func (s *Summary) NullRate() float64 { return s.Rates / s.Exposure }

// NullLoss returns what Loss of Amounts would be with NullRate. It is 0 where all rates are equal.
func (s *Summary) NullLoss() float64 {
	const rounding = 1e-12
	p, margin := s.Shape, linalg.Log(s.NullRate())
	null, perfect := float64(s.Exposure*margin), s.CountedLog
	if p != 2 {
		scale := float64((p - 1) * (2 - p))
		null, perfect = float64(s.Exposure*linalg.Exp(float64((2-p)*margin)))/scale, s.CountedLog/scale
	}
	if !(null-perfect > rounding*max(null, -null)) {
		return 0
	}
	return null - perfect
}

// DevianceName returns the name of the deviance among the metrics of Amounts.
func (s *Summary) DevianceName() string {
	if s.Shape == 2 {
		return "gamma_deviance"
	}
	return "tweedie_deviance"
}

// IsNumeric reports whether rows of the kind have a number as their label and their prediction.
func (k Kind) IsNumeric() bool {
	return k == Regression || k == Counts || k == Amounts || k == Quantiles
}

// bound applies Bounds to predictions, in place.
func (s *Summary) bound(margins, means []float64, labels, weights []float32) {
	for i, margin := range margins {
		margins[i] = s.Bounds.Clip(margin, labels[i])
		if margins[i] == margin {
			continue
		}
		means[i] = linalg.Exp(margins[i])
		if weigh(1, weights, i) > 0 {
			s.Bounded++
		}
	}
}
