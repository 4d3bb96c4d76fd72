// Package selection chooses the job of parley train DATA by validation (docs/adr/0054-model-selection.md).
//
// [Choose] searches a [Space] of variants greedily: it changes one thing about the best variant so far, and keeps the
// change if validation favors it. The caller trains the variants, through a [Trainer]. The result depends only on their
// predictions, and never on a clock, so it is the same on every machine. Choose runs in the caller's goroutine.
package selection

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/numeric/metric"
)

// Folds is the number of folds into which a Trainer divides its sample.
const Folds = 5

// Space describes the variants that are worth a trial for a table.
type Space struct {
	Losses    []string   // the losses of a regression, the most plausible first; otherwise only ""
	Documents []string   // columns of long texts, whose words the first candidate has
	Titles    []string   // columns of short texts, which it takes for categories or leaves out
	Phrases   []string   // those of the Documents and Titles for which pairs of words are affordable
	Codes     []string   // columns of integers that behave like categories
	Crosses   [][]string // combinations of categories, which may include Codes
	CrossGain float64    // the share of the label's remaining variance that the Crosses explain in the screening

	Rows      int     // of the sample that the trials use
	Doublings int     // how often the sample would have to double to be as large as the training data
	Scale     float64 // the training rows for each row of the sample; Doublings is its logarithm, rounded down
	Years     float64 // the longest span of a column of dates, or 0
	Columns   int
	Outputs   int  // the number of classes if there are more than two, and otherwise 1
	OnlyText  bool // the Documents are the only features
	ByCopies  bool // the copies of a row are all in one fold
	ByTime    bool // validation is on the latest rows
	// Tuned says that the user sets or tunes keys on which the number of trees depends, so a trial cannot fix it.
	Tuned       bool
	GivenSplits bool // the user has set model.random_splits
	GivenSize   bool // the user has set model.leaves or model.depth
	// MayBeOrdered says that some of the Codes may be times or counts. Greater values would be unknown categories,
	// which validation on random rows hardly shows.
	MayBeOrdered bool
	// IDGain is the share of the loss that ids explain on all rows, if they have too many values for trees. They hardly
	// recur in the sample, so no trial shows it.
	IDGain float64

	// commonLoss is the loss that every variant has when only the settings of trees are chosen (ChooseTrees), so that
	// the variants do not name it. It is empty when the model kind is chosen too.
	commonLoss string
}

// Trial is a variant that is trained without one fold.
type Trial struct {
	Variant job.Variant
	Fold    int
}

// TrialResult is the result of a Trial.
type TrialResult struct {
	Rows     []metric.Outcome // those of the fold, in the same order for all variants; with Space.ByTime, by time
	Job      *job.Job         // with the defaults that were chosen from the data
	Trees    int
	LateGain float64 // as in the report
	Error    string  // why the variant cannot be trained
	// TrainingLoss is the log loss or the mean squared error of the other folds, or 0 if it is not known.
	TrainingLoss float64
	// Pairs has the two columns, sorted, of each pair of categorical features in which an additive model gives most rows
	// a cell of their own categories.
	Pairs [][]string
}

// Trainer trains variants on a sample of the training rows.
type Trainer interface {
	// Accepts reports whether a variant is a valid job with the user's overrides.
	Accepts(ctx context.Context, v job.Variant) bool
	// Train returns a fit for each trial, and may run them side by side. An error ends the search. Later calls
	// will probably ask for the likely trials, which may be started early, and in their order.
	Train(ctx context.Context, trials, likely []Trial) ([]TrialResult, error)
}

// search is the state of one call of Choose.
type search struct {
	Space
	train   func(trials, likely []Trial) ([]TrialResult, error)
	accepts func(job.Variant) bool
	entries []*entry
	work    int   // the work of all fits so far: see workOf
	err     error // the first error of the Trainer, after which nothing is trained

	asked       []Trial       // all so far
	expected    []job.Variant // those that will probably be tried
	onlyColumns bool          // it is the search of ChooseColumns
}

