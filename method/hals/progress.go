package hals

import (
	"parley/internal/linalg"
	"parley/ps/optim"
)

// Progress implements ps.ProgressReporter.
func (s *state) Progress(int64) optim.Progress {
	objective := linalg.FromWords(nil, s.now[s.n:])[0]
	return optim.Progress{Objective: objective, Threshold: s.Job.Model.Tolerance * objective}
}
