package coordinator

import (
	"encoding/json"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

func TestStraggler(t *testing.T) {
	ms := time.Millisecond
	spent := func(rounds uint64, read, compute, wait time.Duration) param.WorkerTime {
		n := time.Duration(rounds)
		return param.WorkerTime{Rounds: rounds, Read: n * read, Compute: n * compute, Push: n * ms, Wait: n * wait, Pull: n * ms}
	}
	for name, c := range map[string]struct {
		workers []param.WorkerTime
		want    *Straggler // without Worker and Spent
		worker  param.Worker
	}{
		"nobody":              {nil, nil, 0},
		"alone":               {[]param.WorkerTime{spent(10, ms, 9*ms, 0)}, nil, 0},
		"alike":               {[]param.WorkerTime{spent(10, ms, 9*ms, 2*ms), spent(10, ms, 9*ms, 2*ms)}, nil, 0},
		"a little":            {[]param.WorkerTime{spent(10, ms, 97*ms, 2*ms), spent(10, ms, 95*ms, 4*ms)}, nil, 0},
		"computes long":       {[]param.WorkerTime{spent(10, ms, 4*ms, 8*ms), spent(20, ms, 12*ms, 0), spent(10, ms, 6*ms, 6*ms)}, &Straggler{Waited: 7 * ms, Share: 7.0 / 15, Excess: "compute"}, 1},
		"reads long":          {[]param.WorkerTime{spent(10, 9*ms, ms, 0), spent(10, ms, ms, 8*ms)}, &Straggler{Waited: 8 * ms, Share: 8.0 / 12, Excess: "read"}, 0},
		"one has not begun":   {[]param.WorkerTime{{}, spent(10, ms, 4*ms, 8*ms), spent(10, ms, 12*ms, 0)}, &Straggler{Waited: 8 * ms, Share: 8.0 / 15, Excess: "compute"}, 2},
		"only one has worked": {[]param.WorkerTime{{}, spent(10, ms, 4*ms, 8*ms)}, nil, 0},
	} {
		var x Timing
		for i, s := range c.workers {
			x.Workers = append(x.Workers, WorkerTiming{param.Worker(i), "n", s})
		}
		if c.want != nil {
			c.want.WorkerTiming = x.Workers[c.worker]
		}
		if d := cmp.Diff(c.want, x.Straggler()); d != "" {
			t.Errorf("%s:\n%s", name, d)
		}
	}
}

// TestTiming: what a worker spends counts over its assignments and over a rollback, once;
// news of it alone are no progress; and it is there after the job, and after a restart.
func TestTiming(t *testing.T) {
	f := start(t, parse(t), 2, 2)
	f.run(Training)
	f.settle()
	at := func(rounds uint64) param.WorkerTime {
		return param.WorkerTime{Rounds: rounds, Compute: time.Duration(rounds) * time.Second}
	}
	told := func(spent param.WorkerTime) {
		w := f.workers.all[1]
		f.Step(f.now, w.node, &parleyv1.JobProgress{Workers: []*parleyv1.WorkerStatus{{Worker: 1, Term: w.term, Round: w.status.Round, Spent: parleyv1.SpentOf(spent)}}})
	}
	moved := f.workers.all[1].lastProgress
	f.now = f.now.Add(time.Second)
	told(at(2))
	told(at(3)) // the last counts
	if f.workers.all[1].lastProgress != moved {
		t.Error("time that goes by is taken for progress")
	}
	f.ended(f.workers.all[1].node, 1, &parleyv1.WorkerEnd{Round: 4, Spent: parleyv1.SpentOf(at(4)), Fault: parleyv1.FaultOf(param.Errorf(param.Retryable, "a disk"))})
	f.settle()
	told(at(1))
	f.leave("s1")
	f.settle()
	told(at(2))
	if f.Phase() != Training || f.workers.all[1].state != assigned {
		t.Fatalf("phase %s, worker %+v", f.Phase(), f.workers.all[1])
	}
	node := f.workers.all[1].node
	check := func(m *Machine) {
		t.Helper()
		if got := m.Timing(); got.PerEpoch == 0 || len(got.Workers) != 4 || got.Workers[1] != (WorkerTiming{1, node, at(7)}) {
			t.Errorf("got %+v", got)
		}
	}
	check(f.Machine)
	if f.State().Timing != nil {
		t.Error("the state of a job that runs would be written all the time")
	}
	f.Stop(f.now, "enough")
	f.Stop(f.now, "enough")
	f.ReleaseData()
	check(f.Machine)
	f.ranges.status[0].Rows, f.ranges.status[0].Loss = 7, math.Inf(1)
	text, err := json.Marshal(f.State())
	if err != nil {
		t.Fatal(err)
	}
	var s PersistentState
	if err := json.Unmarshal(text, &s); err != nil {
		t.Fatal(err)
	}
	ended := Ended("j", f.job, f.limits, s)
	check(ended)
	if got, want := ended.Status(f.now.Add(time.Hour)), f.Status(f.now); !reflect.DeepEqual(got, want) || got.Rounds == 0 || got.Cause == "" {
		t.Errorf("after a restart its status is %+v, before %+v", got, want)
	}
}