func newSearch(ctx context.Context, space Space, t Trainer) *search {
	s := &search{Space: space}
	s.accepts = func(v job.Variant) bool { return t.Accepts(ctx, v) }
	s.train = func(trials, likely []Trial) ([]TrialResult, error) { return t.Train(ctx, trials, likely) }
	return s
}

// ChooseColumns runs only those trials of Choose that decide the types of the columns, and the loss if the space has
// several. The variant has that loss, the codes that are categories, and as Words the titles whose words are features.
func ChooseColumns(ctx context.Context, space Space, t Trainer) (v job.Variant, err error) {
	s := newSearch(ctx, space, t)
	s.onlyColumns = true
	best := s.bestAdditive()
	if best == nil {
		return v, s.err
	}
	if s.Titles != nil && slices.Contains(best.Words, s.Titles[0]) {
		v.Words = s.Titles
	}
	v.Codes, v.Loss = best.Codes, best.Loss
	return v, s.err
}

// Choose returns a constant model and the candidates in the order of their trials, of which one is chosen. It returns
// none if no variant can be trained. With an error of the Trainer, it returns the result so far. It sets no Key.
func Choose(ctx context.Context, space Space, t Trainer) (job.Selection, error) {
	s := newSearch(ctx, space, t)
	var additive, trees *entry
	if s.OnlyText {
		additive = s.try(job.Variant{Family: job.LinearFamily, Words: s.Documents})
	} else {
		additive = s.bestAdditive()
		trees = s.bestTrees(additive)
	}
	best := s.betterOnAllRows(additive, trees)
	switch {
	case best == nil:
	case best == additive:
		best = s.refineAdditive(best, trees)
	case s.work < budget && !s.isLarge() && s.Doublings == 0:
		best = s.challengeBySquares(s.challengeBySplits(best))
	}
	if best == nil {
		return job.Selection{}, s.err
	}
	trained := best
	constant, wins := s.challengeByConstant(best)
	if s.entries = slices.Insert(s.entries, 0, constant); wins {
		best = constant
	}
	found := job.Selection{Candidates: s.candidates(best)}
	found.RuledOut = s.ruledOut(trained)
	return found, s.err
}

// constantRival returns the constant model to compare an entry with. The mean of the latest rows would be an unfair
// rival for a forecast, so there the constant is trained like the others.
func (s *search) constantRival(e *entry) *entry {
	constant := constantFor(e)
	trained := &entry{Variant: constant.Variant}
	trained.Unrestricted = e.Unrestricted
	if s.ByTime && s.accepts(trained.Variant) && s.extend(trained, 1) == "" {
		return trained
	}
	return constant
}

// challengeByConstant returns the constant model, and whether it wins against the best entry. It can win only on few
// rows, where a model may mistake noise for effects. On more rows a model's own regularization makes it nearly constant
// if need be, and keeps effects that are too weak for a trial to show.
func (s *search) challengeByConstant(best *entry) (constant *entry, wins bool) {
	const beyondDoubt = 3
	constant = s.constantRival(best)
	small := s.isSmall() && !s.ByTime
	if d := s.compare(constant, best); !small || d.gain > beyondDoubt*d.standardError || !s.accepts(constant.Variant) {
		return constant, false
	}
	s.extend(best, Folds) // if a fold fails, the earlier ones decide
	constant = constantFor(best)
	d := s.compare(constant, best)
	// On noise a model loses against the constant on average, so a small lead is already good evidence.
	return constant, d.gain < d.standardError/2
}

// bestColumns chooses the types of the columns. Additive models are the cheaper ones to do that with.
func (s *search) bestColumns() *entry {
	first := job.Variant{Family: job.AdditiveFamily, Loss: s.Losses[0], Words: s.Documents}
	if linear := (job.Variant{Family: job.LinearFamily}); s.IsWide() && s.accepts(linear) || !s.accepts(first) {
		first.Family = job.LinearFamily
	}
	s.expectColumns(first)
	best := s.try(first)
	if best == nil {
		return nil
	}
	// A model without text is the simpler one, so the documents have to earn their place like the titles.
	best = s.betterOnAllRows(s.vary(best, func(v *job.Variant) { v.Words = nil }), best)
	best = s.challengeByCodes(best)
	return s.challenge(best, func(v *job.Variant) { v.Words = slices.Concat(v.Words, s.Titles) })
}

