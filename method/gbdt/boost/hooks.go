package boost

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"parley/internal/artifact/warmstart"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/method/gbdt"
	"parley/method/models"
)

// Hooks are the kind.Hooks of gbdt.
type Hooks struct{}

// maxFeatures limits the number of sparse input columns, since binned rows are dense: each stores every feature.
const maxFeatures = 10_000

// Prepare chooses the bins and hyperparameters from a sample, and stores this setup in found.Prepared. It does nothing
// if the labels do not suit the loss, because the coordinator reports that error later.
func (Hooks) Prepare(_ context.Context, sample *choice.Sample, found *plan.SampleStatistics) (err error) {
	train := *sample.Train
	train.Statistics = found.Statistics
	p := plan.New(sample.Job, &train)
	if !sample.SuitsLoss() || p.TrainRows == 0 {
		return nil
	}
	if train.Sparse && train.Columns > maxFeatures {
		return param.Errorf(param.Invalid, "has %d features, but model.kind gbdt takes at most %d: use a linear model or fm for sparse data", train.Columns, maxFeatures)
	}
	spans := spansOf(sample)
	if len(spans) == 0 {
		return param.Errorf(param.Invalid, "has no features, which model.kind gbdt needs: list some in data.features")
	}
	if err := constrain(spans, sample.Job.Model.Monotone); err != nil {
		return err
	}
	dated, err := findTimeline(sample, spans)
	if err != nil {
		return err
	}
	s := newSetup(p, sample.Rows, len(spans), dated)
	s.Features, s.Dealt = binFeatures(sample, spans, s.Bins, s.Rows), true
	if sample.Job.Data.Rules.Has(compat.CategoryStatistics) {
		null, err := models.ForPlan(p, nil)
		if err != nil {
			return err
		}
		s.chooseStatistics(p, null.(*gbdt.Model), spans, sample.Rows)
		found.Warnings = append(found.Warnings, s.categoryWarnings(spans)...)
	}
	if s.Warm, err = newWarmStart(sample, spans); err != nil {
		return err
	}
	for !s.schedule() {
		if len(s.Folds) <= 2 {
			// A quarter of what fits into a round also keeps the histograms of all leaves affordable.
			bins := roundBytes / 4 / (8 * binWords(s.Long) * len(s.Folds) * len(spans))
			return param.Errorf(param.Invalid, "its %d features have %d bins, which is too many for model.kind gbdt: "+
				"lower model.bins to %d, or use fewer features or a linear model", len(spans), s.layout().size(), max(2, bins))
		}
		s.Folds = s.Folds[:2]
		if s.Timeline != nil {
			s.Folds[1], s.Timeline.OnlyLater = latestFold, true
		}
	}
	found.Prepared, err = json.Marshal(s)
	return err
}

// Shape infers the loss from the labels. Once Prepare has run, it also fills in the job's keys from the setup.
func (Hooks) Shape(given *job.Job, train *plan.Manifest) (*job.Job, []choice.Decision) {
	j := *given
	var decisions []choice.Decision
	if j.AutoLoss != "" {
		decisions = append(decisions, choice.Loss(&j, train, hasMonotone(&j)))
	}
	if j.Model.RowLoss().Labels == objective.Classes {
		j.Model.Outputs = len(train.Labels)
	}
	if s := setupOf(train); s != nil {
		decisions = append(decisions, s.complete(&j)...)
	}
	return &j, decisions
}

// constrain applies model.monotone to the features. A constrained column must be in no other feature, such as a cross,
// since splits on that could break the constraint.
func constrain(spans []feature.Span, directions map[string]string) error {
	for _, column := range slices.Sorted(maps.Keys(directions)) {
		reads := func(s feature.Span) bool { return slices.Contains(s.Inputs, column) }
		i := slices.IndexFunc(spans, reads)
		if i < 0 || !spans[i].Numeric || slices.ContainsFunc(spans[i+1:], reads) {
			return param.Errorf(param.Invalid, "model.monotone: %q must be a column of a table that is a numeric feature, "+
				"and in no other feature: correct its name or type, or remove the constraint", column)
		}
		spans[i].Constrain(directions[column])
	}
	return nil
}

func hasMonotone(j *job.Job) bool {
	return len(j.Model.Monotone) > 0 ||
		slices.ContainsFunc(j.Data.Features, func(f job.Feature) bool { return f.Monotone != "" })
}

