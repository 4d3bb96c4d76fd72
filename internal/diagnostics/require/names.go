package require

import (
	"slices"
	"strings"
)

// NotCompared are the metrics for which no difference between two models is reported. mean_label is the same for both.
// ece is biased by an amount that depends on the model and the number of rows, so a confidence interval around it would
// not have its nominal coverage.
var NotCompared = []string{"mean_label", "ece", "weighted_ece"}

// These are measured only for run.publish.
const (
	// Signal is by how many standard errors the labels of the newest rows depend on an input or on the prediction.
	Signal = "signal"
	// LostFit is the share of the current version's fit to its training rows that a model with other features lacks.
	LostFit = "lost_fit"
)

// CutDifference splits a name such as difference.logloss.low into the metric and the bound of its confidence interval,
// which is "low", "high" or "". ok is false for names that do not compare two models.
func CutDifference(name string) (metric, bound string, ok bool) {
	metric, ok = strings.CutPrefix(name, "difference.")
	for _, bound := range []string{"low", "high"} {
		if before, found := strings.CutSuffix(metric, "."+bound); found && ok {
			return before, bound, true
		}
	}
	return metric, "", ok
}

// CutDrift returns the column of a name such as psi.age, or "" for psi, the largest drift of all columns. ok is false
// for names that are not about drift.
func CutDrift(name string) (column string, ok bool) {
	if name == "psi" {
		return "", true
	}
	return strings.CutPrefix(name, "psi.")
}

// Compares reports whether the requirement needs a second model.
func (r Requirement) Compares() bool {
	_, _, ok := CutDifference(r.Metric)
	return ok || r.Metric == LostFit
}

// Compares reports whether any of the requirements needs a second model.
func (l List) Compares() bool { return slices.ContainsFunc(l, Requirement.Compares) }
