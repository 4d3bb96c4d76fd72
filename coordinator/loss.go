package coordinator

// This file derives losses and the progress towards convergence from what the ranges report. A range has cumulative
// totals at the end of each epoch (RangeStatus.Tallies), so an epoch's own figures are differences. All ranges count
// the same rows, and callers use the first. The results serve the status, the epoch events and the report.
//
// Workers push the number of their rows and the sum of their losses with each contribution. RangeStatus.Rows and Loss
// add these up over all epochs, including the one in progress, and each entry of Tallies has the same two sums. The
// loss is called progressive because each batch is measured before it is learned from. For a full-batch method an
// epoch is one pass over the rows, which tries a point, and its entry may also have a Step.

import (
	"math"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// runningLoss is the mean progressive loss of the current epoch, or of the one that has just ended.
func (r rangeStatus) runningLoss() float64 {
	before := new(parleyv1.Tally)
	// If rows have been counted since the last epoch ended, a new one is in progress. Otherwise the last epoch is used,
	// which begins at the entry before its own.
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
func (r rangeStatus) lastLoss() float64 {
	if len(r.Tallies) == 0 {
		return 0
	}
	return r.acceptedLoss(len(r.Tallies) - 1)
}

// epoch returns the number of rows and the mean loss of the completed epoch i, counting from 0.
func (r rangeStatus) epoch(i int) (rows int64, loss float64) {
	before := new(parleyv1.Tally)
	if i > 0 {
		before = r.Tallies[i-1]
	}
	rows = r.Tallies[i].Rows - before.Rows
	return rows, (r.Tallies[i].Loss - before.Loss) / float64(max(1, rows))
}

// acceptedLoss returns the mean loss to report for an epoch, counting from 0. A full-batch method also spends epochs on
// rejected steps, Hessian products and validation folds, so for it this is the loss of the last step that it had
// accepted by then.
func (r rangeStatus) acceptedLoss(epoch int) float64 {
	for epoch > 0 && r.Tallies[epoch].Step != nil && !r.Tallies[epoch].Step.Accepted && r.Tallies[epoch-1].Step != nil {
		epoch--
	}
	rows, loss := r.epoch(epoch)
	// The held-out fold counts in rows but adds no loss, so take the mean over the training weight.
	if s := r.Tallies[epoch].Step; s != nil && s.Fold > 0 && s.Weight > 0 {
		return loss * float64(rows) / s.Weight
	}
	return loss
}

// lastStep returns the Step of the last epoch that has ended. It is nil before there is one, and if the method reports
// no steps.
func (r rangeStatus) lastStep() *parleyv1.Step {
	if len(r.Tallies) == 0 {
		return nil
	}
	return r.Tallies[len(r.Tallies)-1].Step
}

// outcome returns what the method has said about its result, if anything.
func (r rangeStatus) outcome() param.Outcome {
	if s := r.lastStep(); s != nil {
		return param.Outcome{Cut: s.Cut, NotConverged: s.NotConverged}
	}
	return param.Outcome{}
}

// excess returns the ratio of an epoch's convergence measure to the tolerance, or 0 if it has no such measure. A ratio
// above 1 means that the method has not converged.
func (r *rangeSet) excess(epoch int) float64 {
	// status has the last report of each range.
	first := r.status[0]
	// The workers of a method with LossIsResidual report its convergence measure in place of a loss. Training ends when
	// that falls below model.tolerance.
	if r.job.Method().LossIsResidual && r.job.Model.Tolerance > 0 {
		_, residual := first.epoch(epoch)
		return residual / r.job.Model.Tolerance
	}
	if s := first.Tallies[epoch].Step; s != nil {
		return s.Excess
	}
	return 0
}

// convergence estimates the progress towards convergence, from 0 to 1: how far the convergence measure has fallen from
// its peak towards the tolerance, on a logarithmic scale. ok is false if the method has no such measure.
func (r *rangeSet) convergence() (share float64, ok bool) {
	// largest is the peak of the excess, and least its minimum since then. The tolerance is reached at an excess of 1.
	largest, least := 0.0, 0.0
	for epoch := range r.status[0].Tallies {
		if x := r.excess(epoch); x > largest {
			largest, least = x, x
		} else if x > 0 {
			least = min(least, x)
		}
	}
	// The measure falls by about a constant factor in each epoch, so its logarithm is about linear in time.
	if !(largest > 1) || math.IsInf(largest, 0) {
		return 0, false
	}
	return min(1, math.Log(largest/least)/math.Log(largest)), true
}
