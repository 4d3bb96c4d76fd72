package coordinator

import "math"

// runningLoss is the mean progressive loss of the current epoch, or of the one that has just ended.
func (r RangeStatus) runningLoss() float64 {
	var before EpochTotals
	if n := len(r.Tallies); n > 0 && r.Tallies[n-1].Rows < r.Rows {
		before = r.Tallies[n-1]
	} else if n > 1 {
		before = r.Tallies[n-2]
	}
	if r.Rows == before.Rows {
		return 0
	}
	return (r.Loss - before.Loss) / float64(r.Rows-before.Rows)
}

// lastLoss is the mean loss of the last epoch that has ended, 0 before.
func (r RangeStatus) lastLoss() float64 {
	if len(r.Tallies) == 0 {
		return 0
	}
	return r.acceptedLoss(len(r.Tallies) - 1)
}

// epoch returns the rows of an epoch that has ended, from 0, and their mean loss.
func (r RangeStatus) epoch(i int) (rows int64, loss float64) {
	var before EpochTotals
	if i > 0 {
		before = r.Tallies[i-1]
	}
	rows = r.Tallies[i].Rows - before.Rows
	return rows, (r.Tallies[i].Loss - before.Loss) / float64(max(1, rows))
}

// Step is the outcome of one pass of a full-batch method, as in ps.Step.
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
