package selection

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/internal/job"
)

const randomSplits, leavesKey = "model.random_splits=true", "model.leaves="

// The sizes of trees that are tried besides the default for the rows of the sample.
const largeTrees, largestTrees = 127, 255

// ChooseTrees runs only those trials of Choose that decide the size and the splits of trees. It returns no candidates
// if the default size and early stopping are best.
func ChooseTrees(ctx context.Context, space Space, loss string, codes []string,
	t Trainer) ([]job.Candidate, error) {
	space.commonLoss = loss
	s := newSearch(ctx, space, t)
	usual := s.tryTrees(s.firstTrees("", codes), nil)
	best := s.enlarge(usual)
	if best == usual {
		return nil, s.err
	}
	all := s.candidates(s.refineTrees(best))
	return all, s.err
}

// HasOpenSize reports whether ChooseTrees is worth its trials.
func (s Space) HasOpenSize() bool {
	return s.isLarge() && !s.GivenSize && !s.Tuned && s.Outputs <= mostOutputs && s.Doublings <= mostDoublings
}

// HolidayYears is the span of dates from which the month and the day together can show holidays.
const HolidayYears = 3

// mostOutputs limits the classes of trees, since each needs trees of its own.
const mostOutputs = 40

// rulesOutTrees reports whether trees get a trial only if no additive model can be trained.
func (s Space) rulesOutTrees() bool { return s.Outputs > mostOutputs || s.IsTooWideForTrees() }

// tryTrees is try for the first trees. additive is their rival, or nil.
func (s *search) tryTrees(first job.Variant, additive *job.Variant) *entry {
	s.expectTrees(first, additive)
	return s.try(first)
}

// bestTrees returns the best boosted trees, or nil. It starts from the choices of the best additive model, which may be
// nil, and gives up early if trees are far behind that.
func (s *search) bestTrees(additive *entry) *entry {
	if s.rulesOutTrees() && additive != nil {
		return nil
	}
	var best *entry
	switch loss := s.Losses[0]; {
	case additive == nil: // the user's settings allow only trees, so no trial has judged the codes
		if best = s.tryTrees(s.firstTrees(loss, nil), nil); best != nil {
			best = s.challengeByCodes(best)
		}
	case loss == "mse": // a logarithmic link can make a mildly skewed label additive, which trees have no need of
		best = s.tryTrees(s.firstTrees(loss, additive.Codes), &additive.Variant)
	default:
		best = s.tryTrees(s.firstTrees(additive.Loss, additive.Codes), &additive.Variant)
	}
	if best == nil {
		return nil
	}
	// Settings seldom make up for more than these shares of the loss, unless a trial was too short. Trees have no
	// words.
	const reachOfCrosses, reach = 0.05, 0.3
	within := func(share float64) bool { return additive == nil || s.contest(additive, best).gain > -share }
	if !within(reachOfCrosses) && additive.Words != nil {
		return best
	}
	if within(reach) || s.isUnfinished(best) {
		best = s.refineTrees(s.enlarge(best))
	}
	if !s.hasPairsForCrosses(additive) || within(reachOfScreening*s.CrossGain) {
		best = s.challenge(best, s.addCrosses)
	}
	if s.Years >= HolidayYears && s.isLarge() && within(reachOfCrosses) {
		best = s.challenge(best, func(v *job.Variant) { v.Days = true })
	}
	if s.isLarge() && !s.isUnfinished(best) && within(reach) && !within(-substantial) && s.Doublings <= mostDoublings {
		// A high rate overfits outliers, which must not decide a close race with the additive model.
		if again := (&entry{Variant: best.Variant, patient: true}); s.extend(again, 1) == "" {
			*best = *again
		}
	}
	return best
}

// reachOfScreening is the most that trees are expected to gain from crosses, as a multiple of Space.CrossGain. The
// screening underrates them, since it has fewer rows than a trial, and predicts each only from those before it.
const reachOfScreening = 3

// hasPairsForCrosses reports whether an additive model, which may be nil, already has all that search.addCrosses would
// give it. Otherwise the trees try the crosses even if they cannot win, since that shows whether it should try them too.
func (s *search) hasPairsForCrosses(additive *entry) bool {
	if additive == nil || !slices.Equal(additive.Codes, s.Codes) {
		return false
	}
	for _, cross := range s.Crosses {
		if !slices.ContainsFunc(additive.fits[0].Pairs, func(pair []string) bool { return slices.Equal(pair, cross) }) {
			return false
		}
	}
	return true
}

