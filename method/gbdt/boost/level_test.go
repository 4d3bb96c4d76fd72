package boost

import (
	"math"
	"testing"
)

// The validation rows have the labels 1 with the share 0.3, and the trees predict 0.05 for all.
func TestShiftedLossApproachesTheBestFromAbove(t *testing.T) {
	const share = 0.3
	s := levelStopper{stopper: stopper{stopRule: stopRule{Patience: 9}}}
	best := -share*math.Log(share) - (1-share)*math.Log(1-share)
	for range 4 {
		p := 1 / (1 + 19*math.Exp(-s.shift))
		loss := -share*math.Log(p) - (1-share)*math.Log(1-p)
		s.record([]float64{levelLoss: loss, levelGradient: p - share, levelHessian: p * (1 - p)}, logarithmicLevel)
	}
	if first, last := s.scores[0], s.scores[3]; first < best || first > best+0.05 || math.Abs(last-best) > 1e-6 {
		t.Errorf("the scores are %v, and the best loss is %v", s.scores, best)
	}
}

func TestShiftedLossAddsTreesOnlyForALargeGain(t *testing.T) {
	s := levelStopper{stopper: stopper{stopRule: stopRule{Patience: 9}}}
	for _, score := range []float64{10, 7, 5.5, 5, 6} {
		s.stopper.record(score)
	}
	for plain, want := range []int{3, 3, 2, 3, 4} {
		if got := s.extend(plain); got != want {
			t.Errorf("%d trees become %d, want %d", plain, got, want)
		}
	}
}
