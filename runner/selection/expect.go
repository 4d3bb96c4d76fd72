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

// treeVariants returns the first trees, and the crosses that follow them. additive is their rival, or nil.
func (s *search) treeVariants(first job.Variant, additive *job.Variant) []job.Variant {
	variants := []job.Variant{first, first}
	if additive != nil {
		variants = append(variants, *additive)
	}
	for i := range variants[1:] {
		s.addCrosses(&variants[1+i])
	}
	return variants
}

// expectTrees guesses the trials that follow the first trees. Other sizes and splits are tried less often, so they are
// not expected any earlier: each job also takes some of the coordinator's time.
func (s *search) expectTrees(first job.Variant, additive *job.Variant) {
	larger, otherSplits := first, first
	larger.Settings = toggled(first.Settings, fmt.Sprint(leavesKey, largeTrees))
	otherSplits.Settings = toggled(first.Settings, randomSplits)
	s.expected = s.treeVariants(first, additive)
	if s.isLarge() && !s.GivenSize {
		s.expected = append(s.expected, larger)
	}
	if s.Doublings <= mostDoublings && !s.GivenSplits {
		s.expected = append(s.expected, otherSplits)
	}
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
