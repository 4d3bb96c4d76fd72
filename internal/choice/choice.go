// Package choice completes jobs that leave open how they are trained (job.Open). Of takes the
// plan of such a job over its data, and returns a job that says everything, together with the
// decisions and their reasons. The coordinator calls it once the data is known.
//
// The choice follows from job and data alone, so it is the same on any number of nodes, and
// when the job is begun again.
package choice

import (
	"encoding/json"
	"fmt"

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

// factors chooses how a factorization machine is trained.
func factors(j *job.Job, rows int64) (*job.Job, []Decision) {
	if rows <= mostSampled {
		return j, []Decision{{"optimizer.kind", j.Optimizer.Kind, "it finds the penalties, and when to end, by itself"}}
	}
	j.Optimizer = job.Optimizer{Kind: "adagrad", Rate: 0.1}
	j.Run.Epochs, j.Run.Batch, j.Run.Workers, j.Model.L2 = 5, 1024, 8, 10/float64(rows)
	return j, []Decision{
		{"optimizer.kind", j.Optimizer.Kind, fmt.Sprintf("%d rows are too many to go over them hundreds of times", rows)},
		{"model.l2", j.Model.L2, "so many rows need hardly any"},
	}
}

// String tells the decision in a line.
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

// mostSampled is up to where the parameters of a factorization machine are drawn.
const mostSampled = 10_000_000

// Of returns the job of a plan with all that it leaves open, and why. Of a plan whose job
// leaves nothing open it returns the job.
func Of(p *plan.Plan) (*job.Job, []Decision) {
	if p.Job.Open == nil {
		return p.Job, nil
	}
	j := *p.Job
	j.Open = nil
	switch {
	case j.Samples():
		return factors(&j, p.TrainRows)
	case j.Legacy():
		return legacy(&j, p)
	}
	return linear(&j, p)
}
