package versions

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// task says what the predictions of a model mean, whatever its kind and its features.
type task struct {
	does  string // a predicate, such as "predicts a number"
	label string // the label column, or "" if the data does not name one
	// classes are those of a binary classifier, the positive one last. A model of more classes may gain or lose some.
	classes []string
}

func taskOf(m *artifact.Model) (task, error) {
	j, err := m.MadeBy()
	if err != nil {
		return task{}, err
	}
	t := task{does: predicateOf(j, len(m.Labels))}
	if j.Data.Label != nil && j.Model.About().Supervised() {
		t.label = j.Data.Label.Column
	}
	if len(m.Labels) == 2 {
		if t.classes = m.LabelNames; t.classes == nil {
			t.classes = buffer.Map(m.Labels, func(label float32) string { return fmt.Sprint(label) })
		}
	}
	return t, nil
}

func predicateOf(j *job.Job, classes int) string {
	switch about, loss := j.Model.About(), j.Model.RowLoss(); {
	case about.Recommends:
		return "recommends items"
	case about.RunsCode:
		return "has the outputs " + strings.Join(outputsOf(j.Model.Module), " and ")
	case !about.Supervised():
		return "finds topics"
	case loss.Ranks:
		return "ranks rows"
	case loss.Labels.AreClasses() && classes == 2:
		return "predicts one of two classes"
	case loss.Labels.AreClasses():
		return "predicts one of several classes"
	}
	return "predicts a number"
}

// outputsOf returns the sorted names of the outputs of a user's model. m may be nil.
func outputsOf(m *usermodel.Module) []string {
	if m == nil {
		return nil
	}
	names := buffer.Map(m.Outputs, func(o usermodel.Output) string { return table.Quote(o.Name) })
	slices.Sort(names)
	return names
}

// decodeTask returns the task of the text of a model.json.
func decodeTask(modelFile []byte) (task, error) {
	m := new(artifact.Model)
	if err := json.Unmarshal(modelFile, m); err != nil {
		return task{}, err
	}
	return taskOf(m)
}

func (t task) equals(other task) bool {
	sameLabel := t.label == other.label || t.label == "" || other.label == ""
	return t.does == other.does && sameLabel && slices.Equal(t.classes, other.classes)
}

// String returns a predicate for messages.
func (t task) String() string {
	text := t.does
	if t.classes != nil {
		text += " (" + strings.Join(t.classes, " and ") + ")"
	}
	if t.label != "" {
		text += " from the label " + table.Quote(t.label)
	}
	return text
}
