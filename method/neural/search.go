package neural

import (
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// Search implements choice.Searcher.
func (Hooks) Search(p *plan.Plan, t *choice.Trials) (*job.Job, []choice.Decision) {
	s := newSearch(p, t)
	s.hasText = p.Train.Text(p.Job) != nil
	decisions := s.setSteps()
	if s.rows > kind.FewNetworkRows {
		decisions = append(decisions, saveTraffic(&s.job, p)...)
	}
	best := s.first()
	s.singleRows = s.rows
	// If each row stands for several observations (counted rows), train for at least as many epochs as equal one epoch
	// over all observations, counting at most mostSearched of them.
	if p.Train.Expansion != nil {
		s.singleRows = p.Train.Expansion.TrainRows
		best.epochs = max(best.epochs, int((min(s.singleRows, mostSearched)+s.rows/2)/s.rows))
	}
	if s.rows < leastSearched || s.singleRows > mostSearched {
		if s.job.Model.Init != "" {
			best.epochs = 1
		}
		return s.with(best), append(decisions, s.untried(best)...)
	}
	if j, all := s.reuse(p, decisions); j != nil {
		return j, all
	}
	best = s.try(best)
	if s.open.L2 {
		best = s.bestPenalty(best)
	}
	best = s.bestEpochs(best)
	if s.job.Model.Init != "" && best.epochs > 1 {
		// A warm start takes more than one epoch only if that is clearly better on the new rows.
		if once := s.try(candidate{epochs: 1}); !best.beats(once, s.noise()) {
			best = once
		}
	}
	if linear, why := s.againstBaseline(p, best); linear != nil {
		return linear, why
	}
	return s.with(best), append(decisions, s.found(best)...)
}

const (
	// There is no search with fewer than leastSearched rows, which are too few to split for validation, or with more
	// than mostSearched, for which one epoch is enough.
	leastSearched, mostSearched = 20, 5_000_000
	// Up to these numbers of rows and parameters, the search uses cross-validation instead of a single fold.
	crossValidatedRows, crossValidatedKeys = 2000, 1 << 17
	// An L2 penalty makes every round update every parameter, so it is used only up to mostPenalizedKeys of them. With
	// more than mostPenalizedRows rows, few epochs are enough regularization.
	mostPenalizedKeys, mostPenalizedRows = 1 << 23, kind.FewNetworkRows
	// firstSteps is the number of updates in a penalized model's first trial. mostSteps is the most that doubling the
	// epochs may reach.
	firstSteps, mostSteps = 300, 8000
	// workerBatch is a worker's batch size on large data. Smaller batches are not worth their messages.
	workerBatch = 256
	// leastGain is the fraction by which the validation loss must fall for the search to continue.
	leastGain = 0.003
	// These are values of candidate.penalty, which is a log10. The search starts at firstPenalty, or at textPenalty for
	// text, whose feature values are small. It stays between weakest and strongest.
	firstPenalty, textPenalty, weakest, strongest = 1, -1, -4, 5
)

// networkSearch is the state of one replay of the search.
type networkSearch struct {
	job    job.Job // the job, with the settings that all trials share
	open   job.Search
	rows   int64
	keys   param.Key
	split  *plan.Folds // the folds of data.split, or nil
	trials *choice.Trials

	hasText    bool
	fixedFolds bool  // the data determines each row's fold
	singleRows int64 // the number of rows after expanding counted rows
}

func newSearch(p *plan.Plan, t *choice.Trials) *networkSearch {
	s := &networkSearch{
		job:        *p.Job,
		open:       *p.Job.Search,
		rows:       p.TrainRows,
		keys:       p.Keys,
		split:      p.Train.Folds,
		trials:     t,
		fixedFolds: p.Train.HasFolds(),
	}
	s.job.Search = nil
	s.job.AutoRounds = false
	return s
}

// candidate has the settings in which trials differ, and its result.
type candidate struct {
	epochs  int
	penalty float64 // log10 of l2 times the rows: the precision of a Gaussian prior
	loss    float64 // the summed validation loss; +Inf if the trial is pending or diverged
}

// setSteps chooses the workers, the batch size, the learning rate and its schedule, unless the job sets them.
func (s *networkSearch) setSteps() (all []choice.Decision) {
	j := &s.job
	if s.open.Workers && s.open.Batch && s.rows <= mostPenalizedRows {
		j.Run.Workers = 1
		all = append(all, choice.Decide("run.workers", 1, "more workers would spend most of their time on communication"))
		if s.keys <= 1<<16 {
			j.Run.Ranges = 1
		}
	}
	if s.open.Batch {
		round := min(max(s.rows/32, 128), 1024)
		if s.open.Workers && s.rows > mostPenalizedRows { // large data has more workers, and each gets a full batch
			round = workerBatch * int64(j.Run.Workers)
		}
		j.Run.Batch = max(1, int(round)/j.Run.Workers)
		j.Run.Batch = s.evenBatch(s.rows)
		all = append(all, choice.Decide("run.batch", j.Run.Batch, fmt.Sprintf("rounds of %d rows suit %d training rows", j.Run.Batch*j.Run.Workers, s.rows)))
	}
	if s.open.Rate {
		rate, why := 0.02, "it suits standardized features and a short training"
		if j.Model.Init != "" {
			rate, why = 0.001, "a small learning rate preserves what model.init has learned"
		}
		j.Optimizer.Rate = rate
		all = append(all, choice.Decide("optimizer.rate", rate, why))
	}
	if s.open.Schedule {
		j.Optimizer.Schedule = "cosine"
		all = append(all, choice.Decide("optimizer.schedule", "cosine", "a learning rate that decays to 0 removes the noise of the last batches"))
	}
	return all
}

// steps returns the number of updates in an epoch.
func (s *networkSearch) steps() int {
	round := int64(s.job.Run.Batch) * int64(s.job.Run.Workers)
	return int((s.rows + round - 1) / round)
}

// evenBatch returns the batch size with which an epoch over the given rows has as many updates as one over all rows.
// The batches are then about equal. A last batch of only a few rows would give their noise a full step.
func (s *networkSearch) evenBatch(rows int64) int {
	batches := int64(s.steps()) * int64(s.job.Run.Workers)
	return int((rows + batches - 1) / batches)
}

// first returns the candidate that the search begins with. A penalized model is trained until it has
// nearly converged. Any other is regularized by stopping early, so it begins with few updates.
func (s *networkSearch) first() candidate {
	warm := s.job.Model.Init != "" // a warm start gets no penalty, which would pull its weights to 0
	s.open.L2 = s.open.L2 && !warm && s.keys <= mostPenalizedKeys && s.rows <= mostPenalizedRows
	steps := firstSteps
	if penalized := s.open.L2 || s.job.Model.L2 > 0; warm || !penalized && s.rows >= leastSearched {
		steps = firstSteps / 16
	}
	c := candidate{epochs: (steps + s.steps() - 1) / s.steps(), penalty: firstPenalty}
	if s.hasText {
		c.penalty = textPenalty
	} else if s.rows < leastSearched {
		c.penalty = 0
	}
	return c
}

// with returns the job that trains a candidate on all rows.
func (s *networkSearch) with(c candidate) *job.Job {
	j := s.job
	j.Run.Epochs = c.epochs
	if s.open.L2 {
		j.Model.L2 = linalg.Exp(float64(c.penalty*math.Ln10)) / float64(s.rows)
	}
	return &j
}

// folds returns the number of folds into which the rows are divided, and how many of them are used for validation.
func (s *networkSearch) folds() (folds, scored int) {
	// Each trial of a user's own model starts new processes, which takes seconds.
	if s.rows <= crossValidatedRows && s.keys <= crossValidatedKeys && !s.job.Model.About().RunsCode {
		return param.Parts, s.split.Validating()
	}
	if s.fixedFolds {
		return param.Parts, 1
	}
	return int(min(max(s.rows/10_000, 5), 20)), 1
}

// validationRows returns how many rows a candidate is scored on, over all of its folds.
func (s *networkSearch) validationRows() float64 {
	folds, scored := s.folds()
	return float64(s.rows) * float64(scored) / float64(folds)
}

// try returns the candidate with its validation loss filled in.
func (s *networkSearch) try(c candidate) candidate {
	name := fmt.Sprintf("%d epochs", c.epochs)
	if !s.job.Model.About().RunsCode {
		name += fmt.Sprintf(" with l2 %.3g", s.with(c).Model.L2)
	}
	c.loss = s.score(name, func(v *job.TrialFold) *job.Job {
		j := s.with(c)
		j.Run.Validation = v
		if s.open.Batch {
			j.Run.Batch = s.evenBatch(s.rows - s.rows/int64(v.Folds) + 1)
		}
		return j
	})
	return c
}

// score returns a model's validation loss, summed over its folds, or +Inf if a trial is pending or has diverged.
func (s *networkSearch) score(name string, trial func(*job.TrialFold) *job.Job) (loss float64) {
	folds, scored := s.folds()
	for fold := range scored {
		loss += s.trials.Score(func() *job.Job { return trial(&job.TrialFold{Folds: folds, Fold: fold}) })
	}
	if !linalg.FiniteScalar(loss) {
		loss = math.Inf(1)
	}
	unit := ""
	if l := s.job.Model.RowLoss(); l.IsLeastSquares() && l.Formula == nil {
		unit = " (half the MSE)"
	}
	s.trials.Log(fmt.Sprintf("%s: validation loss %.5g%s", name, loss/s.validationRows(), unit))
	return loss
}

// beats reports whether c's loss is lower than other's by more than the fraction share.
func (c candidate) beats(other candidate, share float64) bool {
	if other.loss < 0 { // as that of a user's own model may be
		share = -share
	}
	return c.loss < other.loss*(1-share)
}

// noise returns the relative difference of validation losses that may be due to chance, which falls with the square
// root of the validation rows.
func (s *networkSearch) noise() float64 { return max(leastGain, 0.5/math.Sqrt(s.validationRows())) }

// bestPenalty moves the penalty by factors of 10 while the loss falls, and then tries the vertex of the
// parabola through the best one and its neighbours.
func (s *networkSearch) bestPenalty(best candidate) candidate {
	moved := func(c candidate, by float64) candidate {
		c.penalty += by
		return s.try(c)
	}
	if math.IsInf(best.loss, 1) { // the search was cut before its first result
		return best
	}
	var weaker candidate
	stronger, rose := moved(best, 1), false
	for ; stronger.beats(best, leastGain) && stronger.penalty < strongest; rose = true {
		weaker, best, stronger = best, stronger, moved(stronger, 1)
	}
	if !rose {
		first := best
		for weaker = moved(best, -1); weaker.penalty > weakest; stronger, best, weaker = best, weaker, moved(weaker, -1) {
			// Penalties that are far too strong all give the null model, so keep going across such a plateau.
			plateau := !best.beats(first, s.noise()) && !best.beats(weaker, leastGain)
			if !plateau && !weaker.beats(best, s.noise()) {
				break
			}
		}
	}
	if bend := (weaker.loss - best.loss) + (stronger.loss - best.loss); bend > 0 && bend < math.Inf(1) {
		shift := max(-0.5, min(0.5, (weaker.loss-stronger.loss)/(2*bend)))
		if between := moved(best, shift); between.beats(best, 0) {
			return between
		}
	}
	return best
}

// bestEpochs doubles the epochs until the validation loss stops falling.
func (s *networkSearch) bestEpochs(best candidate) candidate {
	for 2*best.epochs*s.steps() <= s.mostSteps() || best.epochs < 4 {
		longer := best
		longer.epochs *= 2
		longer = s.try(longer)
		goesOn := longer.beats(best, s.noise())
		if longer.beats(best, 0) {
			best = longer
		}
		if !goesOn {
			break
		}
	}
	return best
}

// mostSteps returns the limit on the updates of one trial, so that all folds of a candidate together stay within the
// constant mostSteps.
func (s *networkSearch) mostSteps() int {
	_, scored := s.folds()
	return mostSteps / scored
}

// found returns the decisions that report the result of a search to the user.
func (s *networkSearch) found(c candidate) []choice.Decision {
	all := []choice.Decision{choice.Decide("run.epochs", c.epochs, "early stopping: further epochs gain nothing on a validation split of the training rows")}
	if s.open.L2 {
		all = append(all, choice.Decide("model.l2", s.with(c).Model.L2, "no other value that was tried has a clearly lower validation loss"))
	}
	return all
}

// untried returns the decisions that report what was chosen without a search.
func (s *networkSearch) untried(c candidate) []choice.Decision {
	why := fmt.Sprintf("%d rows are too few for a validation split", s.rows)
	if s.singleRows > mostSearched {
		why = fmt.Sprintf("further passes over %d rows gain little", s.singleRows)
	}
	all := []choice.Decision{choice.Decide("run.epochs", c.epochs, why)}
	if s.open.L2 {
		all = append(all, choice.Decide("model.l2", s.with(c).Model.L2, why))
	}
	return all
}

// SearchEpochs is Hooks.Search for a user's own model, of which it chooses only the epochs. No penalty keeps such a
// model from overfitting, so the search also goes below its first trial. Nor is one epoch known to be enough for any
// number of rows, as it is for Parley's own networks.
func SearchEpochs(p *plan.Plan, t *choice.Trials) (*job.Job, []choice.Decision) {
	s := newSearch(p, t)
	first := candidate{epochs: (firstSteps + s.steps() - 1) / s.steps()}
	if s.job.Model.Init != "" { // a warm start has little left to learn
		first.epochs = 1
	}
	if s.rows < leastSearched {
		return s.with(first), s.untried(first)
	}
	if j, decisions := s.reuse(p, nil); j != nil {
		return j, decisions
	}
	best := s.bestEpochs(s.try(first))
	if best.epochs == first.epochs {
		best = s.fewerEpochs(best)
	}
	return s.with(best), s.found(best)
}

// fewerEpochs halves the epochs until the validation loss stops falling.
func (s *networkSearch) fewerEpochs(best candidate) candidate {
	for best.epochs > 1 && !math.IsInf(best.loss, 1) {
		shorter := s.try(candidate{epochs: best.epochs / 2})
		if !shorter.beats(best, 0) {
			break
		}
		best = shorter
	}
	return best
}
