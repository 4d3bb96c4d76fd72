package boost

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/stats"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

// This file measures the validation rows after each iteration, for run.stop and for the validation curve. Trainers send
// sums over their rows to the first range, which turns them into metrics. Only the metric of run.stop affects the model.

// validationSums are the sums over the validation rows of a team.
type validationSums struct {
	// Summaries are those of the holdout or the test rows. With run.stop each worker has its own, so that the order of
	// the additions does not depend on the teams.
	// Weighted are the same with class weights, if early stopping uses those (see plan.Plan.WeighsStop).
	Summaries, Weighted []*metric.Summary
	// FoldWeight divides the summed loss of the validation folds (see totalLoss) to give its mean.
	FoldWeight float64
	// Overflow says that a sum was not finite.
	Overflow bool
}

// code codes the sums, and reports whether they are finite.
func (v *validationSums) code(c *stats.Codec) (finite bool) {
	v.Overflow = c.Flag(v.Overflow)
	v.FoldWeight = c.Float(v.FoldWeight)
	finite = linalg.FiniteScalar(v.FoldWeight)
	summary := func(s **metric.Summary) {
		if c.Decoding() {
			*s = new(metric.Summary)
		}
		finite = (*s).Code(c) && finite
	}
	stats.CodeList(c, &v.Summaries, summary)
	stats.CodeList(c, &v.Weighted, summary)
	return finite
}

// measuresHeldRows reports whether a job measures its holdout or its test rows after each iteration.
func measuresHeldRows(j *job.Job) bool {
	return j.Run.Stop != nil || j.Run.Curve != job.CurveOff && (j.Data.Test != nil || j.Data.Holdout > 0)
}

// movesThreshold reports whether a classifier's decisions are not those of the sign of its margin.
func movesThreshold(j *job.Job) bool { return j.Model.Threshold != nil || j.Data.Downsampled() }

// sortsScores reports whether a job's summaries have the counts of scores, which take most of their time and bytes.
func sortsScores(j *job.Job) bool {
	return j.Run.Curve == job.CurveFull || j.Run.Stop != nil && (j.Run.Stop.Metric == "auc" || movesThreshold(j))
}

// summaries returns the encoded validationSums of a team, or nil unless the round ends an iteration.
func (w *workers) summaries(members []*workerRows) ([]byte, error) {
	j, b := w.Plan.Job, w.booster
	if b.phase != totaling || !b.beginsIteration() {
		return nil, nil
	}
	var sums validationSums
	for _, own := range members {
		sums.FoldWeight += own.foldWeight / cmp.Or(b.LossUnit, 1)
	}
	if w.Plan.WeighsStop() {
		sums.Summaries, sums.Weighted = w.summarize(members, w.Plan.ClassWeights()), w.summarize(members, nil)
	} else if measuresHeldRows(j) {
		sums.Summaries = w.summarize(members, nil)
	}
	finite := false
	if encoded := encode(func(c *stats.Codec) { finite = sums.code(c) }); finite {
		return encoded, nil
	}
	if j.Run.Stop != nil {
		return nil, errors.New("the loss of the rows for run.stop is not finite: lower optimizer.rate, or look for extreme labels")
	}
	sums = validationSums{Overflow: true} // the curve gets a gap, which is no reason to fail
	return encode(func(c *stats.Codec) { sums.code(c) }), nil
}

// summarize returns the summaries of the validation rows. classWeights, unless nil, are those that the rows were loaded
// with, and are divided out of their weights.
func (w *workers) summarize(members []*workerRows, classWeights []float32) []*metric.Summary {
	j := w.Plan.Job
	all, scores := make([]*metric.Summary, len(members)), make([]metric.Histogram, len(members))
	inParallel(len(members), 10*int(w.Plan.TrainRows), func(i int, s *scratch) {
		all[i] = w.host.NewSummary(plan.StopSet(j))
		all[i].SkipScores = !sortsScores(j)
		for _, k := range members[i].validation {
			w.observe(all[i], k, classWeights, s)
		}
		scores[i], all[i].Scores = all[i].Scores, metric.Histogram{}
	})
	all[0].Scores = metric.Union(scores) // they are exact in any order, so the first summary has them for all
	if j.Run.Stop == nil {
		return []*metric.Summary{mergeSummaries(all)}
	}
	return all
}

func (w *workers) observe(into *metric.Summary, k *block, classWeights []float32, s *scratch) {
	if k.ids != nil {
		k.groups.observe(into, s)
		return
	}
	rows := &batch.CSR{Labels: k.labels[:k.rows], Weights: k.weights[:min(k.rows, len(k.weights))],
		Exposure: k.exposure[:min(k.rows, len(k.exposure))]}
	if classWeights != nil {
		rows.Weights = slices.Clone(rows.Weights)
		labels := w.Plan.Train.LabelValues()
		for i, label := range rows.Labels {
			class, _ := slices.BinarySearch(labels, label) // blocks have no rows of other classes
			rows.Weights[i] /= classWeights[class]
		}
	}
	outputs, correction := k.margins[0], 0.0
	if plan.StopSet(w.Plan.Job) == plan.SetTest {
		correction = float64(plan.Correction(w.Plan.Job))
	}
	s.memory = buffer.Resize(s.memory, k.rows*len(outputs))
	for output, margins := range outputs {
		for i, margin := range margins[:k.rows] {
			s.memory[i*len(outputs)+output] = margin + correction
		}
	}
	w.loader.null.Observe(into, rows, s.memory)
}

