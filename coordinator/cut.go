package coordinator

// This file ends training before its natural end, at a round called the cut, and reports where that was. The cut comes
// from run.time_limit (timelimit.go chooses it by the clock), or from run.cut, with which a user repeats such a run
// exactly. The trainingWorkflow calls it.
//
// A job.Cut, the value of run.cut, has a field for each step that was cut short, and 0 for the others: the choice
// among drafted models, which runner makes before it submits the job (Choice); the hyperparameter search within the
// job, whose training runs are called trials (Trial); and training (Round). With data.refit, a first fit holds rows
// out and a second one trains on all rows. The second has RefitTrial and RefitRound, and NoRefit says that it was
// skipped.
//
// Of earlyStopping, timeCut is the round that the clock has chosen, or 0. target is the round up to which the workers
// train now, and uncutTarget the same without a cut. active says that run.stop still validates each epoch, so that the
// target is only the end of the next one. An epoch has PerEpoch rounds.

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// skippedTrial is the score of the trial at which a search was cut. No real trial scores -Inf, so the list of scores,
// which checkpoints store, also records where the search was cut.
var skippedTrial = Score(math.Inf(-1))

// boundary returns the first round from r on at which training can end. Each row must have been learned from, and a
// full-batch method has a model only between its epochs.
func (j *earlyStopping) boundary(r param.Round) param.Round {
	p := j.data.plan
	if p.Job.Method().FullBatch() {
		r += (p.PerEpoch - r%p.PerEpoch) % p.PerEpoch // up to the end of an epoch
	}
	return max(r, p.PerEpoch*param.Round(leastEpochs(p.Job)))
}

// leastEpochs returns the number of epochs after which a job has a model. A full-batch optimizer keeps a step only
// when the next pass has shown that it lowers the loss. A method with FinishesOnRequest, that of lsi, needs further
// passes to turn its state into a model, and has none before it has found a vector for each topic.
func leastEpochs(j *job.Job) int {
	// Optimizer marks the full-batch methods that optimizer.kind selects, such as Newton's method.
	if j.Method().Optimizer {
		return 2
	}
	if j.Method().FinishesOnRequest {
		return j.Model.PassesToVectors()
	}
	return 1
}

// cut returns the round at which the time limit or run.cut ends training, or 0. The model of that round is saved,
// whatever the scores of the epochs are.
func (j *earlyStopping) cut() param.Round {
	fit := j.data.plan.Job
	if fit.Method().FinishesOnRequest { // such a method carries out a cut itself, in further rounds
		return 0
	}
	// run.cut applies unless the clock has cut already, or this run is a trial, which Run.Validation marks. CutOfFit
	// returns its Round, or in the second fit of data.refit its RefitRound.
	if _, round := fit.CutOfFit(); round > 0 && j.timeCut == 0 && fit.Run.Validation == nil {
		return j.boundary(param.Round(round) * j.cutUnit())
	}
	return j.timeCut
}

// cutUnit returns the rounds for which run.cut.round counts one. For an additive model, whose method HasTerms marks, it
// counts passes, which earlier releases made in one round each.
func (j *earlyStopping) cutUnit() param.Round {
	if p := j.data.plan; p.Job.Method().HasTerms {
		return p.PerEpoch
	}
	return 1
}

// isCut reports whether the target is the cut.
func (j *earlyStopping) isCut() bool { return j.cut() > 0 && j.cut() <= j.uncutTarget() }

// lastRound returns the round at which training ends at the latest.
func (j *earlyStopping) lastRound() param.Round {
	if j.active() {
		return cmp.Or(j.cut(), j.data.plan.Rounds)
	}
	return j.target()
}

// releaseAt has the workers end at an earlier round. They keep running until then, since a new assignment would have
// those of a full-batch method load their rows again.
func (c *workerSet) releaseAt(round param.Round) {
	ends := map[param.NodeID][]*parleyv1.Assignment{}
	for _, w := range c.all {
		if w.hosted() {
			ends[w.node] = append(ends[w.node], &parleyv1.Assignment{Worker: w.id, Term: w.term, Until: round})
		}
	}
	for _, x := range c.members {
		if ends[x.Node] != nil {
			c.send(x.Node, &parleyv1.Release{Workers: ends[x.Node]})
		}
	}
}

// furthestRound returns the latest round that any worker or range is known to have reached.
func (c *workerSet) furthestRound() param.Round {
	round := param.Round(c.ranges.newest())
	for _, w := range c.all {
		round = max(round, w.status.Round)
	}
	return round
}

// stepProgress is how far a worker is that takes many steps in a round. The ranges lag behind it.
type stepProgress struct {
	// computed is the version that the step in progress will make, or 0 before any step is done.
	computed param.Version
	// roundEnds has the versions at which its planned rounds end, in order.
	roundEnds []param.Version
}

// stepProgress returns that of the only worker.
func (c *workerSet) stepProgress() (p stepProgress) {
	if round := c.furthestRound(); round > 0 {
		p.computed = param.Version(round + 1)
	}
	for _, w := range c.all {
		if w.hosted() {
			p.roundEnds = []param.Version{w.status.RoundEnd, w.status.NextRoundEnd}
		}
	}
	return p
}

