package coordinator

import (
	"testing"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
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
	r := rangeStatus{&parleyv1.RangeStatus{Tallies: []*parleyv1.Tally{
		{Rows: 10, Loss: 4, Step: &parleyv1.Step{Accepted: true, Fold: 1, Weight: 8}},
		{Rows: 20, Loss: 7, Step: &parleyv1.Step{Accepted: true}},
		{Rows: 30, Loss: 3e11, Step: &parleyv1.Step{}},
		{Rows: 40, Loss: 3e11, Step: &parleyv1.Step{}},
	}}}
	for epoch, want := range []float64{0.5, 0.3, 0.3, 0.3} {
		if got := r.acceptedLoss(epoch); got != want {
			t.Errorf("epoch %d: %v, want %v", epoch, got, want)
		}
	}
}

func TestStallDoesNotRaiseTheTimeLeft(t *testing.T) {
	var p pace
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	for second := range 5 {
		p.note(at(second), float64(10*second))
	}
	if p.note(at(64), 41); p.until(at(64), 131) != 0 {
		t.Errorf("right after a stall of a minute, %v are left", p.until(at(64), 131))
	}
	p.note(at(65), 51)
	if p.note(at(66), 61); p.until(at(66), 131) != 7*time.Second {
		t.Errorf("%v are left, want 7s", p.until(at(66), 131))
	}
}

// endsAfter is an EndEstimator with a number of epochs.
type endsAfter param.Round

func (e endsAfter) EarliestEnd(p *plan.Plan) param.Round { return param.Round(e) * p.PerEpoch }

// TestExpectedEnd: a job with an EndEstimator has a time left, and plans its expected rounds instead of the limit.
func TestExpectedEnd(t *testing.T) {
	f := start(t, parse(t, "run.epochs=100"), 1, 1)
	f.run(Training)
	f.settle()
	flow := f.training()
	flow.hooks = endsAfter(3)
	flow.job.Model.Tolerance = 1e-3
	perEpoch := f.data.plan.PerEpoch
	for epoch, want := range []int{3, 3, 3, 4, 5} {
		for i := range f.ranges.status {
			f.ranges.status[i].Version = param.Version(perEpoch) * param.Version(epoch)
		}
		f.pass(time.Second)
		s := f.Status(f.now)
		if s.Epochs != want || s.Rounds != param.Round(want)*perEpoch {
			t.Errorf("after epoch %d, %d epochs of %d rounds are planned, want %d", epoch, s.Epochs, s.Rounds, want)
		}
		if epoch >= 2 && s.Left != time.Second {
			t.Errorf("after epoch %d, %v are left, want the second of one epoch", epoch, s.Left)
		}
	}
}
