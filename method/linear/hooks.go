package linear

import (
	"context"

	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

// This file has what linear models add to the life cycle of a job apart from training: a pilot fit before it, and the
// explanation of a prediction after it.

// Hooks are the kind.Hooks of logistic and linear regression.
type Hooks struct{}

// Prepare runs before training, on the trainer that has a sample of the rows. For a regression or two classes, it lets
// a pilot choose the L2 penalty: a few quick fits to the sample, compared by validation. Only mini-batch training on
// sparse rows needs one.
func (Hooks) Prepare(_ context.Context, s *choice.Sample, found *plan.SampleStatistics) error {
	// Precision is not the metric of that name, but the L2 strength times the number of rows, from which the job's
	// default model.l2 follows. It is 0 if the job needs no pilot, or if no candidate clearly beats the usual one.
	if s.Job.Model.RowLoss().Labels == objective.Numbers || len(s.Labels) == 2 {
		found.Statistics.Precision = choice.LinearPilot.Precision(s.Job, s.Sample, found.Statistics)
	}
	return nil
}

// Explain appends the terms of a row's margin (its raw score), weight × value, to dst. Package predict calls it to show
// how much each feature contributes to a prediction. columns and values are the row's nonzeros, and weights is the
// whole model.
func (*Model) Explain(dst []batch.Contribution, columns []uint32, values, weights []float32) []batch.Contribution {
	for i, column := range columns {
		dst = append(dst, batch.Contribution{Column: column, Value: weights[column] * values[i]})
	}
	return dst
}
