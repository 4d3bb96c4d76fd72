package offline

import (
	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
)

// targetSource is Source for Input.TargetsOnly. Such a table was not made like the training data, so it has a header
// even if that had none. Only the name of its file can say that it is not a csv.
func targetSource(m *artifact.Model) (s datashard.Source, err error) {
	j, err := m.MadeBy()
	if err != nil {
		return s, err
	}
	t, err := m.UnindexedTransform()
	if err != nil {
		return s, err
	}
	label := j.Data.Label
	for _, target := range j.Model.Targets { // such a model has only one here
		label = &job.Label{Column: target.Label}
	}
	t = t.WithoutFeatures(label, m.LabelNames)
	transform, err := t.MarshalJSON()
	return datashard.Source{Format: "csv", Fitted: &datashard.FittedInput{Transform: transform,
		Columns: t.Columns()}}, err
}

// Path returns the path of the input, for messages.
func (d *Dataset) Path() string { return d.input.Path.String() }
