package alstrain

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/method/als"
	"parley/trainer"
)

// Hooks are the kind.Hooks of als.
type Hooks struct{}

// maxValidatedEvents is the size up to which a job that needs no search still gets one trial: see Tune.
const maxValidatedEvents = 500_000

// Tune prepares the search for the hyperparameters that the job leaves out. There is none if the coordinator is going to
// reject the data. If a small job sets them all but has no test or holdout set, the search has a single trial, so that
// Warnings can compare the model with recommending the most popular items.
func (h Hooks) Tune(ctx context.Context, j *job.Job, train *plan.Manifest, config *trainer.Config) (plan.TuningFunc, error) {
	given := settingsOf(j)
	validates := j.Data.Test == nil && !j.HoldsOut() && train.Rows <= maxValidatedEvents
	if given.Rank > 0 && given.L2 > 0 && given.Alpha > 0 && !validates {
		return skipTuning, nil
	}
	shaped, _ := h.Shape(j, train)
	config.Plan = plan.New(shaped, train)
	if h.Check(config.Plan) != nil {
		return skipTuning, nil
	}
	if found := reusedOutcome(config.Plan, given); found != nil {
		return func(context.Context, plan.TuningRound, int) (done plan.SampleStatistics, err error) {
			done.Prepared, err = json.Marshal(found)
			return done, err
		}, nil
	}
	s, err := readSample(ctx, config)
	if err != nil {
		return nil, err
	}
	return newSearch(s, given).runUnit, nil
}

func skipTuning(context.Context, plan.TuningRound, int) (plan.SampleStatistics, error) {
	return plan.SampleStatistics{}, nil
}

// outcomeOf returns the result of the hyperparameter search. Its Trials is 0 if no search has run.
func outcomeOf(train *plan.Manifest) *outcome {
	found := &outcome{Rank: 1, Objective: als.Objective{Confidence: als.Linear}}
	_ = json.Unmarshal(train.Prepared, found) // Prepared is either empty or valid JSON from Tune
	return found
}

// rangeFloats limits the floats in a range's item vectors, since they travel in a single message.
const rangeFloats = 1 << 22

// Shape fills in the keys that the job leaves out with the outcome of the hyperparameter search.
func (Hooks) Shape(given *job.Job, train *plan.Manifest) (*job.Job, []choice.Decision) {
	j, found := *given, outcomeOf(train)
	m, why := &j.Model, found.describe(train)
	var decisions []choice.Decision
	decide := func(open bool, key string, value any) {
		if open && found.Reused != nil {
			decisions = append(decisions, choice.Reuse(key, value, found.Reused))
		} else if open && found.Trials > 0 {
			decisions = append(decisions, choice.Decide(key, value, why))
			why = "chosen together with " + decisions[0].Key
		}
	}
	decide(m.Rank == 0, "model.rank", found.Rank)
	decide(m.L2 == 0, "model.l2", found.L2)
	decide(m.Alpha == 0, "model.alpha", found.Alpha)
	decide(m.Alpha == 0 && m.Confidence == "", "model.confidence", found.Confidence)
	m.Rank, m.L2 = cmp.Or(m.Rank, found.Rank), cmp.Or(m.L2, found.L2)
	m.Alpha, m.Confidence = cmp.Or(m.Alpha, found.Alpha), cmp.Or(m.Confidence, found.Confidence)
	j.Run.Ranges = max(j.Run.Ranges, 1+int(train.Columns)*padded(m.Rank)/rangeFloats)
	return &j, decisions
}

// EpochCost implements choice.CostEstimator. A trainer pulls and pushes vectors for each of its items.
func (Hooks) EpochCost(p *plan.Plan, senderRows int64) choice.EpochCost {
	const eventNanos, itemNanos = 1.5, 0.5 // for each element of a vector, and for each of a matrix of rank² elements
	rank, items := float64(padded(p.Job.Model.Rank)), float64(p.Train.Columns)
	return choice.EpochCost{Nanos: rank * (float64(float64(p.TrainRows)*eventNanos) + float64(items*rank*itemNanos)),
		Bytes: float64(settingsOf(p.Job).epochBytes()) * min(items, float64(senderRows))}
}

