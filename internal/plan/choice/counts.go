package choice

import (
	"parley/internal/job"
	"parley/internal/plan"
)

// Counts returns the decision on whether the sample weights are counts of identical rows, if the data has decided that.
// If they are, the returned job sets data.weight.counts, so that the saved model records it.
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
