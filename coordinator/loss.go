package coordinator

// runningLoss is the mean progressive loss of the epoch that runs, or of the
// last one when it has just ended.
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
