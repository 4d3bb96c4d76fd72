package selfcheck

import (
	"math"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

// Conditioning returns nil unless the job is of a linear kind, and its training rows are ill-conditioned. s are the
// statistics of their sample.
func Conditioning(j *job.Job, train *plan.Manifest, sample *scaling.Sample, s *scaling.Statistics) *scaling.IllConditioning {
	if !j.Model.About().IsConvex() {
		return nil
	}
	if v := train.Largest; v != nil && math.Abs(float64(v.Value)) < plan.AbsurdValue {
		c := s.CheckLargest(uint32(v.Column), float64(v.Value), train.Rows)
		if c != nil && s.Rows < plan.New(j, train).TrainRows { // otherwise that value is in a held-out row
			return c
		}
	}
	return scaling.CheckConditioning(j, sample, s)
}

// illConditioned warns if a solver has run out of epochs on ill-conditioned rows, or if they are so ill-conditioned that
// rounding to float32 can hide from its stopping rule what is left to gain.
func illConditioned(r *Result) *param.Warning {
	j, s := r.Plan.Job, r.Plan.Train.Statistics
	if s == nil || s.IllConditioned == nil || j.Run.Solver == nil {
		return nil
	}
	c := s.IllConditioned
	switch {
	case !c.ExceedsPrecision(j.Run.Solver.Exact) && !r.Exhausted:
		return nil
	case c.Outliers:
		return warning("not_converged", "%s may have ended far from the optimum, since a few values of a column are %.0f times "+
			"the norm of all its others: remove or rescale their rows%s", j.Optimizer.Kind, math.Sqrt(c.Ratio), r.Plan.Train.Far())
	}
	return warning("not_converged", "%s may have ended far from the optimum, since the label depends on a relative difference of %.1g "+
		"between nearly collinear columns: replace one of them by that difference, or raise model.l2", j.Optimizer.Kind, 1/math.Sqrt(c.Ratio))
}
