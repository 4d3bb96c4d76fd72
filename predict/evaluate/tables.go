package evaluate

import (
	"slices"

	"parley/internal/artifact"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

// Confusion counts rows by their class (outer list) and the predicted one, as in report.json.
type Confusion = artifact.Confusion

// maxConfusionClasses is the most classes that get a confusion matrix.
const maxConfusionClasses = 64

// CalibrationBin has the rows whose probability is above From and up to To, as in report.json.
type CalibrationBin = artifact.CalibrationBin

// LiftGroup is a row of the lift table: one quantile of the rows, ordered by prediction. Its means are weighted, and
// for models of counts they are per unit of exposure.
type LiftGroup struct {
	Rows           int64   `json:"rows"`
	MeanPrediction float64 `json:"mean_prediction"`
	MeanLabel      float64 `json:"mean_label"`
	// Share and Gain are the fractions of the total weight and of the sum of all labels that fall in this group and
	// those before it. Lift is MeanLabel divided by the mean label of all rows. Gain and Lift are nil unless that
	// overall mean is positive.
	Share float64  `json:"cumulative_share"`
	Gain  *float64 `json:"cumulative_gain"`
	Lift  *float64 `json:"lift"`
}

func (r *Result) addTables(m *subject, all *Tally) {
	s := &all.Summary
	r.Unweighted = all.Weighted && all.Repeats == 0
	switch {
	case isBinary(s.Kind):
		r.Threshold, r.Curve = &m.threshold, all.Ranking.curve()
		r.Confusion = &Confusion{Labels: m.Classes, Names: m.ClassNames, Counts: [][]int64{{s.TrueNegative, s.FalsePositive}, {s.FalseNegative, s.TruePositive}}}
	case s.Kind == metric.Multiclass && len(m.Classes) <= maxConfusionClasses:
		r.Confusion = &Confusion{Labels: m.Classes, Names: m.ClassNames, Counts: s.Confusion.Matrix(len(m.Classes))}
	}
	for i, b := range s.Calibration {
		r.Calibration = append(r.Calibration, CalibrationBin{
			From: float64(i) / metric.Bins, To: float64(i+1) / metric.Bins,
			Rows: b.Rows, Positives: b.Positives, MeanProbability: b.Sum / float64(max(b.Rows, 1))})
	}
	r.Lift = liftOf(all.Ranking, 10, m.Stored.LabelOffset)
	r.Percentiles = liftOf(all.Ranking, int(min(max(s.Rows/400, 10), 40)), m.Stored.LabelOffset)
}

func liftOf(r Ranking, n int, offset float64) (groups []LiftGroup) {
	var sum Level
	total := r.total()
	mean := total.Label/total.Weight + offset
	for _, q := range r.quantiles(n) {
		sum.add(&q)
		g := LiftGroup{Rows: q.Rows, MeanPrediction: q.Prediction/q.Weight + offset, MeanLabel: q.Label/q.Weight + offset, Share: sum.Weight / total.Weight}
		if lift, gain := g.MeanLabel/mean, (sum.Label/sum.Weight+offset)/mean*g.Share; mean > 0 && linalg.FiniteScalar(lift) && linalg.FiniteScalar(gain) {
			g.Lift, g.Gain = &lift, &gain
		}
		groups = append(groups, g)
	}
	return groups
}

// sameTerms reports whether two topic models make the same rows of a document.
func sameTerms(a, b *artifact.Model) bool {
	return a.Columns == b.Columns && !slices.ContainsFunc([]string{artifact.TransformFile, artifact.VocabularyFile}, func(name string) bool { return a.Files[name] != b.Files[name] })
}
