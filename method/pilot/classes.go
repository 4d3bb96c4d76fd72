package pilot

import (
	"context"
	"slices"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

const (
	// The fits have about someClasses classes. These are taken in runs of classRun neighbors, since classes with similar
	// names are often the ones that are confused.
	someClasses, classRun = 128, 8
	// The learning rate decays from one round to the next, of which an epoch has classRounds.
	classRounds = 16
	// The rate is lowered at most maxRateCuts times.
	maxRateCuts = 10
)

// cutClassRate finds how often adagrad's learning rate must be lowered for a large multiclass model, and returns that
// for plan.Manifest.Prepared. It returns nil for a job that does not need it.
func cutClassRate(ctx context.Context, p *plan.Plan, raw *batch.CSR) ([]byte, error) {
	optimizer, epochs := choice.ClassTrial(p)
	if epochs == 0 {
		return nil, nil
	}
	j := singleWorker(p, optimizer, epochs, classRounds)
	j.Model.L1, j.Model.L2 = 0, 0
	j.Model.ClassWeight = ""
	p = plan.New(j, withSomeClasses(p.Train))
	rows := subsampleOf(p, raw, rowsOfClasses(raw, p.Train.LabelValues()), 0)
	if rows == nil {
		return []byte{0}, nil
	}
	cuts, err := newProblem(p, rows).descend(ctx, 1+maxRateCuts, func(j *job.Job, cuts int) {
		for range cuts {
			j.Optimizer.Rate *= choice.RateCut
		}
	})
	return []byte{byte(cuts)}, err
}

// withSomeClasses returns a copy of a manifest that has only about someClasses of its classes.
func withSomeClasses(all *plan.Manifest) *plan.Manifest {
	some, stats := *all, *all.Statistics
	some.Statistics = &stats
	some.Labels, stats.Classes = nil, nil
	for k, label := range all.Labels {
		if k/classRun%max(1, len(all.Labels)/someClasses) == 0 {
			some.Labels = append(some.Labels, label)
			stats.Classes = append(stats.Classes, all.Statistics.Classes[k])
		}
	}
	return &some
}

// rowsOfClasses returns random rows that have one of some ascending labels, as many as make an epoch of searchWork.
func rowsOfClasses(rows *batch.CSR, labels []float32) (chosen []int) {
	work := 0
	for _, i := range randomOrder(rows) {
		if _, ok := slices.BinarySearch(labels, rows.Labels[i]); ok && work < searchWork {
			chosen = append(chosen, i)
			work += (int(rows.Offsets[i+1]-rows.Offsets[i]) + 1) * len(labels)
		}
	}
	return chosen
}
