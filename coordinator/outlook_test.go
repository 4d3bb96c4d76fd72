package coordinator

import (
	"testing"
	"time"
)

// TestPace: what a job did before it was resumed or rolled back says nothing of its speed, and a job that stands
// still has no time left.
func TestPace(t *testing.T) {
	var p pace
	for i, c := range []struct {
		seconds, done float64
		want          time.Duration
	}{{2, 500, 0}, {2.5, 510, 0}, {12, 600, 40 * time.Second}, {13, 550, 0}, {23, 650, 35 * time.Second}, {25, 650, 33 * time.Second}, {90, 650, 0}} {
		now := time.Unix(0, 0).Add(time.Duration(c.seconds * float64(time.Second)))
		p.note(now, c.done)
		if got := p.until(now, 1000); got != c.want {
			t.Errorf("step %d: %v, want %v", i, got, c.want)
		}
	}
}

func TestAcceptedLoss(t *testing.T) {
	r := RangeStatus{Tallies: []EpochTotals{{10, 4, &Step{Accepted: true, Fold: 1, Weight: 8}}, {20, 7, &Step{Accepted: true}}, {30, 3e11, &Step{}}, {40, 3e11, &Step{}}}}
	for epoch, want := range []float64{0.5, 0.3, 0.3, 0.3} {
		if got := r.acceptedLoss(epoch); got != want {
			t.Errorf("epoch %d: %v, want %v", epoch, got, want)
		}
	}
}
