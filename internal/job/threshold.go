package job

import (
	"slices"

	"parley/internal/numeric/objective"
)

// Threshold says how the decision threshold of a binary classifier is chosen. Exactly one of its fields
// is set. A job file may give Value or Maximize alone, in place of the mapping.
type Threshold struct {
	Value     *float64 `json:"value,omitempty" jsonschema_description:"The threshold: a probability, or a margin for hinge."`
	Maximize  string   `json:"maximize,omitempty" jsonschema:"enum=f1" jsonschema_description:"Metric that the threshold maximizes."`
	Precision float64  `json:"precision,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Minimum precision, at which recall is maximized."`
	Recall    float64  `json:"recall,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Minimum recall, which the highest possible threshold reaches."`
}

// thresholdKey returns the key that a scalar in place of a Threshold stands for.
func thresholdKey(n *yamlNode) string {
	if n.tag == "!!str" {
		return "maximize"
	}
	return "value"
}

func (c *checker) threshold(j *Job) {
	const path = "model.threshold"
	m, t := &j.Model, j.Model.Threshold
	if t == nil || slices.ContainsFunc([]string{"value", "maximize", "precision", "recall"}, func(key string) bool { return c.isBad(join(path, key)) }) {
		return
	}
	given := slices.DeleteFunc([]bool{t.Value != nil, t.Maximize != "", t.Precision != 0, t.Recall != 0}, func(is bool) bool { return !is })
	switch {
	case !j.mayBeBinary():
		c.idle(path, "is only for binary classifiers (logistic, hinge, and fm, networks and gbdt with the logistic loss); remove it")
	case len(given) != 1:
		c.fault(path, "must be a number, f1, {precision: P} or {recall: R}")
	case t.Value != nil && !m.RowLoss().Margins && !(0 < *t.Value && *t.Value < 1):
		c.fault(path, "must be a probability between 0 and 1, not %g", *t.Value)
	}
}

func (c *checker) negativeRate(j *Job) {
	const path = "data.negative_rate"
	switch m := &j.Model; {
	case j.Data.NegativeRate == 0:
	case !j.mayBeBinary() || m.RowLoss().Margins:
		c.idle(path, "is only for models that predict the probability of one of two classes (logistic, and fm, networks and gbdt with the logistic loss); remove it")
	case m.ClassWeight != "":
		c.fault(path, "cannot be used together with model.class_weight, whose probabilities are those of reweighted classes; keep one of them")
	}
}

// Downsampled reports whether the training data lacks some of the negative rows of its population.
func (d *Data) Downsampled() bool { return 0 < d.NegativeRate && d.NegativeRate < 1 }

// NeedsTwoClasses reports whether the loss or another key of the job is only valid with two classes.
func (j *Job) NeedsTwoClasses() bool {
	m := &j.Model
	named := m.OpenLoss == nil && j.AutoLoss == "" && m.RowLoss().Labels == objective.TwoClasses
	return named || m.Threshold != nil || j.Data.Downsampled() || j.Data.Offset != nil
}

// mayBeBinary reports whether the model has two classes, or the labels may still decide so.
func (j *Job) mayBeBinary() bool {
	m := &j.Model
	return m.RowLoss().Labels == objective.TwoClasses || m.OpenLoss != nil || j.AutoLoss != ""
}
