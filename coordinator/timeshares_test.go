package coordinator

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
)

// TestTimeShares: two nodes with a quota of a fifth of a core spend 10 s on each of some steps of training.
func TestTimeShares(t *testing.T) {
	type step struct {
		cores   []float64
		sending []int64
	}
	computes, sends := step{[]float64{0.2, 0.2}, []int64{0, 0}}, step{[]float64{0, 0}, []int64{1e6, 1e6}}
	both, idle := step{computes.cores, sends.sending}, step{sends.cores, computes.sending}
	for name, c := range map[string]struct {
		steps []step
		want  artifact.TimeShares // of n0
	}{
		"in turns":                {[]step{computes, sends}, artifact.TimeShares{Computing: 0.5, Transferring: 0.5}},
		"sending while computing": {[]step{both, idle}, artifact.TimeShares{Computing: 0.5, Waiting: 0.5}},
		"at half of the peak": {[]step{sends, {sends.cores, []int64{5e5, 0}}},
			artifact.TimeShares{Transferring: 0.75, Waiting: 0.25}},
		"heartbeats alone":   {[]step{{sends.cores, []int64{5e3, 5e3}}}, artifact.TimeShares{Transferring: 0.01, Waiting: 0.99}},
		"beside a fast link": {[]step{{sends.cores, []int64{1e6, 1e8}}}, artifact.TimeShares{Transferring: 0.1, Waiting: 0.9}},
		"beside a busy node": {[]step{{[]float64{0.04, 0.18}, sends.sending}},
			artifact.TimeShares{Computing: 0.2, Transferring: 0.1, Waiting: 0.7}},
	} {
		s := newLoadScript(t, 0)
		s.add(Member{Trainer: true, Cores: 0.2}, 1)
		s.add(Member{Trainer: true, Cores: 0.2}, 2)
		for _, step := range c.steps {
			s.sending = step.sending
			s.spend(Training, 10, step.cores...)
		}
		got := *s.usage.utilization(nil).ByNode[0].TimeShares
		near := cmp.Comparer(func(a, b float64) bool { return max(a-b, b-a) < 0.015 })
		if !cmp.Equal(got, c.want, near) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// TestLateHeartbeats: heartbeats that a full link delivers in bunches change neither the peak nor the lane.
func TestLateHeartbeats(t *testing.T) {
	s := newLoadScript(t, 0)
	x := Member{Node: "n", Trainer: true, Cores: 1, Counters: Counters{Process: 1, At: s.now, Uptime: time.Hour}}
	s.members.add(x)
	s.Measure(x)
	s.enter(Training)
	for beat, began := 1, s.now; beat <= 32; beat++ {
		c := &x.Counters
		s.now = began.Add(time.Duration((beat+7)/8) * 2 * time.Second)
		c.At, c.Uptime, c.CPU, c.Sent = s.now, c.Uptime+time.Second/4, c.CPU+time.Second/8, c.Sent+250e3
		s.Measure(x)
	}
	if peak := s.usage.utilization(nil).BusiestLink.PeakRate; peak != 1e6 {
		t.Errorf("a peak of %d bytes per second", peak)
	}
	if got := s.usage.lanes().Nodes[0].Percents; !slices.Equal(got, slices.Repeat([][2]int{{50, 50}}, 16)) {
		t.Errorf("lane %v", got)
	}
}

// TestLanes: they cover all phases, begin when a node joins, end when it leaves, and outlast the job's data.
func TestLanes(t *testing.T) {
	s := newLoadScript(t, 2)
	s.spend(Fitting, 1, 2, 0)
	s.sending = []int64{1e6}
	s.spend(Training, 1, 0.5, 0)
	s.members.remove("n1")
	s.add(Member{Trainer: true, Cores: 2}, 3)
	s.sending = nil
	s.spend(Saving, 1, 0, 0, 1)
	s.enter(Done)
	s.now = s.now.Add(time.Hour)
	want := Lanes{Step: time.Second / 2, Nodes: []Lane{
		{Node: "n0", Percents: [][2]int{{100, 0}, {100, 0}, {25, 75}, {25, 75}, {0, 0}, {0, 0}}},
		{Node: "n1", Percents: make([][2]int, 4)},
		{Node: "n2", First: 4, Percents: [][2]int{{50, 0}, {50, 0}}}}}
	check := func(when string, m *Machine) {
		if diff := cmp.Diff(want, m.Timeline(s.now).Lanes); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}
	check("at the end", s.Machine)
	s.ReleaseData()
	check("without the data", s.Machine)
	check("after a restart", Ended("j", s.job, s.limits, s.State()))
}

// TestLanesAreBounded: of 100 nodes in a long job, the last 70 work most.
func TestLanesAreBounded(t *testing.T) {
	s, cores := newLoadScript(t, 100), make([]float64, 100)
	for i := range cores {
		cores[i] = float64(i) / 50
	}
	s.spend(Training, 500, cores...)
	l := s.usage.lanes()
	text, _ := json.Marshal(l)
	if len(l.Nodes) != maxLanes || l.Omitted != 30 || l.Step != 8*time.Second || len(text) > 40_000 {
		t.Fatalf("%d lanes without %d, in steps of %v and %d bytes", len(l.Nodes), l.Omitted, l.Step, len(text))
	}
	if first := l.Nodes[0]; first.Node != "n30" || !slices.Equal(first.Percents, slices.Repeat([][2]int{{30, 0}}, 63)) {
		t.Errorf("the first lane: %v", first)
	}
}
