package linear

import (
	"context"

	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

// Hooks are the kind.Hooks of logistic and linear regression.
type Hooks struct{}

// Prepare chooses the L2 strength by a pilot fit to the sample.
func (Hooks) Prepare(_ context.Context, s *choice.Sample, found *plan.SampleStatistics) error {
	if s.Job.Model.RowLoss().Labels == objective.Numbers || len(s.Labels) == 2 {
		found.Statistics.Precision = choice.LinearPilot.Precision(s.Job, s.Sample, found.Statistics)
	}
	return nil
}

// Explain appends the terms of a row's margin, weight × value, to dst.
func (*Model) Explain(dst []batch.Contribution, columns []uint32, values, weights []float32) []batch.Contribution {
	for i, column := range columns {
		dst = append(dst, batch.Contribution{Column: column, Value: weights[column] * values[i]})
	}
	return dst
}
