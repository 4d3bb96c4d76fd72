package irls

import (
	"parley/internal/job"
	"parley/internal/numeric/objective"
)

// family is the distribution of the labels, with its link. Binary labels are 0 and 1.
type family struct {
	objective.Family
	binary          bool
	normal          bool
	canonical       bool    // the link is canonical, so the Hessian equals the Fisher information
	fixedDispersion bool    // the dispersion is 1
	separable       bool    // the data can be separated, so that the likelihood has no maximum
	power           float64 // the variance is proportional to mean^power; for families with the log link
}

func familyOf(m *job.Model) family {
	loss := m.Objective([]float32{0, 1})
	_, canonical := loss.Function.(objective.Canonical)
	return family{
		Family:          loss.Function.(objective.Family),
		binary:          loss.Labels == objective.TwoClasses,
		normal:          loss.IsLeastSquares(),
		canonical:       canonical,
		fixedDispersion: loss.FixedDispersion,
		// A label of 0 is fitted perfectly only by the margin -∞.
		separable: loss.Link != objective.Identity && loss.Accepts(0),
		power:     m.VariancePower(),
	}
}
