package kind

import (
	"slices"

	"parley/internal/numeric/objective"
)

// withExplicitLosses returns the losses of a kind that takes any objective: those that labels may select, and then
// those that a job must ask for.
func withExplicitLosses(inferred ...string) []string {
	return append(inferred, "poisson", "gamma", "tweedie", "quantile", "pinball")
}

// LossNames returns the values of model.loss.
func LossNames() (names []string) {
	for _, k := range kinds {
		for _, name := range k.Losses {
			if len(k.Losses) > 1 && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// HasLoss reports whether a condition holds for any loss of the kind.
func (k *Kind) HasLoss(holds func(objective.Loss) bool) bool {
	return slices.ContainsFunc(k.Losses, func(name string) bool { return holds(objective.Of(name)) })
}

// Loss returns the loss of a model of the kind. chosen is model.loss, which kinds with one loss ignore unless it is
// a formula. For a kind without a loss, only Metrics is set.
func (k *Kind) Loss(chosen string) objective.Loss {
	if len(k.Losses) == 0 {
		return objective.Loss{Metrics: k.Metrics}
	}
	return objective.Of(k.lossName(chosen))
}

// IsAdaptive reports whether adagrad scales its steps by feature for the chosen loss: see Adapts.
func (k *Kind) IsAdaptive(chosen string) bool {
	return slices.ContainsFunc(k.Adapts, func(name string) bool { return objective.Of(name).Name == k.Loss(chosen).Name })
}

// TakesFormula reports whether the kind can be trained with a custom loss.
func (k *Kind) TakesFormula() bool { return len(k.Losses) > 1 || k.Link != "" }

func (k *Kind) lossName(chosen string) string {
	if len(k.Losses) == 1 && objective.Of(chosen).Formula == nil {
		return k.Losses[0]
	}
	return chosen
}
