package gam

import "parley/ps/optim"

// Progress implements ps.ProgressReporter. Sample weights have the mean 1, so the rows stand for their sum.
func (s *state) Progress(rows int64) optim.Progress {
	return optim.Progress{Objective: s.scalars[objectiveAt], Measure: sum(s.scalars[gainsAt : gainsAt+window]), Threshold: s.tolerance * s.Unit * float64(rows)}
}
