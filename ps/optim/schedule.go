package optim

import (
	"cmp"

	"parley/internal/linalg"
)

// Schedule is a learning rate schedule. The zero value keeps the learning rate constant.
type Schedule struct {
	Kind   string  `json:"kind,omitempty"`   // "", "constant", "cooldown", "cosine" or "step"
	Warmup float64 `json:"warmup,omitempty"` // rounds in which the learning rate rises evenly
	Rounds int64   `json:"rounds,omitempty"` // of the run, for cosine and adaptive steps
	Every  int64   `json:"every,omitempty"`  // rounds between two steps, or between the ends of two cooldowns
	Factor float64 `json:"factor,omitempty"` // multiplies the learning rate at each step of "step"
}

// At returns what the learning rate is multiplied by in a round, counted from 0: with t rounds
// behind the warm-up, of T,
//
//	cosine   (1 + cos(π·t/T)) / 2     (Loshchilov, Hutter, ICLR 2017, without restarts)
//	cooldown 1.2, falling linearly to 0 in the last third of every period: 1 on average
//	step     factor ^ ⌊round/every⌋
//
// and in the warm-up (round+1)/warmup of where it begins.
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
		left := float64(period-round%period) - 0.5
		return min(1.2, 3.6*left/float64(period))
	case "step":
		f := 1.0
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
