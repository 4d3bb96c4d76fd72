package selfcheck

import (
	"cmp"

	"parley/internal/linalg"
	"parley/internal/plan"
)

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
