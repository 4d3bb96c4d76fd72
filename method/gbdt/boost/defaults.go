package boost

import (
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// maxAutoTrees is the limit on boosting iterations if early stopping chooses their number.
const maxAutoTrees = 5000

// isAuto reports whether the job file leaves a key out.
func isAuto(j *job.Job, key string) bool { return slices.Contains(j.Model.AutoKeys, key) }

// givenOr returns the value of a key, or its default if the job file leaves it out.
func givenOr[T any](j *job.Job, key string, given, auto T) T {
	if isAuto(j, key) {
		return auto
	}
	return given
}

// preset has the default hyperparameters for training sets of up to the given number of rows.
type preset struct {
	rows                              int64
	leaves, minRows, bins, folds      int
	rate, rowFraction, columnFraction float64
}

// presets are tuned defaults, by size of the data. Small data overfits easily and trains quickly, so it gets a low
// learning rate, more subsampling and more validation folds. Large data needs large trees.
var presets = []preset{
	{500, 8, 5, 63, 5, 0.05, 0.7, 0.6},
	{3000, 16, 5, 63, 5, 0.05, 0.7, 0.6},
	{20_000, 24, 10, 255, 3, 0.05, 0.8, 0.7},
	{100_000, 48, 20, 255, 1, 0.06, 0.8, 0.8},
	{500_000, 127, 20, 255, 1, 0.08, 1, 0.8},
	{math.MaxInt64, 255, 20, 255, 1, 0.1, 1, 0.8},
}

// newSetup chooses the hyperparameters that the job leaves out. sample is a sample of the training rows, and dated may
// be nil.
func newSetup(p *plan.Plan, sample *batch.CSR, features int, dated *timeline) *setup {
	// With this few features, every tree gets them all, since leaving one out would lose too much information.
	const fewFeatures = 5
	j, m := p.Job, &p.Job.Model
	rows := p.TrainRows
	// A number of trees that an earlier job or a first fit has chosen holds only for its learning rate and leaves.
	if searched := reusedTrees(p); searched != nil {
		rows = searched.Rows
	} else if j.ChosenEpochs() > 0 {
		rows = j.Refitted.Rows
	}
	auto := presets[slices.IndexFunc(presets, func(x preset) bool { return rows <= x.rows })]
	if features <= fewFeatures {
		auto.columnFraction = 1
	}
	// A given number of trees may come from another library, so use the defaults that are usual there.
	if !isAuto(j, "model.trees") {
		auto.rate, auto.rowFraction, auto.columnFraction, auto.bins = 0.1, 1, 1, 255
		auto.minRows = int(max(1, min(20, p.TrainRows/20)))
	}
	s := &setup{Rows: p.TrainRows, Seed: j.Run.Seed, Depth: m.Depth, Bias: nullMargins(p), WeightUnit: medianWeight(sample.Weights),
		Trees:          givenOr(j, "model.trees", m.Trees, maxAutoTrees),
		Leaves:         givenOr(j, "model.leaves", m.Leaves, auto.leaves),
		Bins:           givenOr(j, "model.bins", m.Bins, auto.bins),
		Rate:           givenOr(j, "optimizer.rate", j.Optimizer.Rate, auto.rate),
		RowFraction:    givenOr(j, "model.row_fraction", m.RowFraction, auto.rowFraction),
		ColumnFraction: givenOr(j, "model.column_fraction", m.ColumnFraction, auto.columnFraction)}
	s.Long, s.RowBits = p.TrainRows >= longRows, rowBits(p)
	if m.Depth > 0 {
		s.Leaves = min(s.Leaves, 1<<min(m.Depth, 30))
	}
	s.MinRows = int64(givenOr(j, "model.min_rows", m.MinRows, auto.minRows))
	s.regularize(p)
	s.validate(p, dated, auto.folds, p.Train.Folds == nil || hasManyGroups(p, sample))
	return s
}

// rowBits chooses setup.RowBits. Less precision shortens the pushes, which limit a large job on a cluster. It is safe
// for classification without weights, where no gradient exceeds 1. With other losses or with weights, a few huge rows
// may make up the mean, and most others would round to 0.
func rowBits(p *plan.Plan) int {
	const (
		// Rounding then changes a row by at most 1/8192 of the mean, far less than the noise of any leaf's rows.
		coarse = 12
		// Smaller jobs gain little from a cluster.
		leastRows = 1 << 18
	)
	loss := p.Job.Model.RowLoss()
	classifies := loss.Formula == nil && (loss.Name == "logistic" || loss.Labels == objective.Classes)
	if p.TrainRows < leastRows || !classifies || hasWeights(p) {
		return 0
	}
	return coarse
}

// hasWeights reports whether the rows of a job may have weights. Those of a sparse file are in its lines.
func hasWeights(p *plan.Plan) bool {
	return p.Job.Data.Weight != nil || p.Job.Model.ClassWeight != "" || p.Train.Sparse
}

// nullMargins returns the initial margin of each output: that of the best constant model, shifted by the logarithms of
// the class weights.
func nullMargins(p *plan.Plan) (bias []float32) {
	plain := *p.Job
	plain.Model.ClassWeight, plain.Model.Init, plain.Model.RawPenalty = "", "", false
	null := scaling.New(&plain, p.Train.Statistics, scaling.Shape{}, p.Train.LabelRows())
	logWeight := func(class int) float64 { return linalg.Log(max(1e-9, min(batch.Weight(p.ClassWeights(), class), 1e9))) }
	if p.Job.Model.RowLoss().Labels != objective.Classes {
		return []float32{float32(null.Intercept() + (logWeight(1) - logWeight(0)))}
	}
	for class, margin := range null.Offsets {
		bias = append(bias, float32(margin+logWeight(class)))
	}
	return bias
}

// medianWeight returns the median of the nonzero row weights. Unlike the mean, it is not dominated by a few huge
// weights.
func medianWeight[T float32 | float64](weights []T) float64 {
	weights = slices.DeleteFunc(slices.Clone(weights), func(w T) bool { return w == 0 })
	if len(weights) == 0 {
		return 1
	}
	slices.Sort(weights)
	return float64(weights[len(weights)/2])
}

// regularize sets the limits on splits and leaves, so that the model does not depend on the unit of labels or weights.
func (s *setup) regularize(p *plan.Plan) {
	// maxStep limits leaf values on a log or logit scale, where Newton steps overshoot if a class or an event is rare.
	// With the learning rate applied, one tree moves a margin by at most maxStep·√Rate.
	const maxStep = 1.5
	j, stats := p.Job, p.Train.Statistics
	loss := j.Model.RowLoss()
	// hessian is the unit of the regularization settings below. It is 1, except for count labels, where it is the sum
	// of all Hessians divided by the number of events, since events rather than rows carry the information.
	hessian := 1.0
	s.MaxValue, s.GainUnit = maxStep/math.Sqrt(s.Rate), 1
	switch {
	case loss.Ranks: // scores are log-odds, whatever the grades
	case j.Model.Quantile > 0:
		s.MaxValue, s.Spread = math.MaxFloat32, positive(stats.Spread)
	case loss.Labels == objective.Numbers:
		s.MaxValue, s.GainUnit = math.MaxFloat32, positive(stats.LabelDeviation*stats.LabelDeviation)
	case loss.Labels == objective.Counts:
		hessian = positive(stats.Curvature) * float64(stats.Rows) / float64(max(1, stats.Events))
		if loss.Power == 1 {
			hessian = positive(stats.LabelMean) * float64(stats.Rows) / float64(max(1, stats.Events))
		}
		s.GainUnit = hessian
	}
	if null := stats.Null; null != nil {
		s.LossUnit, s.LineSearch, s.GainUnit = null.Curvature, null.Flat, hessian*null.Spread*null.Spread
	}
	s.L2 = givenOr(j, "model.l2", j.Model.L2/s.rawUnit(), hessian)
	// The factors 1e-3 and 10 equal LightGBM's defaults for min_sum_hessian_in_leaf and cat_smooth. The row limits for
	// categories shrink on small data, which could otherwise have no categorical splits.
	s.MinHessian, s.Smoothing = 1e-3*hessian, 10*hessian
	s.CategoryRows, s.GroupRows = min(s.MinRows, 10), min(5*s.MinRows, s.Rows/50)
}

func positive(x float64) float64 {
	if x > 0 {
		return x
	}
	return 1
}

// hasManyGroups reports whether the folds are those of data.group, and a sample shows so many groups that a twentieth of
// them can choose the number of trees.
func hasManyGroups(p *plan.Plan, sample *batch.CSR) bool {
	const many = 4000
	return p.Job.Data.Split.Group == p.Job.Data.Group && len(slices.Compact(slices.Sorted(slices.Values(sample.Groups)))) >= many
}

// hasPeriods reports whether the folds are periods of time, of which fold 1 is the latest.
func hasPeriods(p *plan.Plan) bool {
	folds := p.Train.Folds
	return folds != nil && folds.ByTime() && len(folds.Cuts) > 0
}

// validate configures early stopping: by run.stop if the job has it, none if model.trees is given or an earlier job or
// a first fit has chosen it, and otherwise by validation on at most the given number of folds. divisible says that a
// random share of a fold may validate in its place. dated may be nil.
func (s *setup) validate(p *plan.Plan, dated *timeline, folds int, divisible bool) {
	const (
		// From largeRows on, a single model is trained, and validationShare of the rows (at most maxValidationRows) are
		// held out. A second model on all rows would be hardly better, and would double the time.
		largeRows, validationShare, maxValidationRows = 400_000, 0.05, 500_000
		// Trees that fit pure noise rarely lower the total validation loss by as much as noiseRows average rows have,
		// so a smaller improvement is not significant.
		noiseRows = 6
	)
	s.Folds, s.FoldShare = []int{0}, 1
	// More rows take proportionally more trees before these overfit.
	if s.Reused = reusedTrees(p); s.Reused != nil {
		s.Trees = max(1, min(s.Trees, int((int64(s.Reused.Epochs)*s.Rows+s.Reused.Rows/2)/s.Reused.Rows)))
		return
	}
	if trees := p.Job.ChosenEpochs(); trees > 0 {
		s.Trees = min(s.Trees, int(int64(trees)*s.Rows/p.Job.Refitted.Rows))
		return
	}
	if stop := p.Job.Run.Stop; stop != nil {
		s.Stop = stopRule{Patience: stop.Patience, MinDelta: stop.MinDelta}
		return
	}
	if !isAuto(p.Job, "model.trees") {
		return
	}
	// Each fold grows trees of its own, so jobs with very large trees get fewer folds.
	folds = min(folds, p.Train.Folds.Validating(), max(1, 4096/s.Leaves))
	if hasPeriods(p) || dated != nil {
		folds, s.Level = 1, levelRuleOf(p.Job)
	}
	for fold := range folds {
		s.Folds = append(s.Folds, fold+1)
	}
	if s.Rows >= largeRows && divisible {
		s.Folds, s.FoldShare = []int{1}, param.Parts*min(validationShare, maxValidationRows/float64(s.Rows))
	}
	rows := s.FoldShare * float64(s.Rows) * float64(folds) / param.Parts
	if s.Timeline = dated; dated != nil {
		s.Folds = append(s.Folds, latestFold)
		if dated.OnlyLater {
			s.Folds, s.FoldShare = []int{0, latestFold}, 1
			rows = float64(s.Rows) / param.Parts
		}
	}
	// A lower learning rate needs proportionally more iterations for the same progress, so the patience is 3/Rate.
	s.Stop = stopRule{Patience: int(max(20, min(3/s.Rate, 500))), Tolerance: 1e-3, Significant: min(0.2, noiseRows/rows)}
	if null := p.Train.Statistics.Null; null != nil { // outliers would make all progress on the other rows look negligible
		s.Stop.Tolerance *= 1 - null.Outliers
		s.Stop.Significant *= 1 - null.Outliers
	}
	// Regression does not need the RowShare rule: its errors fall geometrically, so the tolerance soon ends training.
	if p.Job.Model.RowLoss().Labels != objective.Numbers {
		s.Stop.RowShare = 1 / rows
	}
}
