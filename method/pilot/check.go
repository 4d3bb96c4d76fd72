package pilot

import (
	"context"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

const (
	// referenceEpochs of referenceRounds each bring the reference within a few percent of the default job's gain.
	referenceEpochs, referenceRounds = 3, 40
	// With fewer than convergedRows for each parameter, the optimum without a penalty overfits, so it is not sought.
	convergedRows = 5
	// A fit to at least wholeShare of the job's rows learns about as much as the job will.
	wholeShare = 0.5
	// A warning needs a difference of clearErrors standard errors. More would miss overconfident models, whose losses are
	// so skewed that even a great shortfall is few standard errors.
	clearErrors = 1.6
)

// comparison compares the settings of a job with the reference.
type comparison struct {
	plan    *plan.Plan        // of the completed job
	open    *job.AutoSettings // of the submitted job
	partial bool              // the plan is of only a part of the model
	rows    *subsample
}

// check adds a warning or the attainable gain to found. own is the fit of the job's mini-batch optimizer, or nil.
func (c comparison) check(ctx context.Context, own *fit, found *plan.SampleStatistics) error {
	p := c.plan
	rows := c.rows
	if p.Job.Run.Stop != nil { // the job keeps the model of its best epoch, which the pilot does not know
		return nil
	}
	if p.Job.Candidate { // nobody reads the warnings of a trial
		return nil
	}
	if chosen := p.Job.Selection.Chosen(); chosen != nil && chosen.Family == job.ConstantFamily {
		return nil // validation has set that penalty, and not the user
	}
	best, err := fitReference(ctx, p, rows)
	if best == nil {
		return err
	}
	null := best.problem.nullLosses()
	if !best.losses.below(null, clearErrors) {
		return nil
	}
	if own == nil {
		own = best.penalized(&p.Job.Model)
	}
	gain := null.mean() - best.losses.mean()
	shortfall := own.losses.mean() - best.losses.mean()
	overfits := own.trainingLoss() < best.trainingLoss()
	switch {
	case overfits: // the cost of overfitting falls in proportion to the rows
		shortfall *= rows.share
	case !p.Job.Method().FullBatch() && rows.share < wholeShare:
		// The job has far more rows to learn from, so only its result can show whether it underfits.
		if p.Job.Model.ClassWeight == "" && p.Scaling.Offset == nil { // the metrics' null model has neither
			found.Statistics.AttainableGain = gain - float64(clearErrors*best.losses.standardError(null))
		}
		return nil
	case c.partial: // the rest of the model may learn what this part misses
		return nil
	case !p.Job.Model.RawPenalty && p.Job.Method().FullBatch(): // nothing keeps the solver from the optimum
		return nil
	}
	if share := 1 - shortfall/gain; share < selfcheck.EnoughGain && best.losses.below(own.losses, clearErrors) {
		found.Warnings = append(found.Warnings, selfcheck.PoorSettings(p.Job, c.open, share, overfits))
	}
	return nil
}

// fitReference fits a linear model with the job's loss, starting with adam, which suits the most kinds of data. It
// returns nil if no linear kind has that loss.
func fitReference(ctx context.Context, p *plan.Plan, rows *subsample) (*fit, error) {
	adam := job.Optimizer{Kind: "adam", Rate: 0.03, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-8}
	j := singleWorker(p, adam, referenceEpochs, referenceRounds)
	if !j.Model.About().IsConvex() {
		j.Model = choice.LinearModel(&j.Model)
	}
	if j.Model.Kind == "" {
		return nil, nil
	}
	j.Model.L1, j.Model.L2 = 0, 0
	j.Model.RawPenalty, j.Model.PenalizeBias = false, false
	j.Auto = &job.AutoSettings{Rules: job.AutoRules, Given: true, L2: true, Rate: true}
	train, stats := *p.Train, *p.Train.Statistics
	train.Statistics = &stats
	stats.RateFactor = 0 // that factor is for the job's own optimizer
	p = plan.New(j, &train)
	completed, _ := choice.Of(nil, p)
	first, err := newProblem(p.For(completed), rows).train(ctx, 1)
	if err != nil {
		return nil, err
	}
	best, err := searchRate(ctx, first)
	if err != nil {
		return nil, err
	}
	return converged(best), nil
}

// converged returns the optimum near a fit if that validates better, and otherwise the fit. A few epochs stay far from
// the optimum where columns are correlated, but the default job reaches it.
func converged(f *fit) *fit {
	x := f.problem
	if len(x.parts[0].train) < convergedRows*x.keys {
		return f
	}
	if optimum := f.penalized(&job.Model{}); optimum.losses.below(f.losses, 0) {
		return optimum
	}
	return f
}
