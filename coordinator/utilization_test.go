package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/param"
)

// loadScript plays a made-up course of a job. It sets the phases itself, and takes no steps.
type loadScript struct {
	*Machine
	nodes []Member // n0, n1 and so on
	// idleCores is the number of idle cores on each node's machine. The nodes do not know it while it is 0.
	idleCores float64
	sending   []int64 // the bytes per second of the first nodes; the others send 1,000
}

// newLoadScript has trainers of two cores, each with a process of its own.
func newLoadScript(t *testing.T, trainers int) *loadScript {
	s := &loadScript{Machine: New("j", parse(t), nil, DefaultLimits, time.Unix(100, 0))}
	for i := range trainers {
		s.add(Member{Trainer: true, Cores: 2}, uint64(i+1))
	}
	return s
}

// add adds a node whose process has been working and sending before.
func (s *loadScript) add(x Member, process uint64) {
	x.Node, x.Counters = param.NodeID(fmt.Sprint("n", len(s.nodes))), Counters{Process: process, At: s.now, CPU: time.Hour, Sent: 1e9}
	s.nodes = append(s.nodes, x)
	s.members.add(x)
	s.Measure(x)
}

// spend enters a phase for some seconds, in which the nodes keep the given cores busy.
func (s *loadScript) spend(phase Phase, seconds int, cores ...float64) {
	s.enter(phase)
	for range 4 * seconds {
		s.now = s.now.Add(time.Second / 4)
		for i, busy := range cores {
			c := &s.nodes[i].Counters
			rate := int64(1000)
			if i < len(s.sending) {
				rate = s.sending[i]
			}
			c.At, c.CPU, c.Sent = s.now, c.CPU+time.Duration(busy*float64(time.Second/4)), c.Sent+rate/4
			c.MachineIdle += time.Duration(s.idleCores * float64(time.Second/4))
			s.Measure(s.nodes[i])
		}
	}
}

// workersWith returns a worker for each of the first nodes, from its seconds of computing, transfers and waiting.
func workersWith(times ...[3]time.Duration) (all []WorkerTiming) {
	for i, x := range times {
		spent := param.WorkerTime{Rounds: 9, Compute: x[0] * time.Second, Push: x[1] * time.Second / 2, Pull: x[1] * time.Second / 2, Wait: x[2] * time.Second}
		all = append(all, WorkerTiming{Node: param.NodeID(fmt.Sprint("n", i)), Spent: spent})
	}
	return all
}

func TestBottleneck(t *testing.T) {
	computes, waits, sends := [3]time.Duration{9, 1, 0}, [3]time.Duration{2, 1, 7}, [3]time.Duration{3, 6, 1}
	reads := workersWith(computes, waits, waits)
	reads[0].Spent.Read, reads[0].Spent.Compute = 7*time.Second, 2*time.Second
	// These are the proportions of an fm on a rack, where the last node has fallen to a fifth of its speed.
	throttled := workersWith([3]time.Duration{5, 64, 123}, [3]time.Duration{5, 64, 123}, [3]time.Duration{39, 82, 2})
	throttled[0].Spent.Read, throttled[1].Spent.Read, throttled[2].Spent.Read = 26*time.Second, 26*time.Second, 96*time.Second
	for name, c := range map[string]struct {
		fitting, training int       // seconds; only n0 works on the fitting
		cores             []float64 // that are busy in training, on three trainers and a server
		workers           []WorkerTiming
		limitedBy, says   string
	}{
		"all trainers busy":      {1, 20, []float64{2, 1.9, 2, 0.1}, workersWith(computes, computes, computes), "", "95% busy"},
		"too short":              {1, 1, []float64{2, 0, 0, 0}, nil, "", "not run long enough"},
		"serial phase":           {10, 10, []float64{2, 2, 2, 0}, workersWith(computes, computes, computes), "phase", "The fitting phase limited the job: it took 50% of the time and left 67% of the trainers' cores idle; node n0 worked 100%"},
		"slow trainer":           {1, 10, []float64{0.4, 2, 0.4, 0}, workersWith(waits, computes, waits), "node", "Node n1 "},
		"trainer without a core": {1, 10, []float64{0.4, 0.4, 0.4, 0}, workersWith(waits, waits, computes), "node", "Node n2 "},
		"throttled trainer":      {1, 10, []float64{0.6, 0.6, 0.4, 0}, throttled, "node", "Node n2 "},
		"slow server":            {1, 10, []float64{0.6, 0.6, 0.6, 2}, workersWith(sends, sends, sends), "node", "Node n3 "},
		"round trips":            {1, 10, []float64{0.6, 0.6, 0.6, 0.2}, workersWith(sends, sends, sends), "network", "at least 60% of the time on the round trips"},
		"rows on a slow link":    {1, 10, []float64{0.1, 0.1, 0.1, 0}, reads, "network", "sent 1.0 times the mean, at up to 16 Mbit/s; use faster links"},
		"parsing on one core":    {1, 10, []float64{1, 1, 1, 0}, reads, "phase", "The training phase"},
		"nobody computes":        {1, 10, []float64{0.1, 0.1, 0.1, 0}, workersWith(waits, waits, waits), "phase", "no node computed"},
		"one worker":             {1, 10, []float64{2, 0, 0, 0}, workersWith(computes), "phase", "run.workers"},
		"a core of two each":     {1, 10, []float64{1, 1, 1, 0}, workersWith(computes, computes, computes), "phase", "The training phase"},
	} {
		s := newLoadScript(t, 3)
		s.add(Member{Server: true, Cores: 2}, 9)
		s.spend(Fitting, c.fitting, 2, 0, 0, 0)
		if name == "rows on a slow link" {
			s.sending = []int64{2e6, 2e6, 2e6, 2e6}
		}
		s.spend(Training, c.training, c.cores...)
		if u := s.usage.utilization(c.workers); u.LimitedBy != c.limitedBy || !strings.Contains(u.Summary, c.says) {
			t.Errorf("%s: limited by %q: %s", name, u.LimitedBy, u.Summary)
		}
	}
}

