package choice

import (
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
)

// logisticBoost multiplies the rate of adagrad for logistic regression on a stream. Streams average their weights over
// time, which removes the noise of the larger steps.
const logisticBoost = 2

// streamBatch is the batch size of a stream where a round is a single gradient step. One pass needs many of these.
const streamBatch = 32

// stream chooses the unset settings of a stream job. The plan covers only the first rows of the stream, whose number
// says nothing about the rows to come.
func stream(p *plan.Plan) (*job.Job, []Decision) {
	j := *p.Job
	var all []Decision
	if j.AutoHash && len(p.Train.Fields) > 0 { // the fit has dropped hashing, since all features are numeric
		j.Data.Hash = nil
	} else if j.AutoHash {
		all = append(all, Decision{"data.hash.bits", j.Data.Hash.Bits, "feature hashing lets the model learn categories, terms and feature ids that first occur later in the stream"})
	}
	switch x := NewProblem(p); {
	case j.Auto != nil && !j.TakesLocalSteps():
		all = append(all, streamSteps(&j)...)
	case j.Auto == nil || !j.Auto.Rate:
	case x.loss.Labels == objective.Classes:
		for _, d := range x.chooseRate(&j, p.Train) {
			all = append(all, Decision{d.Key, d.Value, "it suits the norm of the rows"})
		}
	case x.loss.Labels == objective.TwoClasses && !x.loss.Margins:
		j.Optimizer.Rate *= logisticBoost
		all = append(all, Decision{"optimizer.rate", j.Optimizer.Rate, "it suits one pass whose weights are averaged"})
	}
	j.Auto, j.AutoHash = nil, false
	return &j, all
}

// streamSteps chooses the unset batch size and beta of a stream where a round is a single gradient step. A warm start
// keeps its few, small steps, which do not overwrite the initial weights.
func streamSteps(j *job.Job) (all []Decision) {
	if j.Run.HasFixedDefaults() || j.Model.Init != "" {
		return nil
	}
	if j.Auto.Batch {
		j.Run.Batch = streamBatch
		all = []Decision{{"run.batch", streamBatch, "so that one pass gives enough updates"}}
	}
	return append(all, chooseBeta(j, j.Auto, float64(j.Run.Batch*j.Run.Workers))...)
}