// complete fills in the keys that the job file leaves out, and returns these choices with their reasons. Comparisons of
// runs read the values that were used from the returned decisions.
func (s *setup) complete(j *job.Job) []choice.Decision {
	// The job gets one more parameter range for every rangeBins bins in a tree's histograms. With less work than that,
	// a range is not worth its extra messages.
	const rangeBins = 1 << 21
	m := &j.Model
	m.Trees, m.Leaves, m.MinRows, m.Bins = s.Trees, s.Leaves, int(s.MinRows), s.Bins
	m.RowFraction, m.ColumnFraction, j.Optimizer.Rate = s.RowFraction, s.ColumnFraction, s.Rate
	m.L2 = givenOr(j, "model.l2", m.L2, s.L2*s.rawUnit())
	j.Run.Ranges = givenOr(j, "run.ranges", j.Run.Ranges, min(j.Run.Ranges, 1+s.layout().size()*s.Leaves/rangeBins))
	j.Run.Epochs, j.Run.Rounds = s.Trees, s.Rounds*s.stepsPerIteration()
	why := fmt.Sprintf("the default for %d rows", s.Rows)
	trees := choice.Decide("model.trees", "auto", s.describeStop(j))
	if s.Reused != nil {
		why = fmt.Sprintf("the default for the %d rows of that search", s.Reused.Rows)
		trees = choice.Reuse("model.trees", s.Trees, s.Reused)
	}
	all := slices.DeleteFunc([]choice.Decision{
		trees,
		choice.Decide("model.leaves", s.Leaves, why),
		choice.Decide("model.min_rows", m.MinRows, why),
		choice.Decide("model.bins", m.Bins, why),
		choice.Decide("model.row_fraction", m.RowFraction, why),
		choice.Decide("model.column_fraction", m.ColumnFraction, fmt.Sprintf("%s and %d features", why, s.firstStatistic())),
		choice.Decide("model.l2", m.L2, "the default for this loss and these row weights"),
		choice.Decide("optimizer.rate", s.Rate, why),
	}, func(d choice.Decision) bool { return !isAuto(j, d.Key) })
	if t := s.Timeline; t != nil {
		why := "the rows are dated, so only the trees that help with the latest ones apply to later rows"
		all = append(all, choice.Decide("data.split.time", t.Column, why))
	}
	return all
}

func (s *setup) describeStop(j *job.Job) string {
	switch {
	case j.ChosenEpochs() > 0:
		return fmt.Sprintf("validation has chosen %d for the %d rows of the first fit, which makes %d for all rows", j.ChosenEpochs(), j.Refitted.Rows, s.Trees)
	case j.Run.Stop != nil:
		return "run.stop chooses the number"
	case s.Timeline != nil && s.Timeline.OnlyLater:
		return "validation on the latest rows chooses the number, and the model is fitted to all training rows"
	case s.Timeline != nil:
		return "validation on the latest rows chooses the number for later rows, and on random rows for all others"
	case s.Folds[0] != 0:
		return fmt.Sprintf("%.2g%% of the training rows choose the number, and are not fitted; set it to fit all rows", 100*s.FoldShare/param.Parts)
	}
	return fmt.Sprintf("validation on %d of %d folds chooses the number, and the model is fitted to all training rows", len(s.Folds)-1, param.Parts)
}

// MostRanges implements choice.RangeLimiter. A further server takes over some of the decoding and of the traffic of
// every trainer, so it pays with fewer bins than a further range on one server (see complete).
func (Hooks) MostRanges(p *plan.Plan) int {
	const serverBins = 1 << 16
	s := setupOf(p.Train)
	if s == nil {
		return 1
	}
	l := s.layout()
	return min(len(l.columns), l.size()*s.Leaves/serverBins)
}