// TestSlowedNode: a node is still named after it has handed over its rows, for which the others have waited.
func TestSlowedNode(t *testing.T) {
	s, sends := newLoadScript(t, 3), [3]time.Duration{3, 6, 1}
	s.spend(Training, 10, 1, 0.4, 1)
	s.members.find("n1").speed = 0.2
	if u := s.usage.utilization(workersWith(sends, sends, sends)); u.LimitedBy != "network" {
		t.Errorf("n1 was only late at reading, but: %s", u.Summary)
	}
	s.members.find("n1").latestSpeed = 0.2
	if u := s.usage.utilization(workersWith(sends, sends, sends)); u.LimitedBy != "node" || !strings.Contains(u.Summary, "Node n1 ") {
		t.Errorf("limited by %q: %s", u.LimitedBy, u.Summary)
	}
}

// TestOverloadedMachines: nodes that wait for a core look as if they waited for the network, unless their machines are
// known to have no idle cores.
func TestOverloadedMachines(t *testing.T) {
	sends := [3]time.Duration{3, 6, 1}
	for _, c := range []struct {
		trainers  int
		idleCores float64
		says      string
	}{
		{3, 0.2, "Other processes limited the job: in the training phase they had 68%"},
		{3, 1.4, "The network"},
		{3, 0, "The network"},
		{1, 0.2, "Other processes"},
		{1, 1.6, "check the storage and other programs on this machine"},
	} {
		s := newLoadScript(t, c.trainers)
		s.idleCores = c.idleCores
		if c.idleCores == 0.2 { // on overloaded machines, some node is always found slow
			s.members[0].speed, s.members[0].latestSpeed = 0.2, 0.2
		}
		s.spend(Training, 10, []float64{0.4, 0.4, 0.4}[:c.trainers]...)
		if u := s.usage.utilization(workersWith(sends, sends, sends)[:c.trainers]); !strings.Contains(u.Summary, c.says) {
			t.Errorf("%d trainers, %g idle cores: %s", c.trainers, c.idleCores, u.Summary)
		}
	}
}

// Other processes are blamed only for the cores that they had. The rest of the idle time is the phase's own.
func TestOtherProcessesCountOnce(t *testing.T) {
	s := newLoadScript(t, 1)
	if s.job.Method().FullBatch() {
		t.Fatal("the test needs a mini-batch method")
	}
	s.idleCores = 0.4
	s.spend(Training, 10, 0.4)
	summary := s.usage.utilization(workersWith([3]time.Duration{3, 6, 1})).Summary
	if !strings.HasPrefix(summary, otherProcesses) || !strings.Contains(summary, "The training phase cost another") {
		t.Error(summary)
	}
}