// challengeByCodes returns the better of an entry and a copy whose codes are categories. A curve can follow a few dozen
// codes too, so that is often a tie, in which the type would depend on the validation rows. The screening has found
// that the order of the values says little, so the categories win a tie.
func (s *search) challengeByCodes(numbers *entry) *entry {
	categories := s.vary(numbers, func(v *job.Variant) { v.Codes = s.Codes })
	if s.MayBeOrdered {
		return s.better(numbers, categories)
	}
	return s.better(categories, numbers)
}

// bestAdditive chooses the types of the columns, and then the loss.
func (s *search) bestAdditive() *entry {
	best := s.bestColumns()
	for _, loss := range s.Losses[1:] {
		if best != nil {
			best = s.challenge(best, func(v *job.Variant) { v.Loss = loss })
		}
	}
	return best
}

// refineAdditive tries the changes that seldom help an additive model, and so are not worth a trial before it has won.
func (s *search) refineAdditive(best, trees *entry) *entry {
	if trees == nil || trees.Crosses != nil { // its own pairs have only the frequent categories
		best = s.challenge(best, s.addCrosses)
	}
	if s.Titles != nil && slices.Contains(best.Words, s.Titles[0]) && s.work < budget {
		best = s.challenge(best, func(v *job.Variant) { v.WordsOnly = true })
	}
	if slices.ContainsFunc(best.Words, func(column string) bool { return slices.Contains(s.Phrases, column) }) {
		best = s.challenge(best, func(v *job.Variant) { v.WordPairs = true })
	}
	return best
}

// addCrosses gives a variant the crosses, and the codes that these may need.
func (s *search) addCrosses(v *job.Variant) {
	if s.Crosses != nil {
		v.Crosses, v.Codes = s.Crosses, s.Codes
	}
}

// candidates describes the result of the search.
func (s *search) candidates(best *entry) (all []job.Candidate) {
	// Squared errors are reported by their root, which halves their relative error.
	name, root, power := "logloss", func(x float64) float64 { return x }, 1.0
	if isRegression(&best.fits[0].Rows[0]) {
		name, root, power = "rmse", math.Sqrt, 0.5
	}
	value := root(s.compare(best, best).loss)
	for _, e := range s.entries {
		c := job.Candidate{Name: Name(e.Variant), Variant: e.Variant, Metric: name, Chosen: e == best, Error: e.failure}
		if e.failure == "" {
			// Candidates may have been validated on different numbers of folds, of which some are harder than others. So
			// a value is the winner's, times the ratio of the two losses on the folds that both have.
			d := s.compare(best, e)
			c.Value, c.Rows = new(value*root(1-d.gain)), d.rows
			c.StandardError = value * power * d.standardError
		}
		if e.Family == job.TreeFamily && e.failure == "" {
			c.Settings, c.AtCeiling = s.finalSettings(e)
		}
		all = append(all, c)
	}
	return all
}

// Name describes a variant in a few words.
func Name(v job.Variant) string {
	parts := []string{string(v.Family)}
	add := func(present bool, format string, args ...any) {
		if present {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(v.Loss != "", "%s", v.Loss)
	add(leavesOf(v) != "", "%s leaves", leavesOf(v))
	add(slices.Contains(v.Settings, randomSplits), "random splits")
	add(v.Codes != nil, "codes as categories")
	add(len(v.Crosses) == 1, "1 cross")
	add(len(v.Crosses) > 1, "%d crosses", len(v.Crosses))
	add(v.Words != nil && !v.WordsOnly, "words of %s", strings.Join(v.Words, " and "))
	add(v.Words != nil && v.WordsOnly, "only the words of %s", strings.Join(v.Words, " and "))
	add(v.Days, "days of the month")
	add(v.WordPairs, "word pairs")
	return strings.Join(parts, ", ")
}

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
