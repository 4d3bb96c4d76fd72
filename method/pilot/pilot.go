// Package pilot tries the settings of a job on a sample of its rows, before the job trains. It serves linear models and
// factorization machines whose job fixes the optimizer or the penalty, and so has no validation of its own, and
// softmax models that may be too large for a full-batch optimizer.
//
// The fits run in memory, with the job's own model and update rule, and are scored on rows that they have left out. They
// choose the L2 strength and the learning rate, if the job leaves them unset. A linear model that adam fits to the same
// rows shows what is attainable, and settings that fall clearly short of it get the warning poor_settings.
//
// These fits share the faults of the real trainer. So package selfcheck judges the trained model by a Newton fit of its
// own, in package smallfit.
//
// node/agent calls Run on the trainer that has sampled the rows. The result depends only on the job and the sample.
package pilot

import (
	"context"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
	"parley/method"
)

// Reducer is the hook of a model of which a pilot can fit only a part.
type Reducer interface {
	// LinearPart returns the job of that part, or nil if it has no settings to try.
	LinearPart(j *job.Job) *job.Job
}

// Run adds the results of pilot fits to what is known of a sample: the L2 strength, a factor for the learning rate, the
// attainable gain or a warning. raw has the sampled rows with their offsets. It does nothing for a job that needs no
// pilot.
func Run(ctx context.Context, s *choice.Sample, raw *batch.CSR, found *plan.SampleStatistics) error {
	j := s.Job
	h, partial := method.HooksOf(j).(Reducer)
	if partial {
		j = h.LinearPart(j)
	}
	if j == nil || !possible(j, s) {
		return nil
	}
	multiclass := !partial && j.Model.About().IsConvex() && j.Model.RowLoss().Labels == objective.Classes
	if !multiclass && !fixesSettings(j) {
		return nil
	}
	train := *s.Train
	train.Statistics = found.Statistics
	p := plan.New(j, &train)
	var err error
	if multiclass {
		found.Prepared, err = cutClassRate(ctx, p, raw)
		p.Train.Prepared = found.Prepared
	}
	if err != nil || !fixesSettings(j) {
		return err
	}
	if err := choosePenalty(ctx, p, raw); err != nil {
		return err
	}
	completed, _ := choice.Of(method.HooksOf(j), p)
	p = p.For(completed)
	rows := newSubsample(p, raw)
	if rows == nil {
		return nil
	}
	var own *fit
	if !completed.Method().FullBatch() {
		if own, err = newProblem(p, rows).train(ctx, 1); err != nil {
			return err
		}
		if j.Auto != nil && j.Auto.Rate && found.Prepared == nil { // cutClassRate has not chosen it
			if own, err = chooseRate(ctx, own, found); err != nil {
				return err
			}
		}
	}
	c := comparison{plan: p, open: j.Auto, partial: partial, rows: rows}
	return c.check(ctx, own, found)
}

// possible reports whether a pilot can fit the model of a job. A warm start depends on weights that it lacks.
func possible(j *job.Job, s *choice.Sample) bool {
	m := &j.Model
	k := m.About()
	switch {
	case !k.Supervised() || k.Gradients || !k.IsConvex() && j.Method().FullBatch():
		return false
	case j.IsStream() || m.Init != "" || j.Search != nil || j.Run.Validation != nil || j.Run.HasRawUnits():
		return false
	case j.Method().Unscaled: // a method for inference, which needs exactly the objective that the job states
		return false
	case !s.SuitsLoss() || m.RowLoss().Labels.AreClasses() && s.Train.MoreLabels:
		return false
	}
	return true
}

// fixesSettings reports whether a job sets its optimizer or its penalty, and so has no validation of its own.
func fixesSettings(j *job.Job) bool {
	return j.Auto == nil || j.Auto.Given || j.Model.About().IsConvex() && !j.Auto.L2
}
