package job

import (
	"cmp"
	"reflect"

	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
)

// Objective returns the loss with the model's settings. labels are those of the classes, ascending, or nil.
func (m *Model) Objective(labels []float32) *objective.Objective {
	return m.ObjectiveIn(objective.Units{}, labels)
}

// ObjectiveIn is Objective for training, which gives a custom loss its units.
func (m *Model) ObjectiveIn(units objective.Units, labels []float32) *objective.Objective {
	s := objective.Settings{Units: units, Power: m.Power, Quantile: m.Quantile}
	if len(labels) > 0 {
		s.PositiveLabel = labels[len(labels)-1]
	}
	return m.RowLoss().New(s)
}

// VariancePower returns p of a model with the log link, whose variance is proportional to its mean to
// the power p. It is 0 for other models.
func (m *Model) VariancePower() float64 { return cmp.Or(m.RowLoss().Power, m.Power) }

// lossParameter returns the field of the key that sets the parameter of a loss.
func (m *Model) lossParameter(key string) reflect.Value {
	return fieldOf(reflect.ValueOf(m).Elem(), key)
}

// impliedLoss returns the loss that other keys of the job ask for, or "". Labels never select one of these.
func (d *decoder) impliedLoss(j *Job) string {
	var metric string
	if j.Run.Stop != nil {
		metric = j.Run.Stop.Metric
	}
	for _, name := range j.Model.About().Losses {
		loss := objective.Of(name)
		ownMetric := metric == loss.Metrics[0] && (loss.Key != "" || loss.Link == objective.Log)
		if ownMetric || loss.Ranks && j.Data.Group != "" || loss.Key != "" && d.given(join("model", loss.Key)) {
			return name
		}
	}
	if j.Data.Exposure != nil || metric == "d2" {
		return "poisson"
	}
	return ""
}

// namesLoss reports whether the job sets its loss, directly or by other keys.
func (d *decoder) namesLoss(j *Job) bool { return d.given("model.loss") || d.impliedLoss(j) != "" }

// defaultLoss sets an implied loss, and the default of the loss's parameter.
func (d *decoder) defaultLoss(j *Job) {
	m := &j.Model
	if !d.given("model.loss") && len(m.About().Losses) > 1 {
		m.Loss = cmp.Or(Loss(d.impliedLoss(j)), m.Loss)
	}
	if loss := m.RowLoss(); loss.Key != "" && !d.given(join("model", loss.Key)) {
		m.lossParameter(loss.Key).SetFloat(loss.Default)
	}
}

// ContinueLoss copies the parameter of the loss, such as the Tweedie power, from the earlier model of a warm start,
// unless the job sets it.
func (m *Model) ContinueLoss(earlier *Model) {
	if key := m.RowLoss().Key; key != "" && m.lossParameter(key).IsZero() {
		m.lossParameter(key).Set(earlier.lossParameter(key))
	}
}

// lossParameters requires the parameter of the model's loss, and rejects those of its kind's other losses.
func (c *checker) lossParameters(m *Model) {
	own := m.RowLoss()
	for _, name := range m.About().Losses {
		key := objective.Of(name).Key
		switch path := join("model", key); {
		case key == "" || c.isBad(path) || c.isBad("model.loss"):
		case key == own.Key && m.lossParameter(key).IsZero():
			c.fault(path, "is required for the loss %s; add it", own.Name)
		case key != own.Key && !m.lossParameter(key).IsZero():
			c.idleOr(setting("model.loss", name), path, "does nothing for model.loss %s, only for %s; remove it, or set the loss", m.Loss, name)
		}
	}
}

// takesOffset reports whether a kind has a loss of one margin. The same offset for all classes
// would change no probability.
func takesOffset(k *kind.Kind) bool {
	return k.HasLoss(func(l objective.Loss) bool { return l.Labels != objective.Classes })
}

func (c *checker) exposureAndOffset(j *Job) {
	d := &j.Data
	if d.Exposure != nil && j.Model.RowLoss().Labels != objective.Counts {
		counting := kind.Names(func(k *kind.Kind) bool { return k.Loss("").Labels == objective.Counts })
		c.idleOr(setting("model.kind", counting...), "data.exposure", "is only for model.kind %s, and for these values of model.loss; remove it, or set the kind", orList(counting))
	}
	switch {
	case d.Offset == nil || c.isBad("model.kind"):
	case !takesOffset(j.Model.About()):
		c.idleOr(setting("model.kind", kind.Names(takesOffset)...), "data.offset", "is only for model.kind %s, which have one margin; remove it, or set the kind", orList(kind.Names(takesOffset)))
	case j.AutoLoss == "" && j.Model.RowLoss().Labels == objective.Classes:
		c.idle("data.offset", "is only for losses with one margin, and would change no probability of softmax; remove it, or set model.loss")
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
			c.idleOr(setting("model.inference", "true"), join(itemOf("data.features", i), "reference"), "does nothing without model.inference; remove it, or set model.inference to true")
		}
	}
	if !m.Inference || c.isBad("model.inference") {
		return
	}
	for _, k := range []struct {
		path string
		used bool
		why  string
	}{
		{"run.until", j.IsStream(), "which needs several passes over all rows"},
		{"optimizer.kind", j.Optimizer.Kind != "newton" && !j.Additive(), "which trains by newton"},
		{"run.tolerance", c.given("run.tolerance"), "which converges to a small fraction of a standard error"},
		{"model.loss.expression", m.Loss.Formula() != nil, "which needs a likelihood"},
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
