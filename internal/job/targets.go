package job

import (
	"maps"
	"slices"

	"parley/internal/diagnostics/require"
	"parley/internal/job/kind"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
)

// Target says what an output of a custom model predicts. The output then has the metrics of that kind.
type Target struct {
	Label string `json:"label" jsonschema:"required,minLength=1" jsonschema_description:"Column with the label, which the model must read."`
	Kind  string `json:"kind" jsonschema:"required,enum=logistic,enum=softmax,enum=linear,enum=poisson" jsonschema_description:"What the output is: a logit (logistic), a logit for each class (softmax), the label's mean (linear), or its logarithm (poisson)."`
}

// Loss returns the loss whose metrics the target has.
func (t Target) Loss() objective.Loss { return kind.Of(t.Kind).Loss("") }

// TargetOutputs returns the outputs of model.targets, sorted.
func (o *CustomOptions) TargetOutputs() []string { return slices.Sorted(maps.Keys(o.Targets)) }

// ForTarget returns a job of the built-in kind that is measured as an output of a job's model is.
func ForTarget(j *Job, output string) *Job {
	other := *j
	other.Model = Model{Kind: j.Model.Targets[output].Kind}
	return &other
}

// ComparesTargetsWith reports whether the requirements of run.publish compare a model with another one only by the
// metrics of targets, of which both have one in common. Parley computes these itself, so they hold for any code.
func (j *Job) ComparesTargetsWith(other *Job) bool {
	comparesLoss := func(r require.Requirement) bool {
		name, _, isDifference := require.CutDifference(r.Metric)
		return isDifference && name == "loss"
	}
	if !j.Publishes() {
		return false
	}
	all := j.Run.Publish.Requirements()
	if !all.Compares() || slices.ContainsFunc(all, comparesLoss) {
		return false
	}
	for _, t := range other.Model.Targets {
		if slices.Contains(slices.Collect(maps.Values(j.Model.Targets)), t) {
			return true
		}
	}
	return false
}

// targetMetrics returns the names of the metrics that of gives for each target.
func (o *CustomOptions) targetMetrics(of func(output string) []string) (names []string) {
	for _, output := range o.TargetOutputs() {
		for _, name := range of(output) {
			names = append(names, metric.TargetNames(output, name, len(o.Targets))...)
		}
	}
	return names
}
