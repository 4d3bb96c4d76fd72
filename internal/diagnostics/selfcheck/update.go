package selfcheck

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/partition"
)

// CheckWarmStart refuses a warm start in which nothing holds the parameters near those of model.init.
func CheckWarmStart(p *plan.Plan) error {
	// The mean label of fewer rows is so noisy that it spoils the bias, which the job's own penalty leaves free.
	const leastRows = 100
	j := p.Job
	m, solver := &j.Model, j.Run.Solver
	switch {
	case m.Init == "" || !m.About().Supervised() || j.Method().Validates || j.Method().HasTerms:
		return nil
	case slices.ContainsFunc(p.Train.Warnings, func(w param.Warning) bool { return w.Code == RepeatedRows }):
		return nil // the job learns the earlier rows again
	case solver != nil && solver.KeepsPenalty && solver.Rows < leastRows && !m.PenalizeBias:
		return param.Errorf(param.Invalid, "model.init: %.0f rows would replace its bias: remove model.l2 and "+
			"model.l1, so that it is kept too, or wait for more rows", solver.Rows)
	case solver != nil && solver.Prior:
		return nil
	case j.Method().FullBatch():
		return param.Errorf(param.Invalid, "model.init: with these settings %s fits only the new rows, and would forget "+
			"the earlier model: remove optimizer.kind, run.tolerance and model.inference to add rows to "+
			"that model, or use model.start_from to retrain on all rows", j.Optimizer.Kind)
	// Linear models and networks take small steps in a warm start, but the factors of fm move as far as from scratch.
	case m.RawPenalty && !m.About().IsConvex() && !m.About().Gradients:
		return param.Errorf(param.Invalid, "model.init: with model.l2, %s would move the factors far from the earlier ones: remove that "+
			"key to add rows to that model, or use model.start_from to retrain on all rows", j.Optimizer.Kind)
	}
	return nil
}

// sharePartitions reports whether a job's window overlaps the partitions of an earlier model. Either may be nil.
func sharePartitions(earlier *feature.Partitions, j *job.Job, w *plan.Window) bool {
	if earlier == nil || w == nil || earlier.Key != w.Key || earlier.Path != j.Data.Train.Path.String() {
		return false
	}
	return !partition.Before(earlier.Last, w.First, earlier.First, w.Last) &&
		!partition.Before(w.Last, earlier.First, w.First, earlier.Last)
}
