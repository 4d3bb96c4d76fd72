package selection

import (
	"math"

	"parley/internal/job"
)

// The sample of a wide table has few rows for each weight. Its trials would take long, and say little about all rows.

// IsWide reports whether the table has so many columns, for its classes, that the search has to be limited. The plain
// linear model then takes the place of the additive one, which would choose its curves on too few rows.
func (s Space) IsWide() bool {
	const manyColumns, manyWeights, muchWork = 100, 1000, 4_000_000
	weights := s.Columns * s.Outputs
	return s.Columns > manyColumns && weights >= manyWeights && s.Rows*weights > muchWork
}

// IsTooWideForTrees reports whether a trial of trees would be too short to mean anything, or their job would take
// hours on one core.
func (s Space) IsTooWideForTrees() bool {
	const leastTrees, mostColumns, mostCells = 50, 10_000, 1 << 29
	cells := s.Rows * s.Columns * s.Outputs << s.Doublings
	return s.IsWide() && (s.trialTrees() < leastTrees || s.Columns > mostColumns || cells > mostCells)
}

// linearCredit returns the share of its loss that a model without trees is expected to save on all rows, in ways that
// trees cannot. It is 0 for trees.
//
// Trees select their columns, but a linear model has to estimate a weight for each. The errors of these estimates raise
// its validation loss by as much as they lower its training loss, as in AIC, and halve with each doubling of the rows.
func (s *search) linearCredit(e *entry) float64 {
	if e.Family == job.TreeFamily {
		return 0
	}
	if !s.IsWide() || e.fits[0].TrainingLoss == 0 {
		return s.IDGain
	}
	gap := max(0, 1-e.fits[0].TrainingLoss/s.compare(e, e).loss)
	doublings := s.Doublings + min(1, s.Doublings) // they are rounded down, and a trial lacks a fold
	return s.IDGain + float64(gap/2*(1-math.Ldexp(1, -doublings)))
}
