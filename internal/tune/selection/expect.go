package selection

import (
	"fmt"
	"reflect"
	"slices"

	"parley/internal/job"
)

// This file guesses which trials the search will ask for later, so that a cluster can run them early. A wrong guess
// wastes work, but never changes the choice, since the search sees only the results that it asks for.

// expectColumns guesses the trials that follow the first one. Codes usually win as categories, and titles usually lose.
func (s *search) expectColumns(first job.Variant) {
	withoutWords, withCodes, best := first, first, first
	withoutWords.Words, withCodes.Codes = nil, s.Codes
	if !s.MayBeOrdered {
		best = withCodes
	}
	withTitles := best
	withTitles.Words = slices.Concat(best.Words, s.Titles)
	s.expected = []job.Variant{withoutWords, withCodes, withTitles}
	if s.onlyColumns {
		return
	}
	for _, loss := range s.Losses[1:] {
		withLoss := best
		withLoss.Loss = loss
		s.expected = append(s.expected, withLoss)
	}
	if !s.rulesOutTrees() {
		s.expected = append(s.expected, s.treeVariants(s.firstTrees(best.Loss, best.Codes), &best)...)
	}
}

// treeVariants guesses the variants from the first trees on. additive is their rival, or nil.
func (s *search) treeVariants(first job.Variant, additive *job.Variant) []job.Variant {
	crossed, larger, otherSplits := first, first, first
	s.addCrosses(&crossed)
	larger.Settings = toggled(first.Settings, fmt.Sprint(leavesKey, largeTrees))
	otherSplits.Settings = toggled(first.Settings, randomSplits)
	variants := []job.Variant{first}
	if additive != nil {
		crossedAdditive := *additive
		s.addCrosses(&crossedAdditive)
		variants = append(variants, crossed, crossedAdditive)
	}
	if s.isLarge() && !s.GivenSize {
		variants = append(variants, larger)
	}
	if s.Doublings <= mostDoublings && !s.GivenSplits {
		variants = append(variants, otherSplits)
	}
	return variants
}

// likely returns the trials that may follow those that were asked for, the most urgent first. The entries in a close
// race may need all their folds.
func (s *search) likely(racing []*entry) (trials []Trial) {
	add := func(t Trial) {
		if !slices.ContainsFunc(s.asked, t.Equal) && !slices.ContainsFunc(trials, t.Equal) {
			trials = append(trials, t)
		}
	}
	for fold := 0; fold < Folds && len(racing) > 1; fold++ {
		for _, e := range racing {
			add(s.trial(e, fold))
		}
	}
	for _, v := range s.expected {
		add(s.trial(&entry{Variant: v}, 0))
	}
	return trials
}

// Equal reports whether two trials are the same.
func (t Trial) Equal(other Trial) bool { return reflect.DeepEqual(t, other) }