const ndcg = "ndcg_at_10"

func (o *outcome) describe(train *plan.Manifest) string {
	if train.CutTrial > 0 {
		return fmt.Sprintf("the best so far, when the search was cut short after %d trials", train.CutTrial-1)
	} else if o.Cases < leastCases {
		return "the default, since too few users have events to validate on"
	}
	on := "random fifths of the training events"
	if train.Folds != nil && len(train.Folds.Cuts) > 0 {
		on = "the latest fifth of the training events"
	}
	if o.Every > 1 {
		on += fmt.Sprintf(" of one user in %d", o.Every)
	}
	return fmt.Sprintf("the best of %d trials, with %s %.4f (popularity: %.4f) on %s", o.Trials, ndcg, o.Metrics[ndcg], o.Metrics[metric.PopularityPrefix+ndcg], on)
}

// maxL2 is the largest accepted model.l2. The initial vectors grow with √l2, and must stay well within float32's range.
const maxL2 = 1e15

// Check rejects data and settings that are too large.
func (Hooks) Check(p *plan.Plan) error {
	switch {
	case p.Train.Rows > math.MaxUint32:
		return fmt.Errorf("has %d events, but model.kind als takes at most %d: add up repeated events, or select fewer with data.train.where", p.Train.Rows, math.MaxUint32)
	case p.Job.Model.L2 > maxL2:
		return fmt.Errorf("model.l2 %g would make all vectors 0: lower it, or remove it to have it chosen from the data", p.Job.Model.L2)
	case p.Keys > plan.MaxDenseKeys:
		return fmt.Errorf("%d items of model.rank %d would be %d parameters, but the limit is %d: lower the rank, or leave out rare items",
			p.Train.Columns, p.Job.Model.Rank, p.Keys, plan.MaxDenseKeys)
	}
	return nil
}

// WorkerModel returns a new cache for one trainer's groups.
func (Hooks) WorkerModel(p *plan.Plan) trainer.WorkerModel {
	return &cache{settings: settingsOf(p.Job), groups: map[param.Worker]*group{}}
}

// Measure returns one figure for Warnings: the sum of the squared norms of the item vectors. Balancing gives the user
// vectors the same sum, so by the Cauchy-Schwarz inequality it bounds every score.
func (Hooks) Measure(m *artifact.Model) (measured []float64, text []byte, err error) {
	const pieceItems = 1024
	file, err := m.Params()
	if err != nil {
		return nil, nil, err
	}
	defer file.Close() // the error does not matter, since the file was only read
	piece := make([]float32, pieceItems*m.Sizes().Factors)
	squares := 0.0
	for at, n := int64(0), m.Tensors[0].Elements(); at < n; at += int64(len(piece)) {
		piece = piece[:min(int64(len(piece)), n-at)]
		if err := file.ReadFloat32(piece, m.Tensors[0].Name, at); err != nil {
			return nil, nil, err
		}
		squares += linalg.SumSquares(piece)
	}
	return []float64{squares}, nil, nil
}

// unlearnedItems returns the number of items without training events, if the saved model was trained without a holdout's.
func unlearnedItems(r *selfcheck.Result) int64 {
	held := r.Summaries[plan.SetHoldout]
	if r.Plan.HeldOut == 0 || held == nil || held.Ranking == nil { // the second fit of data.refit has the first one's summary
		return 0
	}
	return held.Ranking.UnusedItems
}

// unlearnedWarning warns of items that the saved model lacks because their events were held out.
func unlearnedWarning(p *plan.Plan, items int64) param.Warning {
	advice := "set data.refit=true, which trains the saved model on all events"
	if p.Job.Data.Refit {
		advice = "give the job the time for its fit on all events (data.refit), which was skipped"
	}
	return param.Warningf("items_without_vectors", "%d of %d items have no vector and will hardly be recommended, "+
		"since the vectors do not learn from the events of data.holdout: %s", items, p.Train.Columns, advice)
}

// minNorm is the result of Measure below which the vectors count as shrunk to 0. Fitting even a single event takes a
// score of 1, and so a squared norm of 1.
const minNorm = 0.5

