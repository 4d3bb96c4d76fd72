package pilot

import (
	"context"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

const (
	// searchWork bounds the steps of single parameters in one fit of a search that needs all the rows it can get. Most
	// columns of sparse data are rare, so a usual subsample has too few rows of each.
	searchWork = 30_000_000
	// searchRounds is about the number of rounds of such a fit for a penalty, which is applied once in each.
	searchRounds = 100
	// A sample with less than factorShare of the rows cannot tell whether the factors of an fm overfit.
	factorShare = 1.0 / 3
)

// choosePenalty sets Statistics.Precision of a plan whose job runs several epochs of a mini-batch optimizer on sparse
// rows. Such a job has no passes for a search of its own.
func choosePenalty(ctx context.Context, p *plan.Plan, raw *batch.CSR) error {
	candidates, stats := precisions(p), p.Train.Statistics
	epochWork := max(1, len(raw.Values)*p.Width)
	epochs := min(p.Job.Run.Epochs, searchWork/epochWork)
	if candidates == nil || epochs < 2 || stats.Used*int64(p.Width) > choice.MaxPenalizedKeys {
		return nil
	}
	optimizer := p.Job.Optimizer
	if p.Job.Model.About().IsConvex() {
		// The job's own rate is chosen later. Small steps would stop early, and so make a weak penalty look safe.
		optimizer = job.Optimizer{Kind: "adagrad", Rate: rateStep * job.AdaptiveRate}
	}
	affordableFits := searchWork / (epochs * epochWork)
	rows := subsampleOf(p, raw, randomOrder(raw), affordableFits*raw.Rows())
	if rows == nil {
		return nil
	}
	x := newProblem(p.For(singleWorker(p, optimizer, epochs, max(1, searchRounds/epochs))), rows)
	best, err := x.descend(ctx, len(candidates), func(j *job.Job, i int) {
		j.Model.L2 = candidates[i] / (float64(p.TrainRows) * stats.Effective)
	})
	if best > 0 {
		stats.Precision = candidates[best]
	}
	return err
}

// precisions returns the values of model.l2 times the rows that a job may get, in standardized units, or nil if it has
// no choice. The default is first.
func precisions(p *plan.Plan) []float64 {
	j, x := p.Job, choice.NewProblem(p)
	loss := j.Model.RowLoss()
	switch {
	case j.Auto == nil || !j.Auto.Given || !j.Auto.L2 || j.Method().FullBatch():
	case j.Data.Offset != nil || j.Data.Text != nil || x.Documents || !x.Sparse():
	case !j.Model.About().IsConvex():
		if loss.IsLeastSquares() && float64(x.Rows) >= factorShare*float64(p.Train.Rows) {
			return []float64{0, 8, 24}
		}
	case loss.Labels == objective.Numbers && j.Model.Quantile == 0, loss.Labels == objective.TwoClasses && !loss.Margins:
		if completed, _ := choice.Of(nil, p); completed.Model.L2 > 0 {
			return []float64{choice.SparsePrecision, 2, 0.5, 0.125}
		}
	}
	return nil
}

// descend fits up to n variants of the job, as long as each is clearly better than the one before, and returns the
// number of the best. change turns a copy of the job into variant i.
func (x *problem) descend(ctx context.Context, n int, change func(j *job.Job, i int)) (int, error) {
	var last losses
	for i := range n {
		j := *x.plan.Job
		change(&j, i)
		f, err := x.trainJob(ctx, j)
		if err != nil {
			return 0, err
		}
		if i > 0 && !f.losses.below(last, 1) {
			return i - 1, nil
		}
		last = f.losses
	}
	return n - 1, nil
}
