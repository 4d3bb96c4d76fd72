package artifact

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"parley/internal/numeric/metric"
)

// MetricOrder lists the metrics of models in the order in which tables show them, losses first.
var MetricOrder = strings.Fields(`loss logloss hinge_loss accuracy auc pr_auc precision recall f1 ece
	ndcg_at_1 ndcg_at_5 ndcg_at_10 popularity_ndcg_at_10 recall_at_10 popularity_recall_at_10
	poisson_deviance gamma_deviance tweedie_deviance pinball_loss coverage popularity_coverage d2 mse rmse mae r2
	weighted_auc weighted_pr_auc weighted_accuracy weighted_ece perplexity explained mean_prediction mean_label`)

// MetricNames returns the keys of a map of metrics in MetricOrder, and those of each target after the others. Other keys
// come first. A metric of a single target is listed only by its short name.
func MetricNames[T any](metrics map[string]T) []string {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(metrics)), func(name string) bool {
		output, short := metric.CutTarget(name)
		_, hasShort := metrics[short]
		return output != "" && hasShort
	})
	slices.SortFunc(names, func(a, b string) int {
		ofA, a := metric.CutTarget(a)
		ofB, b := metric.CutTarget(b)
		order := slices.Index(MetricOrder, a) - slices.Index(MetricOrder, b)
		return cmp.Or(strings.Compare(ofA, ofB), order, strings.Compare(a, b))
	})
	return names
}
