// Package choice picks the hyperparameters that a job leaves unset (job.Open): optimizer, epochs,
// regularization, loss, layers and the number of workers. Of takes the plan of such a job, and returns a
// complete job with the decisions and their reasons. The coordinator calls it once the data is known.
//
// The choice follows from job and data alone, so it is the same on any number of nodes, and
// when the job is restarted.
package choice

import (
	"encoding/json"
	"fmt"

	"parley/internal/compat"
	"parley/internal/job"
	"parley/internal/plan"
)

// Decision says what a key of the job file was set to. In the report it stands beside those about
// columns (feature.Decision).
type Decision struct {
	Key   string `json:"key"`
	Value any    `json:"value"`
	Why   string `json:"why"`
}

// String formats the decision as one line.
func (d Decision) String() string {
	if x, ok := d.Value.(float64); ok {
		return fmt.Sprintf("%s: %.3g: %s", d.Key, x, d.Why)
	}
	return fmt.Sprintf("%s: %v: %s", d.Key, d.Value, d.Why)
}

// JSON is the decision as reports have it.
func (d Decision) JSON() json.RawMessage {
	text, err := json.Marshal(d)
	if err != nil { // numbers and texts alone
		panic("choice: " + err.Error())
	}
	return text
}

// Of returns a plan's job with its unset hyperparameters filled in, and the reasons. A job that has
// none is returned as it is.
func Of(p *plan.Plan) (*job.Job, []Decision) {
	if p.Job.IsStream() {
		return stream(p)
	}
	if p.Job.Open == nil && !p.Job.AutoWorkers && p.Job.AutoTopics == nil {
		return p.Job, nil
	}
	j := *p.Job
	workers := chooseWorkers(&j, p)
	j.Open, j.AutoWorkers = nil, false
	complete, method := chooseMethod(&j, p)
	return complete, append(method, workers...)
}

// chooseMethod fills in what the plan's job leaves open of the optimizer.
func chooseMethod(j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	switch {
	case j.AutoTopics != nil:
		return topics(j, p)
	case p.Job.Open == nil:
		return j, nil
	case j.Model.Inference:
		return inference(j, p)
	case j.Model.Rank > 0:
		return factors(j, p)
	case !j.Has(compat.RevisedSolvers):
		return legacy(j, p)
	}
	return linear(j, p)
}
