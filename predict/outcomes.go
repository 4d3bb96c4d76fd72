package predict

import (
	"slices"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Outcomes appends what evaluation finds in each labelled row to dst, by the code that evaluates a model after
// training. A binary classifier predicts the positive class above the threshold: see artifact.Model.DecisionThreshold.
// Predictions and labels are without the model's label offset. The error is that of Score.
func (s *Scorer) Outcomes(dst []metric.Outcome, rows *batch.CSR, threshold float64) ([]metric.Outcome, error) {
	if s.Output == Named {
		return nil, param.Errorf(param.Invalid, "a %s model has no label, so only its own loss can be measured", s.Stored.Kind)
	}
	var err error
	dst = s.OutcomesOf(dst, s.centers.Apply(rows), threshold, func(rows *batch.CSR, into *metric.Summary) {
		if s.Target != nil {
			err = s.observeTarget(rows, into)
			return
		}
		err = s.parameters.with(rows, func(rows *batch.CSR, weights []float32) {
			s.model.Evaluate(rows, func(int) bool { return true }, weights, into)
		})
	})
	if err != nil {
		return nil, err
	}
	return dst, nil
}

// OutcomesOf is Outcomes for predictions from elsewhere. observe adds the rows with these predictions to a summary, or
// none if it fails.
func (s *Scorer) OutcomesOf(dst []metric.Outcome, rows *batch.CSR, threshold float64,
	observe func(rows *batch.CSR, into *metric.Summary)) []metric.Outcome {
	before := len(dst)
	rows, unseen := s.withKnownClasses(rows)
	observe(rows, metric.NewRecorder(&dst))
	for i := range dst[before:] {
		o := &dst[before+i]
		o.Decide(threshold)
		// Stored expected labels may be measured as plain numbers, which have no classes.
		if _, isUnseen := slices.BinarySearch(unseen, i); isUnseen && o.Kind != metric.Regression {
			o.MarkUnseen(len(s.Stored.Labels))
		}
	}
	return dst
}

// withKnownClasses finds the rows whose class the model lacks, and returns their indices as unseen. known is a copy of
// the rows in which these have the model's first class, so that they can be scored.
func (s *Scorer) withKnownClasses(rows *batch.CSR) (known *batch.CSR, unseen []int) {
	classes := s.Stored.Labels
	if len(classes) == 0 {
		return rows, nil
	}
	for row, label := range rows.Labels {
		if _, ok := slices.BinarySearch(classes, label); !ok {
			unseen = append(unseen, row)
		}
	}
	if unseen == nil || s.Job.Model.ExpectedLabel { // an expected label is compared with the original label, even an unseen one
		return rows, unseen
	}
	replaced := *rows
	replaced.Labels = slices.Clone(rows.Labels)
	for _, row := range unseen {
		replaced.Labels[row] = classes[0]
	}
	return &replaced, unseen
}
