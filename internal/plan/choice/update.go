package choice

import (
	"math"

	"parley/internal/job"
	"parley/internal/plan"
)

// A warm start stands for one job on the earlier rows and the new ones. Around the earlier weights, the loss of the
// earlier rows is roughly an L2 penalty towards these weights, whose strength validation chooses. A penalty that the
// job sets belongs to the objective of all rows. So it applies beside that one, and pulls towards 0 as it always does.

// updatesWithPenalty reports whether a job is a warm start that sets a penalty, and leaves its optimizer open or names
// quasi_newton. Only that method has both penalties.
func updatesWithPenalty(j *job.Job, p *plan.Plan) bool {
	open := p.Job.Auto
	if j.Model.Init == "" || open == nil || open.L2 || open.Given && open.SelectedBy != "model.l1" {
		return false
	}
	x := NewProblem(p)
	// With a single class, validation would choose the model that predicts nothing else.
	oneClass := x.shares != nil && len(p.Train.AbsentClasses()) == len(x.shares)-1
	return !oneClass && x.tooManyClasses(p) == "" && TooWideForFullBatch(p) == ""
}

// penalizedUpdate completes such a job.
func (x *Problem) penalizedUpdate(j *job.Job, p *plan.Plan) []Decision {
	own := j.Model.L2
	epochs := j.Run.Epochs
	named := j.Optimizer.NamesPath()
	j.Optimizer = job.Optimizer{Kind: "quasi_newton", Rate: 1}
	j.Run.Solver = x.solver(math.Inf(1), true)
	x.converge(j)
	if open := p.Job.Auto; open.Given || open.KeepEpochs {
		j.Run.Epochs = epochs
	}
	j.Run.Tolerance = 0
	if named {
		j.Run.Tolerance = p.Job.Run.Tolerance
	}
	x.searchPenalty(j)
	j.Model.L2 = own
	j.Run.Solver.KeepsPenalty = true
	x.followPath(j, p)
	if named {
		return nil
	}
	return []Decision{{"optimizer.kind", j.Optimizer.Kind, "it keeps model.init beside the job's penalty"}}
}
