package choice

import (
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/plan"
)

// streamBoost multiplies the rate of adagrad on a stream. The average of the weights removes the noise of larger steps.
const streamBoost = 2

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
	if j.Open != nil && j.Open.Rate {
		if x := newProblem(p); x.loss.Labels == kind.Classes {
			x.chooseRate(&j, p.Train)
		}
		j.Optimizer.Rate *= streamBoost
		all = append(all, Decision{"optimizer.rate", j.Optimizer.Rate, "it suits one pass whose weights are averaged"})
	}
	j.Open, j.AutoHash = nil, false
	return &j, all
}
