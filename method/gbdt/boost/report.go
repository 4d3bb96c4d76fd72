package boost

import (
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method/gbdt"
)

// These are indexes into the figures that Assemble returns for Report and Warnings.
const (
	keptIterations = iota // the iterations in the model, including those of a warm start
	newIterations
	newSplits
	deepestShare // the share of the total gain from splits at the greatest depth that a tree's rounds allow
	repeatedRows // 1 if the statistics show that model.init was fitted to many of the job's rows
	reachedLimit // 1 if validation was still improving at the most trees that the job allows
	lateGain     // see artifact.Report.LateGain
	confinedIterations
	figureCount
)

func (b *booster) measure(forest *gbdt.Forest, repeats bool) []float64 {
	figures := make([]float64, figureCount)
	if repeats {
		figures[repeatedRows] = 1
	}
	figures[keptIterations] = float64(len(forest.Trees) / forest.Outputs)
	figures[newIterations] = float64(len(b.kept()) / forest.Outputs)
	figures[confinedIterations] = float64(b.confinedIterations())
	// The patience may outlast a low limit, so the best iteration must also be among the last tenth.
	if b.Stop.Patience > 0 && !b.done && b.iterations() == b.Trees && 10*b.bestIterations() > 9*b.Trees {
		figures[reachedLimit] = 1
	}
	if scores := b.stopper.scores; len(scores) > 0 {
		before := scores[len(scores)*3/4]
		if gain := (before - scores[len(scores)-1]) / math.Abs(before); gain > 0 {
			figures[lateGain] = min(gain, 1)
		}
	}
	var gain, deepest float64
	for _, t := range b.kept() {
		figures[newSplits] += float64(len(t.splits))
		depths := []int{0} // the depth of each node
		for _, s := range t.splits {
			depth := depths[s.node] + 1
			depths, gain = append(depths, depth, depth), gain+s.gain
			if depth == b.Rounds-1-b.renewalRounds() && depth < b.Leaves-1 {
				deepest += s.gain
			}
		}
	}
	figures[deepestShare] = deepest / positive(gain)
	return figures
}

// Report adds the number of trees, and what the last ones have gained.
func (Hooks) Report(r *artifact.Report, measured []float64, _ []byte) {
	if len(measured) == figureCount {
		r.Trees, r.LateGain = new(int(measured[keptIterations])), measured[lateGain]
		r.ConfinedTrees = int(measured[confinedIterations])
	}
}

// ChosenEpochs implements coordinator.EpochChooser. If validation has kept no tree, or has chosen two numbers of them,
// the second fit validates again.
func (Hooks) ChosenEpochs(j *job.Job, measured []float64) int {
	if len(measured) != figureCount || measured[confinedIterations] > 0 ||
		j.Run.Stop == nil && !isAuto(j, "model.trees") {
		return 0
	}
	return int(measured[newIterations])
}

// LimitWarnings implements coordinator.EpochChooser.
func (Hooks) LimitWarnings(j *job.Job, measured []float64) []param.Warning {
	if len(measured) != figureCount || measured[reachedLimit] == 0 || measured[newSplits] == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("not_converged", "validation was still improving at the limit of %d trees: "+
		"raise optimizer.rate from %g or model.leaves from %d, or set a larger model.trees",
		j.Model.Trees, j.Optimizer.Rate, j.Model.Leaves)}
}

// TrainingAdvice implements selfcheck.Adviser.
func (Hooks) TrainingAdvice(r *selfcheck.Result) string {
	advice := "set a larger model.trees"
	switch j := r.Plan.Job; {
	case !r.Fixed || j.ChosenEpochs() > 0 || j.ValidatedTrees():
		advice = "validation has found that more trees do not help, so judge the model by new rows with parley evaluate"
	case j.Run.Stop == nil && !isAuto(j, "model.trees"): // the given number may be too small or too large
		advice = "leave model.trees out, so that validation chooses it"
	}
	return advice + "; if the training loss has risen, lower optimizer.rate"
}

// OverfitAdvice implements selfcheck.Adviser.
func (Hooks) OverfitAdvice(j *job.Job) string {
	if j.Model.ChoosesEpochs() || j.ValidatedTrees() {
		return ""
	}
	return ", or leave model.trees out, so that validation chooses it"
}

// categoryWarnings warns of the features without statistics that have more categories than bins.
func (s *setup) categoryWarnings(spans []feature.Span) (all []param.Warning) {
	for i, span := range spans {
		if len(s.Features[i].Categories) == maxBins-1 && span.End-span.First > maxBins {
			all = append(all, param.Warningf("many_categories", "trees tell only the %d most frequent categories of %s apart, and treat the others as one, "+
				"since the job has too many classes or categories for statistics: if these matter, add features that describe them, or use fm", maxBins-1, span.Name))
		}
	}
	return all
}

