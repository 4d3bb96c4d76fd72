package coordinator

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
)

func fullBatchJob(t *testing.T) *job.Job {
	t.Helper()
	const text = "{data: {train: /none}, model: {kind: linear}, optimizer: {kind: lbfgs}, output: /none}"
	j, err := job.Parse("job.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// replay gives a machine the heartbeats that a coordinator has received during a job on experiments/speedup/rack.py.
// testdata/rack/README.md has the commands, and the format.
func replay(t *testing.T, name string, edits ...func(*Machine)) *artifact.Utilization {
	t.Helper()
	file, err := os.Open("testdata/rack/" + name + ".txt.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Unix(100, 0)
	m := New("j", fullBatchJob(t), nil, DefaultLimits, began)
	var workers []WorkerTiming
	for lines := bufio.NewScanner(text); lines.Scan(); {
		kind, rest, _ := strings.Cut(lines.Text(), " ")
		scan := func(into ...any) {
			if _, err := fmt.Sscan(rest, into...); err != nil {
				t.Fatalf("%s: %v", lines.Text(), err)
			}
		}
		const ms = time.Millisecond
		var x Member
		var at time.Duration
		switch c := &x.Counters; kind {
		case "node":
			scan(&x.Node, &x.Cores, &x.Trainer, &x.Server)
			c.Process = uint64(len(m.members) + 1)
			m.members.add(x)
		case "phase":
			var phase Phase
			scan(&at, &phase)
			m.now = began.Add(at * ms)
			m.enter(phase)
		case "beat":
			scan(&at, &x.Node, &c.Uptime, &c.CPU, &c.Sent, &c.Received, &c.MachineIdle)
			known := m.members.find(x.Node).Member
			c.Process, c.At = known.Counters.Process, began.Add(at*ms)
			c.Uptime, c.CPU, c.MachineIdle = c.Uptime*ms, c.CPU*ms, c.MachineIdle*ms
			known.Counters = *c
			m.Measure(known)
		case "speed":
			var speed, latest float64
			scan(&x.Node, &speed, &latest)
			m.members.find(x.Node).speed, m.members.find(x.Node).latestSpeed = speed, latest
		case "range":
			scan(&x.Node)
			m.ranges.servers = append(m.ranges.servers, x.Node)
		case "worker":
			var s param.WorkerTime
			scan(&x.Node, &s.Read, &s.Compute, &s.Push, &s.Wait, &s.Pull)
			workers = append(workers, WorkerTiming{Node: x.Node, Spent: s})
		}
	}
	for _, edit := range edits {
		edit(m)
	}
	return m.usage.utilization(workers)
}

// TestFailuresAreNamed: the wait for a silent node counts too, and is not blamed on the links or the job's settings.
func TestFailuresAreNamed(t *testing.T) {
	u := replay(t, "links", func(m *Machine) {
		at := func(seconds int64) time.Time { return time.Unix(100+seconds, 0) }
		m.recovery.endStall(at(10), 7, 99)
		m.recovery.endStall(at(22), 7, 99)
		m.recovery.beginStall(at(23))
		m.recovery.extendStall(8)
		m.recovery.endStall(at(30), 0, 99)
		m.recovery.endStall(at(410), 8, 99)
	})
	if !strings.HasPrefix(u.Summary, "Failures limited the job") || !strings.Contains(u.Summary, "for 400 s") {
		t.Error(u.Summary)
	}
}

// TestRecordedRacks: the summary names the limit that each rack was built with.
func TestRecordedRacks(t *testing.T) {
	for _, c := range []struct {
		name, limitedBy, says string
		mbits                 float64 // of the links, if they were filled
	}{
		{"links", "network", "; use faster links.", 10},
		{"links-lsi", "network", "; use faster links.", 20},
		{"processors", "", "The processors limited the job", 0},
		{"slow", "node", "Node n2 limited the job", 0},
		{"unequal", "", "The processors limited the job", 0}, // the small node gets no workers, and holds up nobody
		{"one-link", "network", "; set run.ranges to 4, so that", 100},
		{"processors-lsi", "", "The processors limited the job", 0},
	} {
		u := replay(t, c.name)
		t.Logf("%s: %s", c.name, u.Summary)
		if u.LimitedBy != c.limitedBy || !strings.Contains(u.Summary, c.says) {
			t.Errorf("%s: limited by %q: %s", c.name, u.LimitedBy, u.Summary)
		}
		if c.limitedBy == "" && strings.Contains(u.Summary, "network") {
			t.Errorf("%s has fast links, but: %s", c.name, u.Summary)
		}
		if peak := float64(u.BusiestLink.PeakRate) * 8 / 1e6; c.mbits > 0 && (peak < 0.9*c.mbits || peak > 1.3*c.mbits) {
			t.Errorf("%s: links of %g Mbit/s have reached %.1f", c.name, c.mbits, peak)
		}
		for _, n := range u.ByNode {
			if math.Abs(n.Computing+n.Transferring+n.Waiting-1) > 1e-9 || min(n.Computing, n.Transferring, n.Waiting) < 0 {
				t.Errorf("%s: node %s has the shares %+v", c.name, n.Node, n.TimeShares)
			}
		}
	}
}

// TestAdviceFitsTheCluster: the link of n0 carries five times as much as each of the others.
func TestAdviceFitsTheCluster(t *testing.T) {
	type nodes = []param.NodeID
	for name, c := range map[string]struct {
		fullBatch      bool
		servers, limit int
		ranges         nodes
		advice         string
	}{
		"one server":        {true, 1, 0, nodes{"n0"}, "give the trainers the role ps too, so that they share the parameters."},
		"and one range":     {false, 1, 0, nodes{"n0"}, "role ps too, and set run.ranges to 4, or raise run.batch for fewer rounds."},
		"too few ranges":    {true, 4, 0, nodes{"n0"}, "; set run.ranges to 4, so that more servers share the parameters."},
		"a limit":           {true, 4, 1, nodes{"n0", "n0"}, "; raise the job's limit on servers (run.max_servers)."},
		"all hold a range":  {true, 4, 0, nodes{"n0", "n1", "n2", "n3"}, "; give that node a faster link."},
		"n0 holds no range": {true, 4, 0, nodes{"n1"}, "; give that node a faster link."},
	} {
		s := newLoadScript(t, 0)
		if c.fullBatch {
			s.job = fullBatchJob(t)
		}
		for i := range 4 {
			s.add(Member{Trainer: true, Server: i < c.servers, Cores: 2}, uint64(i+1))
		}
		s.ranges.servers, s.placement.bounds.Servers, s.sending = c.ranges, c.limit, []int64{5e6, 1e6, 1e6, 1e6}
		s.spend(Training, 10, 0.4, 0.4, 0.4, 0.4)
		u := s.usage.utilization(nil)
		if u.LimitedBy != "network" || !strings.HasSuffix(u.Summary, c.advice) ||
			!strings.Contains(u.Summary, "node, n0, sent 2.5 times the mean, at up to 40 Mbit/s") {
			t.Errorf("%s: limited by %q: %s", name, u.LimitedBy, u.Summary)
		}
	}
}
