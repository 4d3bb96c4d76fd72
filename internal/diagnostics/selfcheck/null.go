package selfcheck

import (
	"cmp"
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// nullComparison has the mean losses of a model and of the null model on some rows. Both are 0 for
// perfect predictions.
type nullComparison struct {
	model, loss float64
	// noise is how much better the null model may look by chance. It is fitted to the rows being compared, which the
	// model has not seen unless they are its training rows.
	noise float64
	// unit is the dispersion of the loss: fitting the constant lowers the summed loss by half of it.
	unit   float64
	metric string
	shown  float64 // the factor that converts a loss to the metric in messages
}

func (c nullComparison) gain() float64 { return c.loss - c.model }

// nullOf compares a model with the best constant prediction for the rows of a summary. It is false
// where that is not known, or is perfect.
func nullOf(p *plan.Plan, set plan.Set, s *metric.Summary) (c nullComparison, ok bool) {
	c = nullComparison{model: s.MeanLoss(), metric: "loss", shown: 1}
	share, unit := s.LabelSum/s.Weight, 1.0
	switch s.Kind {
	case metric.Regression:
		c.loss, c.metric, c.shown = s.M2/s.Weight/2, "mse", 2
		unit = 2 * c.loss
	case metric.Counts:
		c.model, c.loss = s.Deviance/s.Weight/2, s.NullDeviance()/s.Weight/2
		c.metric, c.shown, unit = "poisson_deviance", 2*s.Weight/s.Exposure, max(1, 2*c.loss)
	case metric.Amounts:
		c.loss, c.metric, c.shown = s.NullLoss()/s.Weight, s.DevianceName(), 2
		unit = 2 * c.loss
	case metric.Quantiles: // the labels' quantile is not known, but their variance bounds its loss (Scarf, 1958)
		c.loss, c.metric = math.Sqrt(s.Shape*(1-s.Shape)*s.M2/s.Weight), "pinball_loss"
		unit = 2 * c.loss
	case metric.Classification:
		c.loss, c.metric = entropy([]float64{share, 1 - share}), "logloss"
	case metric.MarginClassification:
		c.loss, c.metric = 2*min(share, 1-share), "hinge_loss"
		c.noise = 0.05 // solvers smooth the hinge's corner, where the null model has most rows
	case metric.Multiclass:
		shares := classShares(p, set, s)
		c.model, c.loss, c.metric = s.Deviance/s.Weight/2, entropy(shares), "logloss"
		unit = float64(len(shares))
	}
	if s.Custom.Rows > 0 {
		c = nullComparison{model: s.MeanLoss(), loss: s.Custom.NullExcess / s.Weight, metric: "loss above that of perfect predictions", shown: 1}
		unit = 2 * c.loss
	}
	c.unit = unit
	if set != plan.SetTrain {
		c.noise += 5 * unit / float64(s.Rows)
		if p.Job.Model.ClassWeight != "" { // its probabilities are those of balanced classes
			return c, false
		}
	}
	return c, c.loss > 0 && !math.IsNaN(c.model)
}

// trainedNull is nullOf for rows that the model has not seen, and a null model that has not seen them either: its constant
// is that of the training rows. The noise includes two standard errors of the difference between the two losses. As for a
// log-likelihood ratio, its variance in a row is twice the dispersion times what the model has gained in training.
//
// That gain is also what the rows should show, so the noise is counted from it, and not from 0. Otherwise a model would
// be allowed to fall further behind the null model the more it overfits, most of all if a class is rare.
func trainedNull(p *plan.Plan, set plan.Set, s, train *metric.Summary) (nullComparison, bool) {
	c, ok := nullOf(p, set, s)
	fitted, _ := nullOf(p, plan.SetTrain, train)
	expected := max(0, fitted.gain())
	dispersion := max(c.unit, fitted.unit) // a few rows may have nearly equal labels by chance
	c.noise = max(c.noise, 2*math.Sqrt(2*dispersion*expected/float64(s.Rows))) - expected
	own := c.loss
	share, trained, shift := s.LabelSum/s.Weight, train.LabelSum/train.Weight, s.Mean-train.Mean
	switch {
	case s.Custom.Rows > 0: // its null model is that of training already
	case set == plan.SetTest && p.Job.Data.Downsampled(): // the training rows have other shares on purpose
	case s.Kind == metric.Regression:
		c.loss += shift * shift / 2
	case s.Kind == metric.Quantiles: // this remains an upper bound
		c.loss += max(s.Shape*shift, (s.Shape-1)*shift)
	case s.Kind == metric.Counts || s.Kind == metric.Amounts:
		rate := func(s *metric.Summary) float64 { return cmp.Or(s.Rates, s.LabelSum) / s.Exposure }
		excess, _, _ := linalg.Tweedie(linalg.Log(rate(train)), rate(s), max(1, s.Shape))
		c.loss += excess * s.Exposure / s.Weight
	case s.Kind == metric.Classification:
		c.loss = crossEntropy([]float64{share, 1 - share}, []float64{trained, 1 - trained})
	case s.Kind == metric.MarginClassification && (share > 0.5) != (trained > 0.5):
		c.loss = 2 - c.loss
	case s.Kind == metric.Multiclass && ok && classShares(p, plan.SetTrain, train) != nil:
		c.loss = crossEntropy(classShares(p, set, s), classShares(p, plan.SetTrain, train))
	}
	// Only a sample of the training rows may have been measured. If that lacks a rare class or event, its constant has an
	// infinite loss, which no model could exceed.
	if train.Rows < p.TrainRows && !linalg.FiniteScalar(c.loss) {
		c.loss = own
	}
	return c, ok
}

// classShares returns those of the classes by weight, or nil if they are not known.
func classShares(p *plan.Plan, set plan.Set, s *metric.Summary) []float64 {
	shares, stats := make([]float64, len(p.Train.Labels)), p.Train.Statistics
	switch {
	case p.Job.Model.ClassWeight.ByClass() != nil && stats != nil:
		shares = stats.Shares(p.Train.LabelRows())
		for k, w := range p.ClassWeights() {
			shares[k] *= float64(w)
		}
	case p.Job.Model.ClassWeight != "":
		buffer.Fill(shares, 1/float64(len(shares)))
	case s.Weight == float64(s.Rows):
		counts := make([]int64, len(shares)+1) // the last one is for classes that training lacks
		for pair, n := range s.Confusion {
			counts[min(int(pair/metric.MaxClasses), len(shares))] += n
		}
		for k := range shares {
			shares[k] = float64(counts[k]) / s.Weight
		}
	case stats != nil && set == plan.SetTrain:
		return stats.Shares(nil)
	default:
		return nil
	}
	return shares
}

func entropy(shares []float64) float64 { return crossEntropy(shares, shares) }

func crossEntropy(shares, predicted []float64) (nats float64) {
	for k, q := range predicted {
		if shares[k] > 0 {
			nats -= float64(shares[k] * linalg.Log(q))
		}
	}
	return nats
}

// localMinimum warns of a custom loss that levels off, unless the model has removed most of it.
func localMinimum(r *Result, train *metric.Summary) *param.Warning {
	stats := r.Plan.Train.Statistics
	if stats == nil || stats.Null == nil || !stats.Null.Redescends || train.Custom.Excess <= train.Custom.NullExcess/2 {
		return nil
	}
	return warning("local_minimum", "model.loss levels off at the errors that many rows start with, so training may have ended in a local minimum: "+
		"divide prediction - label by a larger scale, or compare with a convex loss such as Huber's")
}

// These are the codes of the warnings that a constant prediction does better than the model, and that a recommender does
// no better than its constant, the most popular items.
const (
	WorseThanNull      = "worse_than_null"
	NotAbovePopularity = "not_above_popularity"
)

// Standing compares a model with the null model on rows that neither has seen.
type Standing struct {
	Metric string  // the one that measures the loss
	Null   float64 // the null model's Metric
	Model  float64 // the model's
	// Gain is the share of a constant's loss that the model removes. That constant is the best one for these very rows, so
	// that a model gains nothing by a shift of the mean label.
	Gain float64
}

// StandingOn returns the Standing of a model on its test or held-out rows. ok is false if the null model is not known.
func StandingOn(r *Result, set plan.Set) (_ Standing, ok bool) {
	s := r.Summaries[set]
	train := cmp.Or(r.FirstTrain, r.Summaries[plan.SetTrain])
	if j := r.Plan.Job; s == nil || train == nil || j.Data.Offset != nil || !j.Model.About().Supervised() {
		return Standing{}, false
	}
	null, ok := trainedNull(r.Plan, set, s, train)
	best, _ := nullOf(r.Plan, set, s)
	gain := best.gain() / best.loss
	if !ok || !linalg.FiniteScalar(gain) {
		return Standing{}, false
	}
	standing := Standing{Metric: null.metric, Null: null.loss * null.shown, Model: null.model * null.shown, Gain: gain}
	return standing, true
}
