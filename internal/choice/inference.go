package choice

import (
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// inference completes a job with model.inference. Servers learn from it which columns are reference levels.
func inference(j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	j.Run.Solver = &param.NewtonSettings{Rows: float64(p.TrainRows), Roles: newProblem(p).Roles}
	if j.Model.L2 > 0 {
		return j, nil
	}
	return j, []Decision{{"model.l2", 0.0, "model.inference fits by maximum likelihood, without regularization"}}
}
