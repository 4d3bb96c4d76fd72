package models

import (
	"fmt"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/fm"
	"parley/method/linear"
	"parley/trainer"
)

// ForPlan returns the model that a plan trains. rule is nil for a full-batch method. The error is param.Invalid.
func ForPlan(p *plan.Plan, rule Rule) (trainer.Model, error) {
	m, train := &p.Job.Model, p.Train
	model, err := New(Settings{Model: *m, Offset: p.Job.Data.Offset != nil, MaxGradient: p.Scaling.MaxGradient(train.Statistics),
		Columns: train.Columns, Layers: p.Layers, Fields: batch.FieldsOrOne(train.Fields), Labels: train.LabelValues(),
		Absent: train.AbsentClasses(), Shares: plan.ClassShares(m, train), Clip: fm.Clip(p.Job, train), Rule: rule,
		Units: p.Scaling.LossUnits(train.Statistics)})
	if l, ok := model.(*linear.Model); ok && err == nil && p.Job.Run.Solver != nil {
		l.Sharpen()
	}
	return model, err
}

// Evaluator returns the model that computes a plan's metrics, or nil if the model that it trains does so itself.
func Evaluator(p *plan.Plan) trainer.Model {
	if p.Job.Model.Clip == nil {
		return nil
	}
	return fm.TwinEvaluator(p)
}

// Open returns the model that predicts with a saved model's parameters. j is the job that trained it.
func Open(stored *artifact.Model, j *job.Job) (_ trainer.Model, err error) {
	if stored.Kind != j.Model.Kind {
		return nil, fmt.Errorf("%s: the model has kind %q, but its job has kind %q: copy the model again", stored.Dir(), stored.Kind, j.Model.Kind)
	}
	if b := j.Model.Basis; stored.Sizes().Effects != b.Effects() || b.HasTerms() && (b.Check() != nil || int64(b.Columns) != stored.Columns) {
		return nil, param.Errorf(param.Corrupt, "%s: the curves and pairs of the model's job do not match its tensors: copy the model again", stored.Dir())
	}
	s := Settings{Model: j.Model, Offset: j.Data.Offset != nil, Columns: stored.Columns, Layers: stored.Sizes().Layers, Labels: stored.Labels, Clip: stored.Clip,
		RoughTopics: j.Run.HasRoughTopics()}
	s.Model.Topics, s.Model.Center = stored.Sizes().Components, stored.Sizes().Centered
	if j.Model.Dim > 0 {
		if s.Fields, err = stored.Fields(); err != nil {
			return nil, err
		}
	}
	model, err := New(s)
	if compiler, ok := model.(trainer.Compiler); ok {
		return compile(compiler, stored, j)
	}
	return model, err
}

func compile(compiler trainer.Compiler, stored *artifact.Model, j *job.Job) (trainer.Model, error) {
	if loss := j.Model.RowLoss(); loss.Name == "" || stored.TellsClasses() != (loss.Labels == objective.Classes) {
		return nil, param.Errorf(param.Corrupt, "%s: the loss of the model's job does not match its tensors: copy the model again", stored.Dir())
	}
	keys, err := stored.Keys()
	if err != nil {
		return nil, err
	}
	model, err := compiler.Compile(keys[stored.Layout().TailKey():])
	if err != nil {
		return nil, fmt.Errorf("%s: %w: copy the model again", stored.Dir(), err)
	}
	return model, nil
}
