package neural

import (
	"fmt"
	"math"

	"parley/internal/choice"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
)

// Search implements choice.Searcher. It goes through the search from its beginning each time, until it needs a
// score that is not there.
func (Hooks) Search(p *plan.Plan, scores []float64) choice.SearchStep {
	s := &networkSearch{job: *p.Job, open: *p.Job.Search, rows: p.TrainRows, keys: p.Keys, split: p.Train.Folds, scores: scores}
	s.job.Search, s.fixedFolds = nil, p.Train.HasFolds()
	decisions := s.setSteps()
	best := s.first()
	s.singleRows = s.rows
	if p.Train.Expansion != nil { // train as long as for an epoch of the single rows, up to a bound
		s.singleRows = p.Train.Expansion.TrainRows
		best.epochs = max(best.epochs, int((min(s.singleRows, mostSearched)+s.rows/2)/s.rows))
	}
	if s.rows < leastSearched || s.singleRows > mostSearched {
		if s.job.Model.Init != "" {
			best.epochs = 1
		}
		return choice.SearchStep{Job: s.with(best), Decisions: append(decisions, s.untried(best)...)}
	}
	best = s.try(best)
	if s.open.L2 {
		best = s.bestPenalty(best)
	}
	best = s.bestEpochs(best)
	if s.job.Model.Init != "" && best.epochs > 1 {
		// A warm start moves no further than the new rows clearly ask for.
		if once := s.try(candidate{epochs: 1}); !best.beats(once, s.noise()) {
			best = once
		}
	}
	linear, why := s.againstBaseline(p, best)
	switch {
	case s.next != nil:
		return choice.SearchStep{Job: s.next, Tried: s.tried}
	case linear != nil:
		return choice.SearchStep{Job: linear, Tried: s.tried, Decisions: why}
	}
	return choice.SearchStep{Job: s.with(best), Tried: s.tried, Decisions: append(decisions, s.found(best)...)}
}

const (
	// Fewer rows than leastSearched say nothing when they are divided, and more than mostSearched
	// are learned in one epoch.
	leastSearched, mostSearched = 20, 5_000_000
	// Up to so many rows and parameters every fold is the validation set in turn.
	crossValidatedRows, crossValidatedKeys = 2000, 1 << 17
	// With a penalty every parameter takes part in every round, which bounds their number. More than
	// mostPenalizedRows need no other regularization than few epochs.
	mostPenalizedKeys, mostPenalizedRows = 1 << 23, kind.FewNetworkRows
	// firstSteps is how many updates a penalized model gets at first, and mostSteps how many any may
	// get by doubling its epochs.
	firstSteps, mostSteps = 300, 8000
	// workerBatch is the batch of a worker on large data: smaller ones are not worth their messages.
	workerBatch = 256
	// leastGain is the share by which the validation loss has to fall for the search to go on.
	leastGain = 0.003
	// The penalty begins at firstPenalty, or lower for the small values of texts, and stays between
	// weakest and strongest.
	firstPenalty, textPenalty, weakest, strongest = 1, -1, -4, 5
)

// networkSearch is one pass through the search.
type networkSearch struct {
	job    job.Job // with all that no trial changes
	open   job.Search
	rows   int64
	keys   param.Key
	split  *plan.Folds // of data.split, or nil
	scores []float64   // that have not been used yet
	next   *job.Job    // the first trial without a score
	tried  []string

	fixedFolds bool  // the rows come with their folds
	singleRows int64 // that the rows stand for
}

// candidate is what trials differ in.
type candidate struct {
	epochs  int
	penalty float64 // log10 of l2 times the rows: the precision of a Gaussian prior
	loss    float64 // of the validation rows; +Inf if it is unknown, or no number
}

