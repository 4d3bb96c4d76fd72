package evaluate

// This file measures what a model has lost by a change of its features. It uses the training rows of a whole window, since
// the weather of one held-out day can favor a model without its best feature.

import (
	"context"
	"maps"
	"math"
	"reflect"
	"slices"

	"parley/internal/artifact"
	"parley/internal/diagnostics/related"
	"parley/internal/diagnostics/require"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/offline"
)

// blendRows is about the most rows on which two models are blended. Their correlations then err by 0.004.
const blendRows = 1 << 16

// addLostFit measures require.LostFit. The fit to the training rows also varies with the regularization, and so counts
// only if the features have changed.
func (g Gate) addLostFit(ctx context.Context, c *artifact.Comparison) error {
	if g.Current == nil || !g.Candidate.Job.MeasuresSignal() {
		return nil
	}
	own, err := g.Candidate.Stored.UnindexedTransform()
	if err != nil {
		return err
	}
	other, err := g.Current.Stored.UnindexedTransform()
	if err != nil {
		return err
	}
	if slices.Equal(own.FeatureInputs(), other.FeatureInputs()) &&
		reflect.DeepEqual(g.Candidate.Job.Data.Features, g.Current.Job.Data.Features) {
		c.Measures[require.LostFit] = 0
		return nil
	}
	kept := g.keptOfRecordedFit()
	if !linalg.FiniteScalar(kept) {
		return nil
	}
	ofBlend, err := g.keptOfBlend(ctx)
	c.Measures[require.LostFit] = 1 - min(kept, ofBlend)
	return err
}

// keptOfRecordedFit returns the candidate's fit as a share of the current version's, as their jobs have recorded them. It
// is NaN if they have no metric in common.
func (g Gate) keptOfRecordedFit() float64 {
	now, was := g.Candidate.Stored.Metrics.Train, g.Current.Stored.Metrics.Train
	has := func(name string) bool { return now[name] != 0 && was[name] != 0 }
	switch loss := lossOf(g.Candidate).Metrics[0]; {
	case has("auc"):
		return (now["auc"] - 0.5) / (was["auc"] - 0.5)
	case has("r2"):
		return now["r2"] / was["r2"]
	case has(loss):
		return was[loss] / now[loss]
	}
	return math.NaN()
}

// keptOfBlend returns the candidate's fit as a share of that of the best blend of both models, or 1 if that is unknown.
// A version that validation has shrunk after a contrary day may fit worse than a candidate without the best feature. But
// it has learned that feature, and so improves the blend.
func (g Gate) keptOfBlend(ctx context.Context) (float64, error) {
	own, err := g.scoreTrainingRows(ctx, g.Candidate)
	var other map[int64]scoredRow
	if err == nil {
		other, err = g.scoreTrainingRows(ctx, g.Current)
	}
	if param.KindOf(err) == param.Invalid { // as when the rows have lost a column of the current version
		return 1, nil
	}
	var labels, scores, otherScores []float64
	for _, row := range slices.Sorted(maps.Keys(own)) {
		if second, ok := other[row]; ok {
			labels = append(labels, own[row].label)
			scores = append(scores, own[row].score)
			otherScores = append(otherScores, second.score)
		}
	}
	kept := shareOfBlend(related.CenteredRanks(labels), related.CenteredRanks(scores), related.CenteredRanks(otherScores))
	if len(g.Candidate.Stored.Labels) != 2 { // R² is a squared correlation, whereas the AUC above 0.5 grows like one
		kept *= kept
	}
	return kept, err
}

type scoredRow struct{ label, score float64 }

// scoreTrainingRows scores a sample of the candidate's training rows, by their positions. The sample is the same for each
// model, and empty for one of many classes, whose predictions have no order.
func (g Gate) scoreTrainingRows(ctx context.Context, model *predict.Scorer) (map[int64]scoredRow, error) {
	d, err := offline.Reread(ctx, model.Stored, offline.Input{Evaluation: true, Labeled: true}, g.Train, nil)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	scored := map[int64]scoredRow{}
	err = readSpread(ctx, d, offline.Unit{Rows: min(d.Rows, g.Manifest.Rows)}, blendRows, func(b *offline.Batch) error {
		rows := &b.Features
		outcomes, err := model.Outcomes(nil, rows, model.Stored.DecisionThreshold())
		for i, o := range outcomes {
			row := rows.FirstRow + int64(i)
			isTrained := b.BadRow(i) == nil && batch.Weight(rows.Weights, i) > 0 && (g.Holdout == nil || !g.Holdout.Has(row))
			if isTrained && o.Kind != metric.Multiclass {
				scored[row] = scoredRow{float64(rows.Labels[i]), scoreOf(&o)}
			}
		}
		return err
	})
	return scored, err
}

// shareOfBlend returns the correlation of labels with own, as a share of that with the best weighted mean of own and
// other. All three have the mean 0.
func shareOfBlend(labels, own, other []float64) float64 {
	const sameOrder = 1e-9
	first := max(0, correlation(labels, own))
	second := correlation(labels, other)
	between := correlation(own, other)
	added := second - float64(first*between)
	rest := 1 - float64(between*between)
	switch {
	case added <= 0 || rest < sameOrder: // own is best alone
		return 1
	case first <= float64(second*between): // other is best alone
		return first / second
	}
	// The blend adds the part of other that is uncorrelated with own, so the two squared correlations add up.
	return first / math.Sqrt(float64(first*first)+added*added/rest)
}

// correlation is that of two columns with the mean 0. It is 0 if one of them is constant.
func correlation(x, y []float64) float64 {
	var xx, xy, yy float64
	for i := range x {
		xx += float64(x[i] * x[i])
		xy += float64(x[i] * y[i])
		yy += float64(y[i] * y[i])
	}
	if xx == 0 || yy == 0 {
		return 0
	}
	return xy / math.Sqrt(xx*yy)
}
