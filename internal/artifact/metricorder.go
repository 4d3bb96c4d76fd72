package artifact

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// MetricOrder lists the metrics of models in the order in which tables show them, losses first.
var MetricOrder = strings.Fields(`loss logloss hinge_loss accuracy auc pr_auc precision recall f1 ece
	ndcg_at_1 ndcg_at_5 ndcg_at_10 popularity_ndcg_at_10 recall_at_10 popularity_recall_at_10
	poisson_deviance gamma_deviance tweedie_deviance pinball_loss coverage popularity_coverage d2 mse rmse mae r2
	weighted_auc weighted_pr_auc weighted_accuracy weighted_ece perplexity explained mean_prediction mean_label`)

// MetricNames returns the keys of a map of metrics in MetricOrder. Other keys come first.
func MetricNames[T any](metrics map[string]T) []string {
	return slices.SortedFunc(maps.Keys(metrics), func(a, b string) int {
		return cmp.Or(slices.Index(MetricOrder, a)-slices.Index(MetricOrder, b), strings.Compare(a, b))
	})
}