// foldWeight returns the weight of the rows of some training blocks that are in validation folds. As in the metrics of
// the report, a ranking counts the groups that have a relevant row, and the Poisson deviance counts exposure.
func (s *setup) foldWeight(blocks []*block) (sum float64) {
	if slices.Max(s.Folds) == 0 {
		return 0
	}
	weightOf := func(k *block, row int) float64 {
		if !slices.Contains(s.Folds, int(k.folds[row])) {
			return 0
		}
		return float64(batch.Weight(k.weights, row) * batch.Weight(k.exposure, row))
	}
	for _, k := range blocks {
		for row := 0; k.ids == nil && row < k.rows; row++ {
			sum += weightOf(k, row)
		}
		if k.groups == nil {
			continue
		}
		for group := range k.groups.all {
			for i := 0; group[0].gain > 0 && i < len(group); i++ {
				sum += weightOf(blocks[group[i].block], int(group[i].row)) / float64(len(group))
			}
		}
	}
	return sum
}

// Validation implements ps.ValidationReporter.
func (s *server) Validation() string { return s.validation }

// validate computes the metrics of an iteration from the validationSums of all teams and the totals of the round. It
// reports whether the sums are well-formed. With run.stop, it stores the score of early stopping in totals[totalLoss].
func (s *server) validate(encoded []byte, totals []float64) bool {
	var all validationSums
	for c := stats.NewDecoder(encoded); !c.Complete(); {
		var part validationSums
		if finite := part.code(c); !finite || c.Failed() {
			return false
		}
		if part.Overflow {
			return true
		}
		all.Summaries, all.Weighted = append(all.Summaries, part.Summaries...), append(all.Weighted, part.Weighted...)
		all.FoldWeight += part.FoldWeight
	}
	sets := map[plan.Set]map[string]float64{}
	if name, value := foldMetric(s.job, totals[totalLoss]/all.FoldWeight); linalg.FiniteScalar(value) {
		sets[plan.SetValidation] = map[string]float64{name: value}
	}
	if len(all.Summaries) > 0 {
		total := mergeSummaries(all.Summaries)
		if total == nil {
			return false
		}
		metrics := heldMetrics(s.job, total)
		if stop := s.job.Run.Stop; stop != nil {
			deciding := metrics
			if len(all.Weighted) > 0 {
				if total = mergeSummaries(all.Weighted); total == nil {
					return false
				}
				deciding = heldMetrics(s.job, total)
				if value, ok := deciding[stop.Metric]; ok {
					metrics["weighted_"+stop.Metric] = value
				}
			}
			totals[totalLoss] = stopScore(stop, deciding)
		}
		sets[plan.StopSet(s.job)] = metrics
	}
	if len(sets) > 0 && s.job.Run.Curve != job.CurveOff {
		text, _ := json.Marshal(sets) // the metrics are finite
		s.validation = string(text)
	}
	return true
}

// mergeSummaries adds all summaries to the first, and returns that, or nil if they are malformed.
func mergeSummaries(all []*metric.Summary) *metric.Summary {
	for i, part := range all {
		if i > 0 && all[0].Merge(part) != nil {
			return nil
		}
	}
	return all[0]
}

// heldMetrics returns the metrics of the holdout or the test rows.
func heldMetrics(j *job.Job, total *metric.Summary) map[string]float64 {
	if sortsScores(j) {
		choice.ApplyThreshold(j, map[plan.Set]*metric.Summary{plan.StopSet(j): total})
	}
	metrics := total.Metrics()
	if movesThreshold(j) && !sortsScores(j) { // these were counted at another threshold than the model's
		for _, name := range []string{"accuracy", "precision", "recall", "f1"} {
			delete(metrics, name)
		}
	}
	return metrics
}

// foldMetric converts the mean loss of the validation folds to the metric by which users know that loss.
func foldMetric(j *job.Job, mean float64) (name string, value float64) {
	loss := j.Model.RowLoss()
	switch name = loss.Metrics[0]; {
	case loss.Formula != nil: // training subtracts the loss of perfect predictions
		return "excess_loss", mean
	case loss.Ranks: // the loss is 1 - NDCG
		return name, 1 - mean
	case name == "rmse": // the loss is half the squared error
		return name, math.Sqrt(2 * mean)
	case strings.HasSuffix(name, "_deviance"): // the loss is half the deviance
		return name, 2 * mean
	case j.Model.ClassWeight != "":
		return "weighted_" + name, mean
	}
	return name, mean
}

// stopScore returns the metric of run.stop, negated if it is maximized, or NaN if it is undefined. It is rounded
// to float32, since its last bits depend on how the rows are divided among workers.
func stopScore(stop *job.EarlyStopping, metrics map[string]float64) float64 {
	x, ok := metrics[stop.Metric]
	switch {
	case !ok:
		return math.NaN()
	case stop.HigherIsBetter():
		x = -x
	}
	fraction, exponent := math.Frexp(x)
	return math.Ldexp(float64(float32(fraction)), exponent)
}
