package selection

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/job"
)

// This file has the number of trees and their learning rate. Trials have a higher rate than the chosen job, and so need
// fewer trees: how far boosting gets depends on the product of the two, which is called its distance here.

// largeSample is the number of rows from which trials of trees take seconds. They are shorter then, and more are made.
const largeSample = 8000

// mostDoublings limits how far the results of trials are extrapolated. Larger data gets the default trees.
const mostDoublings = 4

func (s Space) isLarge() bool { return s.Rows >= largeSample && !s.IsWide() }

// isSmall reports whether the training rows are so few that a model may mistake noise for effects.
func (s Space) isSmall() bool { return s.Rows < 1000 && s.Doublings == 0 }

const mostTrialTrees = 500

// A trial of trees on up to oneWorkerRows has a single worker. Its rounds are too short to be worth a second core, and
// each further worker would add to their fixed cost. The trees do not depend on the number of workers.
const oneWorkerRows = 4096

// A trial by time that keeps at most fewTrees may have stopped only because the latest rows have another level.
const fewTrees = 24

// subsample is the share of the rows or the columns that a tree gets, if it does not get all.
const subsample = 0.8

// trialTrees returns the most iterations of a trial of trees.
func (s Space) trialTrees() int {
	const mostWork, ofLargeSample = 10_000_000_000, 160
	switch {
	case s.IsWide():
		return max(1, min(mostTrialTrees, mostWork/s.iterationWork()))
	case s.isLarge():
		return ofLargeSample
	}
	return mostTrialTrees
}

// trialRate returns the learning rate of a trial.
func (s Space) trialRate(e *entry) float64 {
	if s.isLarge() {
		return 0.25 * s.damping(e.Variant) / float64(e.slowdown())
	}
	return 0.125
}

// slowdown returns the factor by which an entry's trials have more trees than usual, and a lower rate.
func (e *entry) slowdown() int {
	if e.patient {
		return 3
	}
	return 1
}

// damping returns the factor by which the steps of a variant's trees are shorter than their rate says. Small samples
// can afford to ignore it.
func (s Space) damping(v job.Variant) float64 {
	if cmp.Or(v.Loss, s.commonLoss) == "poisson" && s.isLarge() {
		return 2
	}
	return 1
}

// trial returns the trial of an entry. That of trees is a single fit that stops early, in place of the several fits
// that choose their number by default.
func (s Space) trial(e *entry, fold int) Trial {
	v := e.Variant
	if v.Family == job.TreeFamily {
		rowFraction := subsample
		if leavesOf(v) != "" { // large trees suit labels with little noise, for which every row counts
			rowFraction = 1
		}
		trees, stop := s.trialTrees(), fmt.Sprint("run.stop.patience=", 20*e.slowdown())
		v.Settings = append(slices.Clip(v.Settings), fmt.Sprint("optimizer.rate=", s.trialRate(e)),
			fmt.Sprint("model.trees=", trees*e.slowdown()), fmt.Sprint("model.row_fraction=", rowFraction),
			stop, "model.min_rows=5", "run.curve=off")
		if s.Rows <= oneWorkerRows {
			v.Settings = append(v.Settings, "run.workers=1")
		}
	}
	return Trial{v, fold}
}

// lengthOf returns the share of the most trees of a trial that an entry has kept in its first fold.
func (s Space) lengthOf(e *entry) float64 {
	return min(1, float64(e.fits[0].Trees)/float64(s.trialTrees()*e.slowdown()))
}

// isUnfinished reports whether the trees of an entry were still improving at the end of their trial.
func (s Space) isUnfinished(e *entry) bool { return s.lengthOf(e) > 0.9 && e.fits[0].LateGain > 0.01 }

