package scaling

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// FitNull sets s.Null for a custom loss. raw has the sampled rows as they were before Sample.RemoveOffset. labels and
// counts are the distinct labels of the whole dataset and their rows.
func (s *Statistics) FitNull(loss objective.Loss, raw *batch.CSR, labels []float32, counts []int64) (err error) {
	binary, shares := loss.Labels == objective.TwoClasses, s.Shares(counts)
	start := objective.Of(loss.Name).New(objective.Settings{}).NullMargin(objective.LabelStatistics{Mean: s.LabelMean, Rate: s.Rate, Shares: shares})
	if binary && s.Offset == nil { // the shares include a class that is too rare for the sample
		s.Null, err = loss.Formula.FitNull([]objective.NullRow{{Weight: shares[0]}, {Label: 1, Weight: shares[1]}}, start)
		return err
	}
	rows := make([]objective.NullRow, 0, raw.Rows())
	for i, label := range raw.Labels {
		r := objective.NullRow{Label: label, Weight: batch.Weight(raw.Weights, i), Offset: linalg.WithExposure(0, raw.Exposure, i)}
		if s.Offset != nil {
			r.Offset += float64(raw.LastValue(i, s.Offset.Column)) - s.Offset.Center
		}
		if binary {
			r.Label = (label - labels[0]) / (labels[1] - labels[0])
		}
		if r.Weight > 0 {
			rows = append(rows, r)
		}
	}
	s.Null, err = loss.Formula.FitNull(rows, start)
	return err
}

// LossUnits returns the units of a custom loss for the rows that s standardizes. s is nil for raw rows.
func (s *Scaling) LossUnits(stats *Statistics) (u objective.Units) {
	if stats != nil {
		u.Null = stats.Null
	}
	if s != nil {
		u.Center, u.Scale = s.LabelCenter, s.LabelScale
	}
	return u
}

// relabelWeightless returns the labels of rows, with another one for the rows of weight 0.
func relabelWeightless(rows *batch.CSR, label float32) []float32 {
	labels := slices.Clone(rows.Labels)
	for i, weight := range rows.Weights {
		if weight == 0 {
			labels[i] = label
		}
	}
	return labels
}