// mostRise is the factor by which the saved model's loss may exceed that of a pass. In exact arithmetic it never does,
// except for the first pass, whose loss lacks a part of the penalty.
const mostRise = 1.02

// exactConfidence is the largest confidence to which float32 can still add that of a pair without events. Above it,
// rounding errors can stall the training, which then seems to have converged.
const exactConfidence = 1 << 24

// Warnings warns if training has not converged, if all or some vectors are 0, if the job's own model.l2 is a poor one, or
// if the model is no better than recommending the most popular items. It compares the two on the test or holdout set, or
// else on the validation events of the search.
func (Hooks) Warnings(r *selfcheck.Result) (all []param.Warning) {
	if j := r.Plan.Job; r.Fixed && j.Model.Tolerance > 0 {
		all = append(all, param.Warningf("not_converged", "als has used all of its %d passes, and may not have reached model.tolerance %v: "+
			"raise model.passes, or set model.confidence to log if some events have very large weights", j.Run.Epochs, j.Model.Tolerance))
	} else if train := r.Summaries[plan.SetTrain]; len(r.Losses) > 1 && train.MeanLoss() > mostRise*slices.Min(r.Losses[1:]) {
		all = append(all, param.Warningf("not_converged", "the saved model has the loss %.4g, although an earlier pass had %.4g, since rounding errors "+
			"grow with the largest confidence: set model.confidence to log, or lower model.alpha", train.MeanLoss(), slices.Min(r.Losses[1:])))
	} else if train != nil && train.Largest > exactConfidence {
		all = append(all, param.Warningf("not_converged", "a user and an item have the confidence %.3g, and above %.3g rounding errors can end "+
			"the training short of its optimum: set model.confidence to log, or lower model.alpha", train.Largest, float64(exactConfidence)))
	}
	found := outcomeOf(r.Plan.Train)
	if len(r.Measured) > 0 && r.Measured[0] < minNorm {
		// The job's own penalty is refused. One that was chosen says that the events are too few for more than popularity.
		code := "vectors_near_zero"
		// Without a search there is no outcome, and a second fit is given what the first has chosen.
		if (found.GivenL2 || found.L2 == 0) && r.Plan.Job.Refitted == nil {
			code = selfcheck.PenaltyErasesModel
		}
		all = append(all, param.Warningf(code, "model.l2 %g has shrunk all vectors nearly to 0, so the recommendations "+
			"are not personalized: lower model.l2, or train on more events", r.Plan.Job.Model.L2))
	} else if items := unlearnedItems(r); items > 0 {
		all = append(all, unlearnedWarning(r.Plan, items))
	}
	if found.Better != nil {
		all = append(all, found.poorL2Warning(r.Plan.Job.Model.L2))
	}
	set, metrics, gainError := plan.SetValidation, found.Metrics, found.GainError
	if found.Cases < leastCases {
		metrics = nil
	}
	for _, held := range []plan.Set{plan.SetHoldout, plan.SetTest} {
		switch s := r.Summaries[held]; {
		case s == nil:
		case len(s.Metrics()) == 0:
			all = append(all, param.Warningf("nothing_to_rank", "there are no ranking metrics, since every %s event repeats a user and item "+
				"of the training events, and seen items are left out: evaluate on other events, or run parley evaluate --include-seen", held))
		default:
			set, metrics, gainError = held, s.Metrics(), s.Ranking.GainError()
		}
	}
	// A gain of less than two standard errors may be chance.
	popular, noise := metrics[metric.PopularityPrefix+ndcg], 2*gainError
	if own, ok := metrics[ndcg]; ok && own-popular <= noise {
		within := ""
		if own > popular {
			within = fmt.Sprintf(", which is within the sampling noise of ±%.4f", noise)
		}
		all = append(all, param.Warningf(selfcheck.NotAbovePopularity, "the %s %s is %.4f, and recommending the most popular items reaches %.4f%s: "+
			"leave out model.rank, model.l2 and model.alpha if they are set; otherwise many of the users are new, "+
			"the log has too few events for each user, or the users' tastes differ too little",
			set, ndcg, own, popular, within))
	}
	return all
}