// TestUtilization has a wait before the job, a node that only coordinates, one that leaves, one that joins, a phase
// that comes twice, and an end after the last heartbeat.
func TestUtilization(t *testing.T) {
	s := newLoadScript(t, 2)
	s.add(Member{Cores: 8}, 3)
	s.spend(Waiting, 60, 2, 2, 2)
	if u := s.usage.utilization(nil); u != nil {
		t.Errorf("before the job began: %+v", u)
	}
	s.spend(Training, 4, 2, 1, 4)
	s.members.remove("n1")
	s.spend(Evaluating, 2, 1, 2, 4)
	s.add(Member{Trainer: true, Cores: 0.5}, 4)
	s.spend(Training, 3, 2, 2, 4, 0.5)
	s.now = s.now.Add(time.Second)
	s.enter(Done)
	s.now = s.now.Add(time.Hour)
	shares := func(computing, transferring, waiting float64) *artifact.TimeShares {
		return &artifact.TimeShares{Computing: computing, Transferring: transferring, Waiting: waiting}
	}
	want := &artifact.Utilization{
		Load: artifact.Load{Seconds: 10, BusyCores: 2.4, Cores: 3, BusyNodes: 1.5, Nodes: 1.8},
		Phases: []artifact.PhaseLoad{
			{Phase: "training", Load: artifact.Load{Seconds: 8, BusyCores: 2.75, Cores: 3.25, BusyNodes: 1.75, Nodes: 2}},
			{Phase: "evaluating", Load: artifact.Load{Seconds: 2, BusyCores: 1, Cores: 2, BusyNodes: 0.5, Nodes: 1}}},
		ByNode: []artifact.NodeUse{
			{Node: "n0", Cores: 2, Busy: 0.9, Sent: 9000, TimeShares: shares(0.9, 0, 0.1)},
			{Node: "n1", Cores: 2, Busy: 0.5, Sent: 4000, TimeShares: shares(0.5, 0, 0.5)},
			{Node: "n2", Cores: 8, Busy: 0.5, Sent: 9000, TimeShares: shares(0.5, 0, 0.5)},
			{Node: "n3", Cores: 0.5, Busy: 1, Sent: 3000, TimeShares: shares(1, 0, 0)}},
		BusiestLink: &artifact.LinkUse{Node: "n0", Direction: "sent", Bytes: 9000, Ratio: 1.688, PeakRate: 1000},
		Summary: "The processors limited the job: the trainers were 80% busy; more or faster cores would shorten it. " +
			"The training phase cost another 12% of the time.",
	}
	if diff := cmp.Diff(want, s.Timing().Utilization); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(want, Ended("j", s.job, s.limits, s.State()).Timing().Utilization); diff != "" {
		t.Errorf("after a restart (-want +got):\n%s", diff)
	}
}

// TestSharedProcess: the nodes of a local run count once, and have no network between them.
func TestSharedProcess(t *testing.T) {
	s := newLoadScript(t, 0)
	for _, x := range []Member{{Cores: 4}, {Server: true, Cores: 4}, {Trainer: true, Cores: 4}} {
		s.add(x, 7)
	}
	s.spend(Training, 5, 1, 1, 1)
	u := s.usage.utilization(workersWith([3]time.Duration{1, 9, 0}))
	if want := (artifact.Load{Seconds: 5, BusyCores: 1, Cores: 4, BusyNodes: 0.25, Nodes: 1}); u.Load != want || len(u.ByNode) != 1 || u.LimitedBy != "phase" {
		t.Errorf("%+v", u)
	}
}

// TestUtilizationAfterRestart: a new coordinator reports what it has seen itself, and says from when.
func TestUtilizationAfterRestart(t *testing.T) {
	s := newLoadScript(t, 1)
	s.spend(Fitting, 30, 2)
	s.Machine, s.nodes = s.Restart(s.now), nil
	s.add(Member{Trainer: true, Cores: 2}, 1)
	s.spend(Fitting, 4, 1)
	if u := s.usage.utilization(nil); u.From != 30 || u.Seconds != 4 || u.BusyCores != 1 {
		t.Errorf("%+v", u)
	}
}

// TestReadingAfterLastStep: a heartbeat does not advance the machine's time, so a reading can be the only thing that has
// happened since the first phase began. The means must not be divided by a time of 0.
func TestReadingAfterLastStep(t *testing.T) {
	s := newLoadScript(t, 1)
	s.enter(Scanning)
	c := &s.nodes[0].Counters
	c.At, c.CPU = s.now.Add(time.Second), c.CPU+time.Second
	s.Measure(s.nodes[0])
	if got, want := s.usage.utilization(nil).Load, (artifact.Load{Seconds: 1, BusyCores: 1, Cores: 2, BusyNodes: 0.5, Nodes: 1}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