// setSteps sets the size of a round and of its step.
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
		if s.open.Workers && s.rows > mostPenalizedRows { // rounds grow with the workers, and these with the data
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

// steps returns the updates of an epoch.
func (s *networkSearch) steps() int {
	round := int64(s.job.Run.Batch) * int64(s.job.Run.Workers)
	return int((s.rows + round - 1) / round)
}

// evenBatch returns the batch with which an epoch of so many rows has as many updates as one of all
// rows. The last batch is not left with a few rows then, whose noise would get a whole step.
func (s *networkSearch) evenBatch(rows int64) int {
	batches := int64(s.steps()) * int64(s.job.Run.Workers)
	return int((rows + batches - 1) / batches)
}

// first returns the candidate that the search begins with. A penalized model is trained until it has
// nearly converged. Any other is regularized by stopping early, so it begins with few updates.
func (s *networkSearch) first() candidate {
	warm := s.job.Model.Init != "" // a penalty would pull its weights to 0
	s.open.L2 = s.open.L2 && !warm && s.keys <= mostPenalizedKeys && s.rows <= mostPenalizedRows
	steps := firstSteps
	if penalized := s.open.L2 || s.job.Model.L2 > 0; warm || !penalized && s.rows >= leastSearched {
		steps = firstSteps / 16
	}
	c := candidate{epochs: (steps + s.steps() - 1) / s.steps(), penalty: firstPenalty}
	if s.job.Data.Text != nil {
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

// folds returns into how many parts the rows are divided, and how many of them are scored.
func (s *networkSearch) folds() (folds, scored int) {
	if s.rows <= crossValidatedRows && s.keys <= crossValidatedKeys {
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

// try returns a candidate with its loss.
func (s *networkSearch) try(c candidate) candidate {
	c.loss = s.score(fmt.Sprintf("%d epochs with l2 %.3g", c.epochs, s.with(c).Model.L2), func(v *job.TrialFold) *job.Job {
		j := s.with(c)
		j.Run.Validation = v
		if s.open.Batch {
			j.Run.Batch = s.evenBatch(s.rows - s.rows/int64(v.Folds) + 1)
		}
		return j
	})
	return c
}

// score returns the validation loss of a model over its folds, +Inf if it is unknown or no number. If
// the score of a fold is missing, its trial is the next one.
func (s *networkSearch) score(name string, trial func(*job.TrialFold) *job.Job) (loss float64) {
	folds, scored := s.folds()
	for fold := range scored {
		if len(s.scores) == 0 {
			if s.next == nil {
				s.next = trial(&job.TrialFold{Folds: folds, Fold: fold})
			}
			return math.Inf(1)
		}
		loss, s.scores = loss+s.scores[0], s.scores[1:]
	}
	if !linalg.FiniteScalar(loss) {
		loss = math.Inf(1)
	}
	unit := ""
	if s.job.Model.RowLoss().IsLeastSquares() {
		unit = " (half the MSE)"
	}
	s.tried = append(s.tried, fmt.Sprintf("%s: validation loss %.5g%s", name, loss/s.validationRows(), unit))
	return loss
}

// beats reports whether a candidate's loss is below another's by more than a share.
func (c candidate) beats(other candidate, share float64) bool { return c.loss < other.loss*(1-share) }

// noise returns the share of the validation loss by which it may differ by chance.
func (s *networkSearch) noise() float64 { return max(leastGain, 0.5/math.Sqrt(s.validationRows())) }

// bestPenalty moves the penalty by factors of 10 while the loss falls, and then tries the vertex of the
// parabola through the best one and its neighbours.
func (s *networkSearch) bestPenalty(best candidate) candidate {
	moved := func(c candidate, by float64) candidate {
		c.penalty += by
		return s.try(c)
	}
	var weaker candidate
	stronger, rose := moved(best, 1), false
	for ; stronger.beats(best, leastGain) && stronger.penalty < strongest; rose = true {
		weaker, best, stronger = best, stronger, moved(stronger, 1)
	}
	if !rose {
		first := best
		for weaker = moved(best, -1); weaker.penalty > weakest; stronger, best, weaker = best, weaker, moved(weaker, -1) {
			// Penalties that are far too strong all give the null model.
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

// mostSteps bounds the updates of a candidate, over all of its folds.
func (s *networkSearch) mostSteps() int {
	_, scored := s.folds()
	return mostSteps / scored
}

// found tells the result of a search.
func (s *networkSearch) found(c candidate) []choice.Decision {
	all := []choice.Decision{choice.Decide("run.epochs", c.epochs, "early stopping: further epochs gain nothing on a validation split of the training rows")}
	if s.open.L2 {
		all = append(all, choice.Decide("model.l2", s.with(c).Model.L2, "no other value that was tried has a clearly lower validation loss"))
	}
	return all
}

// untried tells what was chosen without a search.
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
