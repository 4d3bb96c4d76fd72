package selection

import (
	"fmt"
	"slices"

	"parley/internal/job"
)

const randomSplits = "model.random_splits=true"

// Trials grow their trees at a higher learning rate than the chosen job, and so need fewer of them.
const trialRate, finalRate, mostTrialTrees = 0.125, 0.05, 500

// trialKeys is the number of leading trialSettings that the chosen job does not keep.
const trialKeys = 5

// trialSettings make a trial a single fit that stops early, in place of the several fits that choose the number of
// trees by default.
func (s *search) trialSettings() []string {
	settings := []string{fmt.Sprint("optimizer.rate=", trialRate), fmt.Sprint("model.trees=", s.trialTrees()),
		"run.stop.patience=20", "model.row_fraction=0.8", "model.min_rows=5"}
	if s.IsWide() { // most of the time and the memory would go into the histograms
		settings = append(settings, "model.bins=63")
	}
	return settings
}

// bestTrees returns the best boosted trees, or nil. It starts from the choices of the best additive model, which may be
// nil, and gives up early if trees are far behind that.
func (s *search) bestTrees(additive *entry) *entry {
	const mostOutputs = 40 // each class needs trees of its own, which takes too long with more classes
	const leastRows = 150  // on smaller folds, early stopping finds gains even in noise
	if (s.Outputs > mostOutputs || s.Rows < leastRows || s.IsTooWideForTrees()) && additive != nil {
		return nil
	}
	first := job.Variant{Family: job.TreeFamily, Loss: s.Losses[0], Settings: s.trialSettings()}
	if additive != nil {
		first.Codes = additive.Codes
	}
	// A logarithmic link can make the effects on a mildly skewed label additive, which trees have no need of.
	if additive != nil && first.Loss != "mse" {
		first.Loss = additive.Loss
	}
	// Random splits reduce overfitting, so a sample would overrate what they do for much larger data.
	if s.Doublings == 0 && !s.GivenSplits {
		first.Settings = append(first.Settings, randomSplits)
	}
	best := s.try(first)
	if best != nil && additive == nil { // the user's settings allow only trees, so no trial has judged the codes
		best = s.challengeByCodes(best)
	}
	const reach = 0.05 // trees have no words, and crosses seldom make up for more than this share of the loss
	if best != nil && (additive == nil || additive.Words == nil || s.contest(additive, best).gain > -reach) {
		best = s.challenge(best, s.addCrosses)
	}
	return best
}

// finalSettings returns the keys with which the trees of an entry are trained on all rows. If the trials had about as
// many rows, they have already validated the number of trees, and the job need not repeat that.
func (s *search) finalSettings(e *entry) []string {
	settings := slices.Clone(e.Settings[trialKeys:])
	cutShort := s.trialTrees() < mostTrialTrees && 10*e.fits[0].Trees > 9*s.trialTrees()
	if s.Doublings > 0 || s.Tuned || cutShort {
		return settings
	}
	trees := 0
	for _, fit := range e.fits {
		trees += fit.Trees
	}
	// The best number of trees is about proportional to the rows, and inversely proportional to the learning rate.
	trees = int(float64(trees) / float64(len(e.fits)) * (trialRate / finalRate * Folds / (Folds - 1)))
	m := &e.fits[0].Job.Model
	return append(settings, fmt.Sprint("model.trees=", max(1, trees)), fmt.Sprint("optimizer.rate=", finalRate),
		fmt.Sprint("model.leaves=", m.Leaves), fmt.Sprint("model.min_rows=", m.MinRows), fmt.Sprint("model.row_fraction=", m.RowFraction))
}
