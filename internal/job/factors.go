package job

import (
	"slices"
	"strings"
)

// regularizationKeys are the regularization and stopping keys, which gibbs and stagewise reject
// because they choose both.
var regularizationKeys = []string{"model.l2", "model.init_scale", "model.penalize_bias", "run.tolerance", "run.stop"}

// stepKeys say how long, or in what kind of rounds, an optimizer is to learn.
var stepKeys = []string{"model.l1", "run.epochs", "run.batch", "run.consistency", "run.staleness", "run.wire"}

// setsOptimizerKeys reports whether the job of a factorization machine has keys that are meant for an optimizer.
func (d *decoder) setsOptimizerKeys() bool {
	return d.givesOptimizer() || slices.ContainsFunc(regularizationKeys, d.given) || slices.ContainsFunc(stepKeys, d.given)
}

func (d *decoder) givesOptimizer() bool {
	for path := range d.at {
		if strings.HasPrefix(path, "optimizer.") {
			return true
		}
	}
	return false
}

// AutoLossOptions constrains the loss that is inferred for a factorization machine.
type AutoLossOptions struct {
	// Squared says that numeric labels keep the squared loss: the job has a rate, a penalty or a
	// metric in its units.
	Squared bool `json:"squared,omitempty"`
	// Rate says that optimizer.rate is the default.
	Rate bool `json:"rate,omitempty"`
}

// defaultFMLoss leaves the loss of a factorization machine to be inferred from the labels, unless the
// job sets it or one of its metrics.
func (d *decoder) defaultFMLoss(j *Job) {
	m := &j.Model
	if m.About().SupportsGibbs && !d.given("model.loss") && m.Loss != "poisson" && (!d.given("run.stop.metric") || m.Init != "") {
		relies := d.givesOptimizer() && !j.Stagewise() || slices.ContainsFunc(regularizationKeys, d.given)
		m.OpenLoss = &AutoLossOptions{Squared: relies, Rate: !d.given("optimizer.rate")}
	}
}

// AdaptiveRate is the default rate of adagrad where its steps adapt to the rows.
const AdaptiveRate = 0.7

// FactorWidth returns the parameters that a column of a factorization machine has, and how many of
// them are weights.
func (m *Model) FactorWidth() (width, weights int) {
	weights = max(1, m.Outputs)
	return weights * (1 + m.Rank), weights
}

// SetLoss settles the loss of a job that has left it to its labels.
func (j *Job) SetLoss(loss string, expectedLabel bool) {
	m := &j.Model
	m.Loss, m.ExpectedLabel = loss, expectedLabel
	if m.OpenLoss.Rate && m.Adapts() && j.Optimizer.Kind == "adagrad" {
		j.Optimizer.Rate = AdaptiveRate
	}
	m.OpenLoss = nil
	if metrics := m.RowLoss().Metrics; j.Run.Stop != nil && !slices.Contains(metrics, j.Run.Stop.Metric) {
		stop := *j.Run.Stop
		stop.Metric, j.Run.Stop = metrics[0], &stop
	}
}
