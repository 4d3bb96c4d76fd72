// Package choice picks the hyperparameters that a job leaves unset (Job.Auto): optimizer, epochs,
// regularization, loss, layers and the number of workers. Of takes the plan of such a job, and returns a
// complete job with the decisions and their reasons. The coordinator calls it once the data is known. This
// package has the rules for linear models and those that all kinds share; other kinds add theirs by hooks.
//
// The choice follows from job and data alone, so it is the same on any number of nodes, and
// when the job is restarted.
//
// path.go has the settings of the quasi-Newton solver, which is the default for large linear models
// (docs/adr/0046-quasi-newton.md). nodes.go estimates whether a small job is faster on one node. Package method/pilot
// tries settings on a sample of the rows.
package choice

import (
	"encoding/json"
	"fmt"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// Decision records an automatic setting and its reason, for the report.
type Decision struct {
	Key   string `json:"key"`
	Value any    `json:"value"`
	Why   string `json:"why"`
}

// Decide returns a Decision.
func Decide(key string, value any, why string) Decision { return Decision{key, value, why} }

// String formats the decision as one line.
func (d Decision) String() string { return d.Key + ": " + d.ValueText() + ": " + d.Why }

// ValueText formats the value for a message.
func (d Decision) ValueText() string {
	if x, ok := d.Value.(float64); ok {
		return fmt.Sprintf("%.3g", x)
	}
	return fmt.Sprint(d.Value)
}

// JSON is the decision as reports have it.
func (d Decision) JSON() json.RawMessage {
	return panics.Must(json.Marshal(d)) // numbers and texts alone
}

// Of returns a plan's job with its unset hyperparameters filled in, and the reasons. A job that has
// none is returned as it is.
func Of(hooks kind.Hooks, p *plan.Plan) (*job.Job, []Decision) {
	if p.Job.IsStream() {
		return stream(p)
	}
	isNetwork := p.Job.Model.About().Gradients // whose division of the rows is always chosen
	if p.Job.Auto == nil && !p.Job.AutoWorkers && !isNetwork && p.Job.AutoTopics == nil && !p.Job.NeedsPath() {
		return p.Job, nil
	}
	j := *p.Job
	if j.AutoWorkers {
		j.Run.Workers = max(j.Run.Workers, generalWorkers(p))
	}
	j.Auto, j.AutoWorkers = nil, false
	j.AutoRounds = j.AutoRounds && j.Search != nil // a search chooses the rounds later
	complete, decisions := chooseMethod(hooks, &j, p)
	if p.Job.AutoWorkers {
		complete.Run.Workers = max(complete.Run.Workers, blocksFor(complete.Method(), p))
	}
	if n := complete.Run.Workers; n > p.Job.Run.Workers {
		decisions = append(decisions, Decision{"run.workers", n, fmt.Sprintf("%d rows can keep up to %d cores busy", p.TrainRows, n)})
	}
	return complete, decisions
}

// chooseMethod fills in the optimizer settings that the plan's job leaves unset.
func chooseMethod(hooks kind.Hooks, j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	if h, ok := hooks.(Defaulter); ok {
		return h.Defaults(j, p)
	}
	return Linear(j, p)
}
