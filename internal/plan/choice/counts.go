package choice

import (
	"parley/internal/job"
	"parley/internal/plan"
)

// Counts tells whether the weights were taken for counts. If so the job says it, and so does its saved model.
func Counts(given *job.Job, train *plan.Manifest) (*job.Job, []Decision) {
	if train.WhyCounted == "" {
		return given, nil
	}
	j := *given
	if train.Counted {
		j.Data.Weight = &job.Weight{Column: j.Data.Weight.Column, Counts: new(true)}
	}
	return &j, []Decision{{"data.weight.counts", train.Counted, train.WhyCounted}}
}
