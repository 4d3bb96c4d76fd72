package gam

import (
	"slices"

	"parley/internal/numeric/basis"
)

// The marginal likelihood misjudges penalties in two ways, against which this file bounds them. Validation can relax
// both bounds.
//
// It assumes the same noise in all rows, so a few outliers can make a term's penalty tiny. Wherever rows are few, the
// term then passes through each of them. So the penalties of terms have a floor.
//
// It also takes the other parts as known. Of groups that say much the same, such as a title, its words and its crosses,
// the one that is solved first would keep the whole effect, and the others would be shrunk to 0. So the penalties of
// large groups have a cap.

const (
	// A term's penalty ties adjacent nodes together at least as firmly as this many average rows would.
	curveFloorRows, pairFloorRows = 4, 1
	// largeGroup is the number of columns from which a group counts as large.
	largeGroup = 30
	// groupCap is the highest penalty of a large group, as a multiple of the one that suits all large groups together.
	groupCap = 2
)

// pooling says how the penalties of an output's groups depend on each other.
type pooling int

const (
	separatePenalties pooling = iota
	cappedPenalties           // see groupCap
	commonPenalty             // all groups have the same, as in the plain linear model
)

// needsPooling reports whether there are several groups, of which at least one is large.
func needsPooling(groups []basis.Group) bool {
	return len(groups) > 1 && slices.ContainsFunc(groups, func(g basis.Group) bool { return g.End-g.First >= largeGroup })
}

// floor returns the lowest penalty strength of a term. The penalty matrix divides by the distance between nodes, so
// the floor is multiplied by their mean distance.
func (s *solver) floor(t *term) float64 {
	steps := func(axis int) float64 { return float64(max(1, s.Axes[axis].Chain()-1)) }
	row := s.total / float64(s.rows()-len(s.held))
	if t.pair == nil {
		return curveFloorRows * row / steps(t.inner)
	}
	return pairFloorRows * row / steps(t.inner) / steps(t.outer)
}

// poolGroups applies fit.pooling to the penalties that the groups have just estimated for themselves.
func (s *solver) poolGroups() {
	var pooled []*part
	var freedom, roughness float64
	for i := range s.groups {
		if g := &s.groups[i]; s.pooling == commonPenalty || s.pooling == cappedPenalties && len(g.w) >= largeGroup {
			pooled = append(pooled, g)
			freedom, roughness = freedom+g.freedom, roughness+g.ownRoughness
		}
	}
	common := s.estimate(linearParts, freedom, roughness)
	for _, g := range pooled {
		if s.pooling == commonPenalty {
			g.penalty = common
		} else if len(pooled) > 1 && g.penalty > groupCap*common {
			g.penalty, s.capped = groupCap*common, true
		}
	}
}

// relaxCaps gives each group its own penalty if that validates better, as it does if a large group is only noise.
func (s *search) relaxCaps() {
	if s.fits[0].capped {
		s.try(0.5, negligible, func(f *fit) { f.pooling = separatePenalties })
	}
}

// relaxFloors lowers the floors while that clearly validates better, as it does if the labels have little noise. The
// z-score of a gain is at most the root of the number of rows that gain, so a few outliers cannot bring this about.
func (s *search) relaxFloors() {
	const step, mostSteps = 10, 3
	for range mostSteps {
		if !s.fits[0].floored() || !s.try(3, worthwhile, func(f *fit) { f.floorScale /= step }) {
			return
		}
	}
}

// floored reports whether the penalty of some term is at its floor.
func (f *fit) floored() bool {
	atFloor := func(t *term) bool { return min(t.penalty, f.strength(&t.part)) <= f.floorScale*t.floor }
	return slices.ContainsFunc(f.outputs, func(o *output) bool { return slices.ContainsFunc(o.terms, atFloor) })
}

// try changes a setting of the validation fits and refits them. If their loss falls with a z-score above leastZ, and by
// more than the fraction leastGain of search.unit, it keeps the change, applies it to the fit to all rows, and reports
// true.
func (s *search) try(leastZ, leastGain float64, change func(*fit)) bool {
	if len(s.fits) == 1 {
		return false
	}
	refit := func(fits []*fit) []*fit {
		fits = clones(fits)
		for _, f := range fits {
			change(f)
		}
		s.sweeps(fits, 4, true)
		return fits
	}
	trials := refit(s.fits[1:])
	gain, z := advantage(heldOut(trials), heldOut(s.fits))
	better := z > leastZ && gain > leastGain*s.unit()
	if better {
		s.fits = append(refit(s.fits[:1]), trials...)
	}
	return better
}
