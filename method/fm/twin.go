package fm

import (
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// linearTwin returns the linear job that is trained in place of an fm whose factors do not help.
func linearTwin(p *plan.Plan, v *job.TrialFold) (*job.Job, []choice.Decision) {
	j, decisions := choice.Baseline(p, v)
	j.Model.ExpectedLabel, j.Model.Clip = p.Job.Model.ExpectedLabel, Clip(p.Job, p.Train)
	return j, decisions
}

// TwinEvaluator returns the model that evaluates the result of linearTwin as the saved fm will predict, with clipped
// predictions or expected labels. Its rank is 0, so it has the same keys as the linear model.
func TwinEvaluator(p *plan.Plan) *Model {
	m, labels := &p.Job.Model, p.Train.LabelValues()
	return newUnchecked(Settings{Loss: m.ObjectiveIn(p.Scaling.LossUnits(p.Train.Statistics), labels), Labels: labels, Clip: m.Clip}, nil)
}

// SavedAs implements choice.Searcher.
func (Hooks) SavedAs(p *plan.Plan, linear *job.Job) *job.Job {
	j := *p.Job
	j.Search, j.Data, j.Model.L2 = nil, linear.Data, linear.Model.L2
	return &j
}

// EmbedsByColumn says that FromLinear also converts any run of columns by itself.
func (Hooks) EmbedsByColumn() {}

// FromLinear returns the parameters of an fm with the weights and biases of a linear model, and factors of 0.
func (Hooks) FromLinear(j *job.Job, _ plan.Layers, linear []float32) []float32 {
	width, weights := j.Model.FactorWidth()
	keys := make([]float32, len(linear)/weights*width)
	for i, w := range linear {
		keys[i/weights*width+i%weights] = w
	}
	return keys
}