// EpochCost implements choice.CostEstimator. A tree has a histogram for each leaf, and a row counts in about three of them,
// since only the smaller child of a split gets its own. The constants include the trees of the validation folds.
func (Hooks) EpochCost(p *plan.Plan, senderRows int64) choice.EpochCost {
	const perRow, valueNanos, binNanos, binBytes = 3, 4, 20, 4
	s := setupOf(p.Train)
	if s == nil {
		return choice.EpochCost{}
	}
	l, trees := s.layout(), float64(max(1, p.Job.Model.Outputs))
	values, bins := perRow*float64(len(l.columns)), float64(l.size()*s.Leaves)
	all := float64(p.TrainRows) * values
	return choice.EpochCost{Nanos: trees * (float64(all*valueNanos) + float64(min(bins, all)*binNanos)),
		Bytes: trees * min(bins, float64(senderRows)*values) * binBytes}
}

// Check rejects data that trees cannot be trained on.
func (Hooks) Check(p *plan.Plan) error {
	switch {
	case p.TrainRows > maxRows:
		return fmt.Errorf("has %d training rows, but model.kind gbdt takes at most %d: select fewer with data.train.where", p.TrainRows, maxRows)
	case p.Job.Model.Outputs > 0 && hasMonotone(p.Job):
		return errors.New("the labels are several classes, for which features cannot be monotone: remove that option")
	case p.Train.AbsentClasses() != nil:
		return fmt.Errorf("no row has the class %s of model.init, so new trees would unlearn it: add rows of all classes",
			p.Train.Labels[p.Train.AbsentClasses()[0]].Quoted())
	case p.Train.Statistics == nil && p.TrainRows > 0:
		return errors.New("no training row has a positive weight: correct data.weight")
	case p.Job.Model.RowLoss().Ranks:
		return checkGroups(p)
	}
	return nil
}

// checkGroups rejects data from which no ranking can be learned.
func checkGroups(p *plan.Plan) error {
	switch j := p.Job; {
	case p.Train.LabelOffset != 0:
		return fmt.Errorf("the labels are no relevance grades from 0 to %d: convert them to grades, such as 0 to 4", metric.MaxGrade)
	case len(p.Train.Labels) == 1:
		return fmt.Errorf("all rows have the grade %s, so there is no order to learn: check the label column", p.Train.Labels[0].Quoted())
	case len(p.Train.Folds.Cuts) == 0 && isAuto(j, "model.trees") && j.Run.Stop == nil && j.ChosenEpochs() == 0:
		return fmt.Errorf("all training rows have the same %s, so none can validate the number of trees: check that column, or set model.trees", p.Train.Folds.Column)
	}
	return nil
}

// Offer implements warmstart.Offerer. A job takes only the number of the trees: the earlier trees themselves would pile
// up from day to day, and keep what rows have taught that are long gone.
func (Hooks) Offer(earlier *warmstart.EarlierJob, j *job.Job) (o warmstart.Offer) {
	trees := earlier.Report.Trees
	if trees != nil && earlier.Report.ConfinedTrees == 0 && isAuto(earlier.Job, "model.trees") {
		o.Searched.Epochs = cmp.Or(earlier.ChosenEpochs(), *trees)
	}
	// A default follows from the rows of the search, so it can differ only if one of the jobs gives the key.
	same := func(key string, was, is any) {
		if wasAuto, auto := isAuto(earlier.Job, key), isAuto(j, key); wasAuto || auto {
			was, is = wasAuto, auto
		}
		o.Same(key, was, is)
	}
	was, is := &earlier.Model, &j.Model
	leaves := is.Leaves
	if is.Depth > 0 { // as in newSetup
		leaves = min(leaves, 1<<min(is.Depth, 30))
	}
	same("model.leaves", was.Leaves, leaves)
	same("model.depth", was.Depth, is.Depth)
	same("model.min_rows", was.MinRows, is.MinRows)
	same("model.bins", was.Bins, is.Bins)
	same("model.row_fraction", was.RowFraction, is.RowFraction)
	same("model.column_fraction", was.ColumnFraction, is.ColumnFraction)
	same("model.random_splits", was.RandomSplits, is.RandomSplits)
	same("model.monotone", was.Monotone, is.Monotone)
	same("model.l2", was.L2, is.L2)
	same("optimizer.rate", earlier.Optimizer.Rate, j.Optimizer.Rate)
	return o
}

// reusedTrees returns the earlier search from which a job takes its number of trees, or nil.
func reusedTrees(p *plan.Plan) *job.Searched {
	searched := p.Reuse().Searched()
	if searched == nil || searched.Epochs == 0 || !isAuto(p.Job, "model.trees") {
		return nil
	}
	return searched
}