// Untried returns the variant to train if a choice was cut before it had validated trees, and otherwise nil. On tables
// that take so long trees usually win, and they can use whatever time is left. That does not hold for text, or for very
// many columns or classes. A forecast keeps an additive model, unless even that has taken too long.
func (s Space) Untried(found *job.Selection) *job.Variant {
	const leastRows = 1000
	trees, suited := job.Variant{Family: job.TreeFamily, Loss: s.Losses[0]}, s.Documents == nil
	if best := found.Chosen(); best != nil {
		trees.Codes, suited = best.Codes, best.Words == nil && !s.ByTime
	}
	tried := slices.ContainsFunc(found.Candidates, func(x job.Candidate) bool { return x.Family == job.TreeFamily })
	if tried || !suited || s.IsWide() || s.Outputs > mostOutputs || s.Rows < leastRows {
		return nil
	}
	return &trees
}

// firstTrees returns the variant with which the trials of trees begin.
func (s *search) firstTrees(loss string, codes []string) job.Variant {
	v := job.Variant{Family: job.TreeFamily, Loss: loss, Codes: codes}
	if s.IsWide() { // most of the time and the memory would go into the histograms
		v.Settings = append(v.Settings, "model.bins=63")
	}
	// Random splits reduce overfitting, so a sample would overrate what they do for much larger data.
	if s.Doublings == 0 && !s.GivenSplits {
		v.Settings = append(v.Settings, randomSplits)
	}
	return v
}

// enlarge returns an entry or a copy with larger trees. These are tried only if its own have gone on improving for
// long, since trees that soon overfit are large enough.
func (s *search) enlarge(usual *entry) *entry {
	const leastRows, longTrial = 4000, 0.4
	if usual == nil || s.GivenSize || s.IsWide() || s.Rows < leastRows || s.lengthOf(usual) < longTrial ||
		!s.isLarge() && !s.isUnfinished(usual) {
		return usual
	}
	sized := func(leaves int) *entry {
		return s.vary(usual, func(v *job.Variant) { v.Settings = toggled(v.Settings, fmt.Sprint(leavesKey, leaves)) })
	}
	// Large trees gain more from the lower rate and the further rows of the job, so they need no clear lead.
	large := sized(largeTrees)
	if large == nil || s.compare(usual, large).gain <= 0 {
		return usual
	}
	// The job can afford fewer of the largest trees, so these must be much better in a trial of the same length.
	const promising, worthwhile = 0.2, 0.1
	const growsAnyway = 1.5 // see finalLeaves
	if s.compare(usual, large).gain < promising || !s.isUnfinished(large) || s.Columns > mostColumnsOfLargest ||
		s.Scale > growsAnyway {
		return large
	}
	if largest := sized(largestTrees); largest != nil && s.compare(large, largest).gain > worthwhile {
		return largest
	}
	return large
}

// mostColumnsOfLargest keeps the histograms of all leaves of one of the largest trees within about 300 MB.
const mostColumnsOfLargest = 300

// refineTrees tries the other kind of splits and the squared loss, on a large sample. A small one can afford to try that
// loss too. Otherwise both wait until trees have won.
func (s *search) refineTrees(best *entry) *entry {
	const shortTrial = 0.2 // the labels are mostly noise if trees end within this share of their trial
	if s.isSmall() {
		return s.challengeBySquares(best)
	}
	if !s.isLarge() || s.Doublings > mostDoublings || s.lengthOf(best) < shortTrial {
		return best
	}
	return s.challengeBySquares(s.challengeBySplits(best))
}

// challengeBySquares tries the squared loss for trees that have taken their loss from the additive model.
func (s *search) challengeBySquares(best *entry) *entry {
	if best.Loss == "" {
		return best
	}
	return s.challenge(best, func(v *job.Variant) { v.Loss = "mse" })
}

// challengeBySplits tries exact splits in place of random ones, or the other way round. Exact ones are better where the
// label has sharp steps and little noise.
func (s *search) challengeBySplits(best *entry) *entry {
	if s.GivenSplits {
		return best
	}
	return s.challenge(best, func(v *job.Variant) { v.Settings = toggled(v.Settings, randomSplits) })
}

// toggled returns a copy of some settings without a setting that they have, or with one that they lack.
func toggled(settings []string, setting string) []string {
	if i := slices.Index(settings, setting); i >= 0 {
		return slices.Concat(settings[:i], settings[i+1:])
	}
	return append(slices.Clip(settings), setting)
}

// leavesOf returns model.leaves of a variant, or "" if it has the default.
func leavesOf(v job.Variant) string {
	for _, setting := range v.Settings {
		if leaves, ok := strings.CutPrefix(setting, leavesKey); ok {
			return leaves
		}
	}
	return ""
}