// postponeCut moves a cut that some worker had passed when it got the order, or at which the model is much worse than
// it has been. All workers are assigned again, since they may have ended at the old one.
func (t *trainingWorkflow) postponeCut() {
	switch j := &t.stopping; {
	// curve.pause.round is above 0 while the workers are ordered to halt after an epoch, so that the model can be
	// validated for a point of its learning curve (curve.go). The cut is then checked by a later call, once the pause
	// has been given up or its evaluation has ended. No pause begins after the clock has chosen a cut.
	case j.timeCut == 0 || t.curve.pause.round > 0 || t.phase != Training && t.phase != Evaluating:
		return
	case t.workers.furthestRound() > j.timeCut: // the order came too late
		j.timeCut = j.boundary(t.workers.furthestRound())
	// All ranges have reached the cut, but the model there is a poor one. Training goes on to the next possible end.
	case j.timeCut < j.uncutTarget() && t.ranges.settledAt(j.timeCut) && t.ranges.status[0].hasStartedOver():
		j.timeCut = j.boundary(j.timeCut + 1)
	default:
		return
	}
	t.workers.unassignAll()
	// The units are the pieces of an evaluation, which may have begun for the model at the old cut.
	t.units.reset()
	t.enter(Training)
}

// hasStartedOver reports whether a search for the L2 strength has begun another fit from scratch, which has yet to
// regain most of what the earlier ones had gained. It need not regain all, since their paths end beyond the best
// strength. The method makes that search itself, by cross-validation: for each fold it trains along a path of
// decreasing strengths. Tallies has an entry for each epoch, whose Step.Fold is above 0 in the search. acceptedLoss is
// the training loss of the last point that the method had accepted by an epoch.
func (r rangeStatus) hasStartedOver() bool {
	// most is the share of the earlier gain in loss that the new fit must have regained. A higher share would overrun
	// the time limit by more, and a lower one would save a worse model.
	const most = 0.7
	if !slices.ContainsFunc(r.Tallies, func(t *parleyv1.Tally) bool { return t.Step.GetFold() > 0 }) {
		return false
	}
	first := r.acceptedLoss(0)
	gain := 0.0
	for epoch := range r.Tallies {
		gain = max(gain, first-r.acceptedLoss(epoch))
	}
	// lastLoss is the acceptedLoss of the latest epoch, so the left side is what the current fit has gained.
	return first-r.lastLoss() < most*gain
}

// cutSoFar returns the run.cut that repeats the job up to the end of the current fit.
func (t *trainingWorkflow) cutSoFar() job.Cut {
	// GivenCut is the job's own run.cut, the only source of Choice, since that choice precedes the job. A method with
	// FinishesOnRequest reports in its outcome the round in which it was asked to finish.
	c := job.Cut{Choice: t.job.Run.GivenCut().Choice, Round: int(t.ranges.status[0].outcome().Cut)}
	// Trials count from 1. Some kinds, such as als, search on a sample instead, and the manifest then has the cut.
	c.Trial = cmp.Or(slices.Index(t.trials.scores, skippedTrial)+1, t.data.train.CutTrial)
	if t.stopping.isCut() {
		c.Round = int(t.stopping.cut() / t.stopping.cutUnit())
	}
	// firstFit is set during the second fit of data.refit, so c describes that one. The first fit needs no Round: if
	// its training is cut, the second fit is skipped (timeBudget.skipsRefit). Only its search can have been cut.
	if t.firstFit != nil {
		return job.Cut{Choice: c.Choice, Trial: t.firstFit.CutTrial, RefitTrial: c.Trial, RefitRound: c.Round}
	}
	c.NoRefit = t.refitSkipped
	return c
}

// reportCut adds the overrides and the warning of a job that was cut to its result.
func (t *trainingWorkflow) reportCut(r *Result) {
	c := t.cutSoFar()
	if t.stopping.isCut() { // the advice of that warning is to allow more epochs
		r.Warnings = slices.DeleteFunc(r.Warnings, func(w param.Warning) bool { return w.Code == "not_converged" })
	}
	// There is nothing to report if nothing was cut, or if the user has asked for the cut with run.cut alone.
	if c == (job.Cut{}) || !t.hasTimeLimit() && t.job.Run.Cut != nil {
		return
	}
	var effects []string
	add := func(happened bool, effect string) {
		if happened {
			effects = append(effects, effect)
		}
	}
	unit := "epochs"
	// VariableSize marks boosted trees, whose users count trees and not epochs.
	if t.job.Model.About().VariableSize {
		unit = "trees"
	}
	epochs := math.Round(10*float64(r.Rounds)/float64(r.Plan.PerEpoch)) / 10 // to one decimal
	add(c.Choice > 0, "shortened the choice of the model")
	add(c.Trial+c.RefitTrial > 0, "shortened the search for hyperparameters")
	add(c.Round > 0, fmt.Sprintf("ended training after %g %s", epochs, unit))
	add(c.RefitRound > 0, fmt.Sprintf("ended the fit on all rows after %g %s", epochs, unit))
	add(c.NoRefit, "skipped the fit on all rows (data.refit)")
	r.Overrides = c.Overrides()
	r.Warnings = append(r.Warnings, param.Warningf("time_limit", "the time limit has %s, so more time may give a "+
		"better model. These overrides train the same model without the limit: %s",
		strings.Join(effects, " and "), strings.Join(r.Overrides, " ")))
}
