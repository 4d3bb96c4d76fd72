package job

import (
	"slices"
	"strings"

	"parley/internal/job/kind"
)

// FMOptions holds the keys of a factorization machine.
type FMOptions struct {
	Rank int `json:"rank,omitempty" jsonschema:"minimum=1,maximum=256" jsonschema_description:"Number of latent factors per feature for fm, 8 by default; per user and item for als, chosen from the data by default."`
}

// ResolvedFM holds the derived settings of a factorization machine.
type ResolvedFM struct {
	// OpenLoss is set until the loss has been inferred from the labels.
	OpenLoss *AutoLossOptions `json:"open_loss,omitempty" jsonschema:"-"`
	// ExpectedLabel says that numeric labels are learned as classes, and that the prediction is their expected value,
	// so that it is on the labels' scale. Only an inferred loss has it.
	ExpectedLabel bool `json:"expected_label,omitempty" jsonschema:"-"`
	// Outputs is the number of classes under the softmax loss, and otherwise 0.
	Outputs int `json:"outputs,omitempty" jsonschema:"-"`
	// Unpaired are the columns that stagewise leaves out of pairwise interactions, by not training their factors.
	Unpaired []uint32 `json:"unpaired,omitempty" jsonschema:"-"`
	// Adaptive says that adagrad adapts to the rows whatever the loss: see Model.Adapts.
	Adaptive bool `json:"adaptive,omitempty" jsonschema:"-"`
	// Clip has the least and greatest prediction. It is set when an fm job is trained as a linear model, and applies to
	// the fm that is saved from it.
	Clip []float32 `json:"clip,omitempty" jsonschema:"-"`
}

// regularizationKeys are the regularization and stopping keys, which gibbs and stagewise reject
// because they choose both.
var regularizationKeys = []string{"model.l2", "model.init_scale", "model.penalize_bias", "run.tolerance", "run.stop"}

// stepKeys are the keys that select a mini-batch optimizer for fm.
var stepKeys = []string{"model.l1", "run.epochs", "run.batch", "run.consistency", "run.staleness", "run.wire"}

// tunesOptimizer reports whether the job sets a key of the optimizer other than its kind.
func (d *decoder) tunesOptimizer() bool {
	for path := range d.at {
		if strings.HasPrefix(path, "optimizer.") && path != "optimizer.kind" {
			return true
		}
	}
	return false
}

// AutoLossOptions constrains the loss that is inferred for a factorization machine.
type AutoLossOptions struct {
	// Squared says that the job has a learning rate, a penalty or a stopping rule, for which releases up to 0.7.0 gave
	// all numeric labels the squared loss. Of new jobs only streams have it, since they may continue such a one.
	Squared bool `json:"squared,omitempty"`
	// Numbers says that run.stop.metric is given, and needs predictions on the scale of the labels.
	Numbers bool `json:"numbers,omitempty"`
	// Rate says that optimizer.rate is the default.
	Rate bool `json:"rate,omitempty"`
}

// applyDefaults marks the loss to be inferred from the labels, unless the job sets it. It marks the training settings
// that the job leaves unset to be chosen from the data.
func (*FMOptions) applyDefaults(d *decoder, j *Job) {
	m, regularized := &j.Model, d.givenAny(regularizationKeys...)
	named, tuned := d.given("optimizer.kind"), regularized || d.tunesOptimizer()
	if !d.namesLoss(j) {
		m.OpenLoss = &AutoLossOptions{Squared: j.IsStream() && (tuned || named), Rate: !d.given("optimizer.rate")}
		m.OpenLoss.Numbers = d.given("run.stop.metric") && j.Run.StopsByMetricOf("squared")
		if d.given("run.stop.metric") && j.Run.StopsByMetricOf("logistic") {
			m.Loss = "logistic" // the metric is checked against this placeholder
		}
	}
	if m.VariancePower() > 1 && j.Optimizer.Kind == "sgd" && !d.given("optimizer.rate") {
		j.Optimizer.Rate /= 10 // the gradient grows exponentially with the margin, so one step too far diverges
	}
	switch {
	case j.IsStream():
	case j.Optimizer.Stagewise() || !tuned && !named && !d.givenAny(stepKeys...):
		j.Auto = &AutoSettings{Rules: AutoRules}
	case !j.Method().FullBatch():
		j.Auto = d.autoSteps(j)
		j.Auto.L2 = !regularized && !d.given("optimizer.rate") && j.Optimizer.Kind == "adagrad" && j.Run.Consistency == "bsp"
	}
}

// FactorWidth returns the number of parameters per column of a factorization machine, and of linear weights among them.
func (m *Model) FactorWidth() (width, weights int) {
	weights = max(1, m.Outputs)
	return weights * (1 + m.Rank), weights
}

// SetLoss settles the loss of a job that has left it to its labels.
func (j *Job) SetLoss(loss string, expectedLabel bool) {
	m := &j.Model
	m.Loss, m.ExpectedLabel = Loss(loss), expectedLabel
	if m.OpenLoss.Rate && m.Adapts() && j.Optimizer.Kind == "adagrad" {
		j.Optimizer.Rate = AdaptiveRate
	}
	m.OpenLoss = nil
	if metrics := m.RowLoss().Metrics; j.Run.Stop != nil && !slices.Contains(metrics, j.Run.Stop.Metric) {
		j.Run.Stop = new(*j.Run.Stop) // copies of the job share it
		j.Run.Stop.Metric = metrics[0]
	}
}

// Samples reports whether the model is a posterior mean, found by Gibbs sampling.
func (o *Optimizer) Samples() bool { return o.Kind == "gibbs" }

// Stagewise reports whether a factorization machine is trained as a linear model first, and gets
// pairs only if they help on validation rows.
func (o *Optimizer) Stagewise() bool { return o.Kind == "stagewise" }

// selfTuningMethod checks the keys of gibbs and stagewise, which choose the regularization and when to
// stop.
func (c *checker) selfTuningMethod(j *Job) {
	method := j.Optimizer.Kind
	if !j.Model.About().SupportsGibbs && !c.isBad("model.kind") {
		c.faultOr(setting("model.kind", "fm"), "optimizer.kind", "%s is only for model.kind %s, and this is %s; remove it, or set the kind",
			method, orList(kind.Names(func(k *kind.Kind) bool { return k.SupportsGibbs })), j.Model.Kind)
		return
	}
	for _, path := range regularizationKeys {
		if c.given(path) {
			c.idleOr(setting("optimizer.kind", "adagrad"), path, "does nothing for optimizer.kind %s, which chooses the regularization and when to stop; remove it, or set another kind", method)
		}
	}
	if j.Optimizer.Stagewise() {
		if c.given("run.epochs") {
			c.idleOr(setting("optimizer.kind", "adagrad"), "run.epochs",
				"does nothing for optimizer.kind %s, which chooses the regularization and when to stop; remove it, or set another kind", method)
		}
		return
	}
	loss := j.Model.Loss
	if bounded := j.Model.Objective(nil).IsBounded(); !bounded && c.isDefault("model.loss") && !c.isBad("model.kind") {
		c.fault("optimizer.kind", "%s is not for the loss %s; remove it, or set it to stagewise", method, loss)
	} else if !bounded && loss != "" {
		c.fault("model.loss", "%s is not for optimizer.kind %s; remove optimizer.kind, or set it to stagewise", loss, method)
	}
	if j.Model.Init != "" {
		c.faultOr(setting("optimizer.kind", "adagrad"), "model.init",
			"is not for optimizer.kind %s, which does not support a warm start; remove it, or set another kind", method)
	}
}
