package custom

// This file measures the outputs that model.targets names, by the losses of the built-in kinds.

import (
	"math"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// ignoredClass is the label of a row without a class, as in the default ignore_index of PyTorch.
const ignoredClass = -100

// Target is an output that predicts a label. It is immutable.
type Target struct {
	job.Target
	// Output is its position in Module.Outputs, and Name its name there.
	Output int
	Name   string
	// Classes is 0 unless the labels are classes.
	Classes int

	shape   []int64 // of the output in a row
	width   int     // the number of its values
	label   usermodel.Input
	labelAt int // the position of the label's first word in a row
	loss    *objective.Objective
}

// Targets returns the targets of a job whose model has the given outputs, sorted by name. The error is param.Invalid.
func Targets(j *job.Job, outputs []usermodel.Output) (all []*Target, err error) {
	for _, name := range j.Model.TargetOutputs() {
		t := &Target{Target: j.Model.Targets[name], Name: name}
		t.loss = t.Loss().New(objective.Settings{PositiveLabel: 1})
		if err := t.findOutput(outputs); err != nil {
			return nil, err
		}
		if err := t.findLabel(j.Model.Module.Encoding); err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// checkTargets checks the targets of a job against the outputs of its model, and the labels of some rows.
func checkTargets(j *job.Job, outputs []usermodel.Output, rows *batch.CSR) error {
	targets, err := Targets(j, outputs)
	for i := 0; i < len(targets) && err == nil; i++ {
		_, err = targets[i].Labels(nil, rows.Offsets, rows.Values)
	}
	return err
}

func (t *Target) errorf(format string, values ...any) error {
	return param.Errorf(param.Invalid, "model.targets.%s: "+format, append([]any{t.Name}, values...)...)
}

func (t *Target) findOutput(outputs []usermodel.Output) error {
	t.Output = slices.IndexFunc(outputs, func(o usermodel.Output) bool { return o.Name == t.Name })
	if t.Output < 0 {
		names := buffer.Map(outputs, func(o usermodel.Output) string { return o.Name })
		return t.errorf("the model has no such output for each row: use %s", strings.Join(names, " or "))
	}
	shape := outputs[t.Output].Shape
	t.shape = shape
	t.width = usermodel.Elements(shape)
	switch t.loss.Labels {
	case objective.Classes:
		if t.Classes = t.width; len(shape) != 1 || t.width < 2 || t.width > metric.MaxClasses {
			return t.errorf("the output has the shape %v in a row, but softmax needs a logit for each of 2 to %d "+
				"classes: for a single logit, use the kind logistic", shape, metric.MaxClasses)
		}
		return nil
	case objective.TwoClasses:
		t.Classes = 2
	}
	if t.width != 1 {
		return t.errorf("the output has the shape %v in a row, but %s needs one number: return each as an output "+
			"of its own, or use the kind softmax for the logits of classes", shape, t.Kind)
	}
	return nil
}

func (t *Target) findLabel(e *usermodel.Encoding) error {
	for _, in := range e.Inputs {
		switch {
		case in.Name != t.Label:
			t.labelAt += in.Words()
		case in.Type == usermodel.ID || in.Length > 0:
			return t.errorf("the label %s has ids or lists: name a column with one number in each row", t.Label)
		default:
			t.label = in
			return nil
		}
	}
	return t.errorf("the model does not read the label %s: make it an argument of its loss", t.Label)
}

// Labels appends the label of each row to dst, as the model gets it. It is NaN for a row without one, and for a bad row.
// The words of row i are words[offsets[i]:offsets[i+1]].
func (t *Target) Labels(dst []float32, offsets []uint32, words []float32) ([]float32, error) {
	for i := range len(offsets) - 1 {
		label := math.NaN()
		if lo, hi := offsets[i], offsets[i+1]; lo < hi {
			label = t.labelIn(words[lo:hi])
		}
		checked, err := t.checkLabel(label)
		if err != nil {
			return nil, err
		}
		dst = append(dst, checked)
	}
	return dst, nil
}

func (t *Target) labelIn(row []float32) float64 {
	if t.label.Type == usermodel.Float {
		return float64(row[t.labelAt])
	}
	return float64(integerOf(row[t.labelAt:]))
}

// checkLabel returns a label as Observe takes it, or an error if it does not suit the kind.
func (t *Target) checkLabel(label float64) (float32, error) {
	switch {
	case math.IsNaN(label), t.Classes > 0 && label == ignoredClass:
		return float32(math.NaN()), nil
	case t.Classes > 0 && (label != math.Trunc(label) || label < 0 || label >= float64(t.Classes)):
		return 0, t.errorf("the label %s has the value %v, but this %s output has the classes 0 to %d: give these, "+
			"and %d or no value in rows without a label", t.Label, label, t.Kind, t.Classes-1, ignoredClass)
	case t.loss.Labels == objective.Counts && label < 0:
		return 0, t.errorf("the label %s has the value %v, but poisson needs counts: use the kind linear", t.Label, label)
	}
	return float32(label), nil
}

// Observe adds rows to a summary, given their values of the output. It leaves out those whose label is NaN.
func (t *Target) Observe(into *metric.Summary, labels, values []float32) {
	rows := &batch.CSR{Labels: labels}
	scored, margins := objective.NewScored(len(labels)), make([]float64, t.width)
	var classified metric.MulticlassRows
	for i, label := range labels {
		switch {
		case math.IsNaN(float64(label)):
		case t.width == 1:
			scored.Add(rows, i, float64(values[i]))
		default:
			for k, x := range values[i*t.width:][:t.width] {
				margins[k] = float64(x)
			}
			predicted := linalg.Largest(margins)
			classified.Add(rows, i, int(label), predicted, objective.CrossEntropy(margins, int(label)), margins)
		}
	}
	if classified.Actual != nil {
		into.AddClasses(classified)
	} else if len(scored.Margins) > 0 {
		t.loss.Observe(into, scored)
	}
}

// observeTargets adds a batch to the summary of each target, given its outputs.
func observeTargets(into *metric.Summary, targets []*Target, b *batch.Block, outputs []modelprocess.Output) error {
	for _, t := range targets {
		labels, err := t.Labels(nil, b.Offsets, b.Values)
		if err != nil {
			return err
		}
		values, want := make([]float32, len(labels)*t.width), &usermodel.Output{Name: t.Name, Shape: t.shape}
		err = scatterOutput(values, buffer.Sequence[int](len(labels)), want, outputs, max(2, len(labels)))
		if err != nil {
			return err
		}
		t.Observe(into.Target(t.Name), labels, values)
	}
	return nil
}
