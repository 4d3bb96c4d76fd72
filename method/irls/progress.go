package irls

import "parley/ps/optim"

// Progress implements ps.ProgressReporter.
func (s *state) Progress(int64) optim.Progress {
	return optim.Progress{Objective: s.progress[objective], Measure: s.progress[decrement], Threshold: tolerance * s.totals[loss] / s.totals[rows]}
}
