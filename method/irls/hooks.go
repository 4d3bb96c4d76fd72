package irls

import (
	"context"
	"fmt"

	"parley/internal/artifact"
	"parley/internal/artifact/inference"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// Hooks are the kind.Hooks of a linear kind with model.inference.
type Hooks struct{}

// Prepare finds the columns that are reference levels.
func (Hooks) Prepare(_ context.Context, s *choice.Sample, found *plan.SampleStatistics) error {
	found.Statistics.Roles = s.Transform.Layout().Roles(s.Train.Columns)
	return nil
}

// Check rejects a model whose covariance matrix would be too large.
func (Hooks) Check(p *plan.Plan) error {
	if p.Train.Columns > kind.MaxInferenceColumns {
		return fmt.Errorf("model.inference supports up to %d columns, but the features make %d: use fewer features, merge rare categories with min_count, or remove model.inference",
			kind.MaxInferenceColumns, p.Train.Columns)
	}
	return nil
}

// Defaults stores the columns' roles, such as reference levels, in the job, from which parameter servers read them.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	if p.Job.Auto == nil {
		return j, nil
	}
	j.Run.Solver = &param.NewtonSettings{Rows: float64(p.TrainRows), Roles: choice.NewProblem(p).Roles}
	if j.Model.L2 > 0 {
		return j, nil
	}
	return j, []choice.Decision{choice.Decide("model.l2", 0.0, "model.inference fits by maximum likelihood, without regularization")}
}

// Finish adds the coefficient table and the covariance to a model's files.
func (Hooks) Finish(files map[string][]byte, j *job.Job, model artifact.ModelDescription, result func(param.RangeID) ([]float32, error)) error {
	method, err := New(j, int(model.Columns))
	if err != nil {
		return err
	}
	words, err := result(0)
	if err != nil {
		return err
	}
	var t *feature.Transform
	if text := files[artifact.TransformFile]; text != nil {
		t = new(feature.Transform)
		if err := t.UnmarshalJSON(text); err != nil {
			return fmt.Errorf("%s: %w", artifact.TransformFile, err)
		}
	}
	fit, err := method.Fit(linalg.FromWords(nil, words))
	if err != nil {
		return err
	}
	return inference.AddFiles(files, fit, j, model, t)
}
