package choice

import (
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
)

// logisticBoost multiplies the rate of adagrad for logistic regression on a stream. The average of the weights removes the noise of larger steps.
const logisticBoost = 2

// stream completes a stream job. The plan is over the head of the stream, whose size says nothing about the number
// of rows to come.
func stream(p *plan.Plan) (*job.Job, []Decision) {
	j := *p.Job
	var all []Decision
	if j.AutoHash && len(p.Train.Fields) > 0 { // the head was fitted without it
		j.Data.Hash = nil
	} else if j.AutoHash {
		all = append(all, Decision{"data.hash.bits", j.Data.Hash.Bits, "feature hashing lets the model learn categories, terms and feature ids that first occur later in the stream"})
	}
	switch x := NewProblem(p); {
	case j.Open == nil || !j.Open.Rate:
	case x.loss.Labels == objective.Classes:
		for _, d := range x.chooseRate(&j, p.Train) {
			all = append(all, Decision{d.Key, d.Value, "it suits the norm of the rows"})
		}
	case x.loss.Labels == objective.TwoClasses && !x.loss.Margins:
		j.Optimizer.Rate *= logisticBoost
		all = append(all, Decision{"optimizer.rate", j.Optimizer.Rate, "it suits one pass whose weights are averaged"})
	}
	j.Open, j.AutoHash = nil, false
	return &j, all
}
