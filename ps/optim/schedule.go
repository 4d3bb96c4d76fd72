package optim

import (
	"cmp"

	"parley/internal/linalg"
)

// Schedule is a learning rate schedule: the factor by which an update rule multiplies its learning rate in each round.
// Package method fills it in from the job's optimizer settings, and the server's update rule calls At once a round.
// The zero value keeps the learning rate constant.
type Schedule struct {
	// Kind is "constant", "cooldown", "cosine" or "step", and "" stands for "constant". The job file's schema has only
	// these, and At would treat any other as constant.
	Kind string `json:"kind,omitempty"`
	// Warmup is the number of rounds at the start in which the factor rises linearly to 1. A job gives it in epochs,
	// which may be fractional.
	Warmup float64 `json:"warmup,omitempty"`
	// Rounds is the number of rounds in the run. The forms of SGD and AdaGrad in which workers take their own steps do
	// not follow the Kind, but those with a built-in decay read the length of the run here.
	Rounds int64 `json:"rounds,omitempty"`
	// Every is the number of rounds between two steps of "step", or the period of "cooldown", where 0 stands for
	// Rounds.
	Every int64 `json:"every,omitempty"`
	// Factor multiplies the learning rate at each step of "step", which needs it: with 0, learning would end at the
	// first step.
	Factor float64 `json:"factor,omitempty"`
}

// At returns the factor of the learning rate in a round, counted from 0. During the warm-up it is (round+1)/Warmup.
// After that it is, where t of the T rounds that follow the warm-up have passed:
//
//	cosine   (1 + cos(π·t/T)) / 2     (Loshchilov, Hutter, ICLR 2017, without restarts)
//	cooldown 1.2, falling linearly to 0 in the last third of every period
//	step     Factor ^ ⌊round/Every⌋
//
// The 1.2 makes the mean over a period 1. The periods of cooldown and the steps count from round 0, so a warm-up
// replaces their first rounds, and cooldown then jumps from 1 to its own value.
func (s Schedule) At(round int64) float64 {
	if r := float64(round); r < s.Warmup {
		return min(1, (r+1)/s.Warmup)
	}
	switch s.Kind {
	case "cosine":
		t := (float64(round) - s.Warmup) / max(1, float64(s.Rounds)-s.Warmup)
		return (1 + linalg.CosPi(min(1, t))) / 2
	case "cooldown":
		period := max(1, cmp.Or(s.Every, s.Rounds))
		left := float64(period-round%period) - 0.5 // the rounds of the period after the middle of this one
		// 3.6 is 1.2 times 3, so the line meets the plateau when a third of the period is left.
		return min(1.2, 3.6*left/float64(period))
	case "step":
		f := 1.0 // multiplied out, since math.Pow need not have the same bits on all processors
		for range round / max(1, s.Every) {
			f *= s.Factor
			if f == 0 {
				break
			}
		}
		return f
	}
	return 1
}
