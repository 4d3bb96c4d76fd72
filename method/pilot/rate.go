package pilot

import (
	"context"

	"parley/internal/job"
	"parley/internal/plan"
)

const (
	// The search multiplies or divides the learning rate by rateStep, at most maxRateSteps times. Good rates span about
	// a factor of 3. That of sgd for large counts is many thousands of times below the default.
	rateStep, maxRateSteps = 2.5, 16
	// The rate of adagrad adapts to the rows already, and was tuned on far more data than a sample has. So it changes only
	// if that adds adagradMargin to the gain over the null model.
	adagradMargin = 0.1
)

// chooseRate searches for a better learning rate than that of a first fit, and returns the fit that the job will repeat.
func chooseRate(ctx context.Context, first *fit, found *plan.SampleStatistics) (*fit, error) {
	best, err := searchRate(ctx, first)
	if err == nil && mayDiverge(first.problem.plan.Job) {
		best, err = keepMargin(ctx, best)
	}
	if err != nil || best == first {
		return first, err
	}
	x := first.problem
	null := x.nullLosses().mean()
	small := first.losses.mean()-best.losses.mean() < adagradMargin*(null-best.losses.mean())
	if x.plan.Job.Optimizer.Kind == "adagrad" && small {
		return first, nil
	}
	found.Statistics.RateFactor = best.rateFactor
	return best, nil
}

// searchRate raises the learning rate of a fit as long as that helps, or else lowers it.
func searchRate(ctx context.Context, first *fit) (*fit, error) {
	best, null := first, first.problem.nullLosses()
	for _, step := range []float64{rateStep, 1 / rateStep} {
		for range maxRateSteps {
			// Steps that make the model worse than the null model are too large, whatever the next fit shows.
			harmful := null.below(best.losses, 1)
			if harmful && step > 1 {
				break
			}
			next, err := first.problem.train(ctx, best.rateFactor*step)
			if err != nil {
				return nil, err
			}
			// Smaller steps are the safer choice, so only larger ones have to be clearly better.
			better := next.losses.below(best.losses, 1) || step < 1 && next.losses.below(best.losses, 0)
			if !better && !harmful {
				break
			}
			best = next
		}
		if best != first {
			break
		}
	}
	return best, nil
}

// mayDiverge reports whether the steps of a job grow with its errors, so that a single extreme row can ruin the model.
func mayDiverge(j *job.Job) bool {
	o := &j.Optimizer
	return (o.Kind == "sgd" || o.Kind == "momentum") && o.ClipNorm == 0 && !j.Model.RowLoss().Labels.AreClasses()
}

// keepMargin lowers the learning rate of a fit by one step, if it is within two steps of one that does harm. The job has
// more rows than the pilot, and so more extreme ones.
func keepMargin(ctx context.Context, f *fit) (*fit, error) {
	x := f.problem
	bold, err := x.train(ctx, f.rateFactor*rateStep*rateStep)
	if err != nil || bold.losses.mean() < x.nullLosses().mean() {
		return f, err
	}
	return x.train(ctx, f.rateFactor/rateStep)
}