// Warnings returns those of rankingWarnings, growthWarnings and LimitWarnings, and warns if a warm start validates on
// rows that the earlier model may know.
func (h Hooks) Warnings(r *selfcheck.Result) []param.Warning {
	j := r.Plan.Job
	warnings := slices.Concat(rankingWarnings(r), growthWarnings(r), h.LimitWarnings(j, r.Measured))
	validates := j.HoldsOut() || isAuto(j, "model.trees") && j.Run.Stop == nil
	if validates && len(r.Measured) == figureCount && r.Measured[repeatedRows] > 0 {
		// The sketch of the earlier rows tells more surely, in selfcheck.OfHoldout, but earlier releases stored none.
		if earlier, _ := feature.UnpackEarlier(j.Data.Earlier); earlier == nil || earlier.Rows == nil {
			warnings = append(warnings, selfcheck.WarnOfRepeats())
		}
	}
	return warnings
}

// rankingWarnings warns of the first set of rows in which no order matters, which has too few groups, or which the model
// ranks like chance.
func rankingWarnings(r *selfcheck.Result) []param.Warning {
	// The NDCG of a group in random order has a standard deviation of about 0.1, so its mean must gain twice that,
	// divided by the root of the number of groups. Groups that are nearly perfect in any order vary less.
	const noise, fewGroups = 0.2, 10
	for _, set := range []plan.Set{plan.SetTrain, plan.SetHoldout, plan.SetTest} {
		s := r.Summaries[set]
		if s == nil || s.Kind != metric.Grades {
			continue
		}
		switch own, random := s.Groups.NDCG[0]/s.Groups.Weight, s.Groups.Random/s.Groups.Weight; {
		case s.Groups.Groups == 0 || random > 1-1e-9:
			return []param.Warning{param.Warningf("constant_label", "no group of the %s data has rows with different grades, "+
				"so every order is equally good: check data.group and the labels", set)}
		case set == plan.SetTrain && s.Groups.Groups < fewGroups:
			return []param.Warning{param.Warningf("few_groups", "only %d of the training groups have a relevant row, which is too few to learn from: "+
				"check data.group, and that its ids were not rounded", s.Groups.Groups)}
		case set != plan.SetTrain && own-random < min(noise, 1-random)/math.Sqrt(float64(s.Groups.Groups+1)):
			return []param.Warning{param.Warningf("worse_than_null", "the %s ndcg_at_10 is %.4g, not clearly better than the %.4g of a random order: "+
				"add groups, or features that differ within a group", set, own, random)}
		}
	}
	return nil
}

// growthWarnings warns if the trees have learned nothing, or if a limit on their number or depth held them back.
func growthWarnings(r *selfcheck.Result) []param.Warning {
	// If the deepest splits still have this share of the gain, deeper ones would probably gain much too.
	const largeShare = 0.03
	j, model := r.Plan.Job, "a constant"
	if j.Model.Init != "" {
		model = "that of model.init"
	}
	switch none, auto := len(r.Measured) == figureCount && r.Measured[newSplits] == 0, isAuto(j, "model.trees"); {
	case none && auto && j.Run.Stop == nil:
		return []param.Warning{param.Warningf("no_trees", "no tree has clearly lowered the validation loss, so the model is %s: "+
			"add rows or better features, or set model.trees to train without validation", model)}
	case none:
		return []param.Warning{param.Warningf("no_trees", "no tree has found a split, so the model is %s: "+
			"check that features and labels vary, or lower model.min_rows from %d", model, j.Model.MinRows)}
	case j.ValidatedTrees() && j.Selection.Chosen().AtCeiling && len(r.Measured) == figureCount &&
		int(r.Measured[newIterations]) == j.Model.Trees:
		return []param.Warning{param.Warningf("not_converged", "the choice has limited the job to %d trees, although "+
			"validation suggests more: for a model that may be better but takes longer, train the saved job.yaml "+
			"with model.trees=%d", j.Model.Trees, 3*j.Model.Trees)}
	case !auto && !j.ValidatedTrees() && j.Model.Depth == 0 && len(r.Measured) == figureCount && r.Measured[deepestShare] > largeShare:
		return []param.Warning{param.Warningf("shallow_trees", "%.1f%% of the gain is at the default limit of the depth, so deeper trees "+
			"would learn faster: set model.depth to %d, or add trees", 100*r.Measured[deepestShare], min(j.Model.Leaves-1, 64))}
	}
	return nil
}
