package tune

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
)

// defaultMetrics are those of the losses, followed by those that several losses share, in the order of preference.
var defaultMetrics = []string{"loss", "rmse", "logloss", "hinge_loss", "poisson_deviance", "gamma_deviance", "tweedie_deviance",
	"pinball_loss", "perplexity", "explained", "auc", "accuracy", "mae"}

// metricsOf returns the metrics of a job. If its labels decide the loss, these are all that it may have.
func metricsOf(j *job.Job) []string {
	if j.AutoLoss == "" && j.Model.OpenLoss == nil {
		return j.Model.Metrics()
	}
	return slices.Concat(kind.Of("linear").Loss("").Metrics, kind.Of("logistic").Loss("").Metrics)
}

// redefines reports whether a metric means something else for j than for the baseline, such as the pinball loss of
// another quantile, so that their values cannot be compared.
func (t *Tuner) redefines(j *job.Job, metric string) bool {
	a, b := &t.job.Model, &j.Model
	switch metric {
	case "tweedie_deviance", "d2":
		return a.VariancePower() != b.VariancePower()
	case "loss":
		return a.Loss != b.Loss
	case "pinball_loss":
		return a.Quantile != b.Quantile
	case "precision", "recall", "f1": // of the positive class where there is an auc, and else averaged over the classes
		return slices.Contains(metricsOf(t.job), "auc") != slices.Contains(metricsOf(j), "auc")
	}
	return false
}

// checkMetric rejects a job without metrics, and a metric of Config that cannot rank the trials.
func (t *Tuner) checkMetric() error {
	switch metrics := metricsOf(t.job); {
	case len(metrics) == 0:
		return fmt.Errorf("model.kind %s has no validation metric to compare trials by", t.job.Model.Kind)
	case t.metric != "" && !slices.Contains(metrics, t.metric):
		return fmt.Errorf("--metric %s: model.kind %s supports %s", t.metric, t.job.Model.Kind, strings.Join(metrics, ", "))
	case slices.ContainsFunc(t.variants, func(j *job.Job) bool { return t.redefines(j, t.metric) }):
		return fmt.Errorf("--metric %s is not the same measure in all trials: omit --metric to use one that is", t.metric)
	}
	return nil
}

// commonMetric returns the metric by which trials are compared: of the baseline's defaultMetrics, the one that the most
// variants report with the same meaning.
func (t *Tuner) commonMetric(baseline *artifact.Metrics) string {
	best, most, names := "", -1, defaultMetrics
	if t.job.Model.ClassWeight != "" {
		// The unweighted loss would favor the trials that overfit until the weights have no effect. The AUC, and the mean
		// recall of several classes, do not depend on how common each class is.
		names = slices.Concat([]string{"auc", "recall"}, names)
	}
	for _, name := range names {
		sharing := 0
		for _, j := range t.variants {
			if slices.Contains(metricsOf(j), name) && !t.redefines(j, name) {
				sharing++
			}
		}
		if _, ok := baseline.Holdout[name]; ok && sharing > most {
			best, most = name, sharing
		}
	}
	return cmp.Or(best, metricsOf(t.job)[0])
}

// score returns the validation metric of a job, or NaN if it has none that compares with the baseline's.
func (t *Tuner) score(j *job.Job, r *artifact.Report) float64 {
	value, ok := r.Metrics.Holdout[t.metric]
	if !ok || t.redefines(j, t.metric) {
		return math.NaN()
	}
	return value
}
