package coordinator

import "math"

// Step is what a full-batch method has made of an epoch, as in ps.Step.
type Step struct {
	Accepted     bool
	Fold         int
	Weight, Done float64
	Excess       float64
}

// acceptedLoss returns the mean loss as of an epoch, from 0. That of a full-batch method is of the last point that it
// has accepted: it also makes passes for rejected points, Hessian products and validation folds.
func (r RangeStatus) acceptedLoss(epoch int) float64 {
	for epoch > 0 && r.Tallies[epoch].Step != nil && !r.Tallies[epoch].Step.Accepted && r.Tallies[epoch-1].Step != nil {
		epoch--
	}
	rows, loss := r.epoch(epoch)
	if s := r.Tallies[epoch].Step; s != nil && s.Fold > 0 && s.Weight > 0 { // the rows of the fold were counted, but have no loss
		return loss * float64(rows) / s.Weight
	}
	return loss
}

// lastStep returns nil before the first epoch has ended, and if its method reports no steps.
func (r RangeStatus) lastStep() *Step {
	if len(r.Tallies) == 0 {
		return nil
	}
	return r.Tallies[len(r.Tallies)-1].Step
}

// excess returns an epoch's convergence measure over its threshold, or 0 if it has none.
func (r *rangeSet) excess(epoch int) float64 {
	first := r.status[0]
	if r.job.Method().LossIsResidual && r.job.Model.Tolerance > 0 {
		_, residual := first.epoch(epoch)
		return residual / r.job.Model.Tolerance
	}
	if s := first.Tallies[epoch].Step; s != nil {
		return s.Excess
	}
	return 0
}

// convergence returns how much of the way from the largest convergence measure to its threshold is done, on a
// logarithmic scale. ok is false if the method has no such measure.
func (r *rangeSet) convergence() (share float64, ok bool) {
	largest, least := 0.0, 0.0
	for epoch := range r.status[0].Tallies {
		if x := r.excess(epoch); x > largest {
			largest, least = x, x
		} else if x > 0 {
			least = min(least, x)
		}
	}
	if !(largest > 1) || math.IsInf(largest, 0) {
		return 0, false
	}
	return min(1, math.Log(largest/least)/math.Log(largest)), true
}
