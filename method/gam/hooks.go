package gam

import (
	"context"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/trainer"
)

// Hooks are the kind.Hooks of a linear model kind whose job asks for curves.
type Hooks struct{}

// Prepare runs Search, repeatSearch or Continue on a sample. It does nothing if the labels do not suit the loss,
// because the coordinator reports that error later.
func (Hooks) Prepare(ctx context.Context, s *choice.Sample, found *plan.SampleStatistics) (err error) {
	j, train := *s.Job, *s.Train
	if !s.SuitsLoss() {
		return nil
	}
	j.Model.Basis = nil // always search again: a job resumed from its checkpoints has the basis, but no starting point
	train.Statistics = found.Statistics
	p, sample := plan.New(&j, &train), s.Sample
	if rows := SampleRows(p); sample.Offset != nil || rows != s.MaxRows && min(rows, s.MaxRows) < int(p.TrainRows) {
		if sample, err = s.Resample(rows); err != nil {
			return err
		}
	}
	own := &Sample{Plan: p, Rows: sample.Rows, Spans: s.Transform.Layout().Spans(), Raw: sample.Raw}
	if searched := p.Reuse().Searched(); searched != nil {
		found.Additive, err = repeatSearch(ctx, own, s, searched)
		return err
	}
	earlier, err := feature.UnpackEarlier(j.Data.Earlier)
	if earlier != nil {
		found.Additive, err = Continue(ctx, own, earlier, s.Transform)
	} else if err == nil {
		found.Additive, err = Search(ctx, own)
	}
	return err
}

// LinearPart returns the job without its curves and pairs, on which a pilot can try a penalty that the job sets. It is
// nil if the job sets none.
func (Hooks) LinearPart(additive *job.Job) *job.Job {
	j, m := *additive, &additive.Model
	if !m.RawPenalty {
		return nil
	}
	j.Model = job.Model{Kind: m.Kind, Loss: m.Loss, LinearOptions: m.LinearOptions, ClassWeight: m.ClassWeight,
		Init: m.Init, L1: m.L1, L2: m.L2, RawPenalty: true}
	return &j
}

// StartsItself reports whether the job is trained by Method, which gets its starting point from Prepare.
func (Hooks) StartsItself(j *job.Job) bool { return j.Model.Basis.HasPenalties() }

// Conversion returns what purifies the terms of a trained model, or nil if it has none.
func (Hooks) Conversion(j *job.Job) trainer.Finisher {
	if !j.Model.Basis.HasTerms() {
		return nil
	}
	return New(j).layout
}

// Defaults completes a job with the terms and penalties that Prepare has found. Without any, it is a plain linear job.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	found := p.Train.Additive
	if p.Job.Auto == nil || found == nil {
		return choice.Linear(j, p)
	}
	j.Model.Basis = found.Basis
	decisions := []choice.Decision{choice.Decide("model.gam", true, found.Summary)}
	if !j.Model.GAM {
		decisions[0] = choice.Decide("data.features", "spline", found.Summary)
	}
	if found.Basis.HasPenalties() {
		return j, decisions
	}
	j, more := choice.Linear(j, p)
	return j, append(decisions, more...)
}