// finalSettings returns the keys with which the trees of an entry are trained on all rows. atCeiling says that they
// limit the number of trees, although more might help.
func (s Space) finalSettings(e *entry) (settings []string, atCeiling bool) {
	m, enlarged := &e.fits[0].Job.Model, leavesOf(e.Variant) != ""
	leaves := s.finalLeaves(e)
	if settings = slices.Clip(e.Settings); enlarged {
		settings = toggled(settings, leavesKey+leavesOf(e.Variant))
	}
	if !s.fixesTrees(e) {
		if enlarged && s.Doublings <= mostDoublings {
			settings = append(settings, fmt.Sprint(leavesKey, leaves))
		}
		return settings, false
	}
	// The best distance is about proportional to the rows. Larger trees take up a part of that.
	growth := max(1, s.Scale) * math.Sqrt(float64(m.Leaves)/float64(leaves)) * Folds / (Folds - 1)
	if s.isUnfinished(e) && s.isLarge() {
		const steep = 0.05 // a trial that ends with such a gain has gone half of the way at most
		growth *= 1 + min(1, e.fits[0].LateGain/steep)
	}
	kept := 0
	for _, fit := range e.fits {
		kept += fit.Trees
	}
	distance := growth * s.trialRate(e) * float64(kept) / float64(len(e.fits))
	trees, rate := s.finalSteps(e.Variant, leaves, distance)
	atCeiling = s.isUnfinished(e) || float64(trees+1)*rate < 0.9*distance
	// Subsampling averages out the variance of exact splits, unless there are too few columns to leave one out.
	const fewColumns = 7
	rowFraction := m.RowFraction
	if s.hasOverfitted(e) && !m.RandomSplits && s.Columns > fewColumns {
		rowFraction, settings = subsample, append(settings, fmt.Sprint("model.column_fraction=", subsample))
	}
	return append(settings, fmt.Sprint("model.trees=", trees), fmt.Sprint("optimizer.rate=", rate),
		fmt.Sprint(leavesKey, leaves), fmt.Sprint("model.min_rows=", m.MinRows),
		fmt.Sprint("model.row_fraction=", rowFraction)), atCeiling
}

// fixesTrees reports whether the job takes its number of trees from the trials of an entry. Validating it again would
// double the time. That pays only on much more data than the sample, and only if noise sets a limit to the trees.
func (s Space) fixesTrees(e *entry) bool {
	switch {
	case s.Tuned, s.IsWide() && s.trialTrees() < mostTrialTrees && s.lengthOf(e) > 0.9:
		return false
	case s.ByTime && e.fits[0].Trees <= fewTrees: // the job's own validation can tell
		return false
	case s.Doublings == 0:
		return true
	}
	return s.isLarge() && s.Doublings <= mostDoublings && (s.isUnfinished(e) || leavesOf(e.Variant) != "")
}

// finalLeaves returns the leaves of the job's trees. They grow with the rows, from those of the trial.
func (s Space) finalLeaves(e *entry) int {
	tried, growth := e.fits[0].Job.Model.Leaves, max(1, s.Scale)
	if s.GivenSize || !s.isLarge() || s.Columns > mostColumnsOfLargest {
		return tried
	}
	if s.hasOverfitted(e) { // they have won even so, and the low rate of the job will favor them further
		return largestTrees
	}
	return int(min(largestTrees, float64(tried)*growth))
}

// hasOverfitted reports whether an entry has large trees for one output, whose trial was ended by their variance.
func (s Space) hasOverfitted(e *entry) bool {
	return leavesOf(e.Variant) != "" && !s.isUnfinished(e) && s.Outputs == 1 && s.Doublings == 0
}

// finalSteps divides a distance into trees. A low rate gives the best model, and a higher one is taken if the trees
// would exceed their ceiling, which gives all sizes about the same time.
func (s Space) finalSteps(v job.Variant, leaves int, distance float64) (trees int, rate float64) {
	// The rows of a sample cost a tree as much as rowLeaves leaves. On larger data, the size hardly matters.
	const allLeaves, rowLeaves, onLargerData = 200_000, 70, 800
	lowest, highest, ceiling := 0.05*s.damping(v), 0.1*s.damping(v), allLeaves/(rowLeaves+leaves)
	if s.Doublings > 0 {
		highest, ceiling = 1.5*highest, onLargerData
	}
	if s.Outputs > 1 && s.isLarge() { // each class needs trees, and their loss gains little from a low rate
		lowest, highest, ceiling = 0.125, 0.2, min(ceiling, onLargerData)/2
	}
	rate = math.Round(1000*max(lowest, min(distance/float64(ceiling), highest))) / 1000
	return max(1, min(ceiling, int(distance/rate))), rate
}
