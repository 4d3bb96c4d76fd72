package job

import (
	"cmp"
	"slices"

	"parley/internal/kind"
	"parley/internal/objective"
)

// Objective returns the loss with the model's settings. labels are those of the classes, ascending, or nil.
func (m *Model) Objective(labels []float32) *objective.Objective {
	s := objective.Settings{Power: m.Power, Quantile: m.Quantile}
	if len(labels) > 0 {
		s.PositiveLabel = labels[len(labels)-1]
	}
	return m.RowLoss().New(s)
}

// VariancePower returns p of a model with the log link, whose variance is proportional to its mean to
// the power p. It is 0 for other models.
func (m *Model) VariancePower() float64 { return cmp.Or(m.RowLoss().Power, m.Power) }

// defaultPoissonLoss gives fm and the networks the Poisson loss where other keys ask for it.
func (d *decoder) defaultPoissonLoss(j *Job) {
	counts := j.Data.Exposure != nil || j.Run.Stop != nil && slices.Contains([]string{"poisson_deviance", "d2"}, j.Run.Stop.Metric)
	if counts && !d.given("model.loss") && len(j.Model.About().Losses) > 1 {
		j.Model.Loss = "poisson"
	}
}

// takesOffset reports whether a kind is linear and has one margin. The same offset for all classes
// would change no probability.
func takesOffset(k *kind.Kind) bool { return k.IsConvex() && k.Loss("").Labels != kind.Classes }

func (c *checker) exposureAndOffset(j *Job) {
	d := &j.Data
	if d.Exposure != nil && j.Model.RowLoss().Labels != kind.Counts {
		counting := kind.Names(func(k *kind.Kind) bool { return k.Loss("").Labels == kind.Counts })
		c.faultOr(setting("model.kind", counting...), "data.exposure", "is only for model.kind %s, and for model.loss poisson; remove it, or set the kind", orList(counting))
	}
	switch {
	case d.Offset == nil || c.isBad("model.kind"):
	case !takesOffset(j.Model.About()):
		c.faultOr(setting("model.kind", kind.Names(takesOffset)...), "data.offset", "is only for model.kind %s, which have one linear predictor; remove it, or set the kind", orList(kind.Names(takesOffset)))
	case d.Label != nil && d.Label.Column == d.Offset.Column:
		c.fault("data.offset", "is the label column; choose another column")
	case d.Exposure != nil && d.Exposure.Column == d.Offset.Column:
		c.fault("data.offset", "is also data.exposure, whose logarithm is an offset already; keep one of them")
	}
}

// inference rejects what a table of coefficients cannot be made with.
func (c *checker) inference(j *Job) {
	m := &j.Model
	for i, f := range j.Data.Features {
		if f.Reference != "" && !m.Inference {
			c.faultOr(setting("model.inference", "true"), join(itemOf("data.features", i), "reference"), "does nothing without model.inference; remove it, or set model.inference to true")
		}
	}
	if !m.Inference || c.isBad("model.inference") {
		return
	}
	_, tolerance := c.at["run.tolerance"]
	for _, k := range []struct {
		path string
		used bool
		why  string
	}{
		{"run.until", j.IsStream(), "which needs several passes over all rows"},
		{"optimizer.kind", j.Optimizer.Kind != "newton" && !j.Additive(), "which trains by newton"},
		{"run.tolerance", tolerance, "which converges to a small fraction of a standard error"},
		{"model.l1", m.L1 != 0, "since selected coefficients have no valid standard errors"},
		{"model.penalize_bias", m.PenalizeBias, "whose bias is never regularized"},
		{"model.init", m.Init != "", "whose estimates depend on the training rows alone"},
		{"model.class_weight", m.ClassWeight != "", "since the weighted loss is not a likelihood"},
		{"data.negative_rate", j.Data.NegativeRate != 0, "whose estimates are those of the rows as they are"},
		{"data.hash", j.Data.Hash != nil, "which needs a column for each coefficient"},
	} {
		if k.used && !c.isDefault(k.path) {
			c.fault(k.path, "cannot be used together with model.inference, %s; remove one of them", k.why)
		}
	}
}
