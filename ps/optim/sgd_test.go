package optim

import (
	"math"
	"testing"
)

func TestCooledSGD(t *testing.T) {
	rule, err := New(Settings{Kind: "sgd", Rate: 0.1, L2: 1, Cooled: true, Schedule: Schedule{Rounds: 90}})
	if err != nil {
		t.Fatal(err)
	}
	for turn, share := range map[int64]float64{0: 1, 60: 1, 77: 0.5, 89: 0.02, 95: 0.02} {
		weights, change := []float32{1, 1}, []float32{4, 0}
		round := RoundInfo{Number: turn, Turn: turn, Steps: 10}
		rule.Combine(weights, weights, change, []uint32{2, 0}, round, 0)
		if math.Abs(float64(weights[0])-(1+2*share)) > 1e-6 || weights[1] != 1 || change[0] != 4 {
			t.Errorf("round %d: the weights are %v, and the changes %v", turn, weights, change)
		}
		rule.Combine(weights, weights, change, []uint32{0, 0}, round, 2)
		if math.Abs(float64(weights[1])-1/(1+share)) > 1e-6 {
			t.Errorf("round %d: the penalty has left %v", turn, weights[1])
		}
	}
}
