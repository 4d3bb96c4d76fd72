package kind

import (
	"slices"

	"parley/internal/objective"
)

// The types of package objective.
type (
	LabelType = objective.LabelType
	Loss      = objective.Loss
)

// The label types of package objective.
const (
	Ignored    = objective.Ignored
	Numbers    = objective.Numbers
	Counts     = objective.Counts
	TwoClasses = objective.TwoClasses
	Classes    = objective.Classes
)

// Loss returns the loss of a model of the kind. Chosen is model.loss of its job, which
// says nothing where the kind has no choice. Without a loss it has only Metrics.
func (k *Kind) Loss(chosen string) Loss {
	if len(k.Losses) == 0 {
		return Loss{Metrics: k.Metrics}
	}
	return objective.Of(k.lossName(chosen))
}

// IsAdaptive reports whether the steps of adagrad suit themselves to the features of the
// rows, for a model with the loss that was chosen in model.loss.
func (k *Kind) IsAdaptive(chosen string) bool { return slices.Contains(k.Adapts, k.lossName(chosen)) }

func (k *Kind) lossName(chosen string) string {
	switch len(k.Losses) {
	case 0:
		return ""
	case 1:
		return k.Losses[0]
	}
	return chosen
}
