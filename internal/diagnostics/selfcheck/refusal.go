package selfcheck

import "parley/internal/param"

// The checks find these like any warning, but they end the job.
const (
	refitIsWorse       = "refit_worse_for_sure"
	holdoutIsKnown     = "known_holdout"
	lastUpdatesHarmed  = "last_updates_harmed"
	PenaltyErasesModel = "penalty_erases_model"
)

// Refusal returns the error of the first finding with which a job must not go on, or nil.
func Refusal(found []param.Warning) error {
	for _, w := range found {
		switch w.Code {
		case refitIsWorse, holdoutIsKnown, lastUpdatesHarmed, PenaltyErasesModel:
			return param.Errorf(param.Invalid, "%s", w.Message)
		}
	}
	return nil
}
