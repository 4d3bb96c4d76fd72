package psserver

import (
	"context"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/net/rpc"
	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/memory"
	"parley/method/linear/newton"
	"parley/ps"
)

// limitedServer is a server with 20 MB, of which it may use 18, and a stream to it. Its process uses what its
// ranges do, or base if that is more.
type limitedServer struct {
	*Server
	t      *testing.T
	stream *stream
	base   atomic.Int64
	rounds map[param.JobID]param.Round
	reads  atomic.Bool // a job without ranges reads its data
	full   sync.Map    // why jobs were evicted
}

func newLimited(t *testing.T) *limitedServer {
	l := &limitedServer{Server: New(), t: t, rounds: map[param.JobID]param.Round{}}
	guard := memory.NewGuard(func() memory.Reading { return memory.Reading{Used: l.base.Load(), Limit: 20e6} })
	l.LimitMemory("s1", guard, func(job param.JobID, err error) { l.full.LoadOrStore(job, err) })
	t.Cleanup(guard.Watch(l))
	l.stream = open(t, serve(t, rpc.NewInProcess(), l.Server))
	return l
}

func (l *limitedServer) Holdings() (all []memory.Holding) {
	for job, bytes := range l.Bytes() {
		all = append(all, memory.Holding{Job: job, Parameters: bytes, Activity: memory.Steady})
	}
	if l.reads.Load() {
		all = append(all, memory.Holding{Job: "reads", Activity: memory.Growing})
	}
	return all
}

func (l *limitedServer) StopForMemory(job param.JobID, u memory.Usage) {
	l.StopGrowth(job, l.OutOfMemory(u, job, 0))
}

// create gives a job one range for one worker. It is sparse if it has more than 4 million keys.
func (l *limitedServer) create(job param.JobID, keys param.Key, width int) {
	s := spec(l.t, 0, 1)
	s.Span.Hi, s.Width = keys, width
	if err := l.Create(job, 0, ranges(s)); err != nil {
		l.t.Fatal(err)
	}
}

// push contributes to columns of a width that the job's earlier rounds have not had, and returns why it is refused.
func (l *limitedServer) push(job param.JobID, columns, width int) error {
	r := &wire.Request{Job: job, Term: 1, Round: l.rounds[job], Push: true, Values: make([]float32, columns*width), Rows: 1}
	for i := range columns {
		r.Offsets = append(r.Offsets, uint32(int(r.Round)*columns+i))
	}
	l.rounds[job]++
	l.stream.send(r)
	refused := l.stream.next().Refused
	if why, evicted := l.full.Load(job); evicted && param.KindOf(refused) == param.NotOwner {
		return why.(error)
	}
	return refused
}

func wantShortage(t *testing.T, err error, words ...string) {
	t.Helper()
	if param.KindOf(err) != param.Full {
		t.Fatalf("error %v, want one for lack of memory", err)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%q does not say %q", err, w)
		}
	}
}

// TestEviction: the job that grows beyond the limit loses its ranges, although another one is larger.
func TestEviction(t *testing.T) {
	for _, width := range []int{1, 16} {
		l := newLimited(t)
		l.create("steady", 2_500_000, 1)
		l.create("growing", 1<<23, width)
		var err error
		for err == nil && l.rounds["growing"] < 100 {
			if err := l.push("steady", 1, 1); err != nil {
				t.Fatal(err)
			}
			err = l.push("growing", 50_000/width, width)
		}
		wantShortage(t, err, "job growing is out of memory on parameter server s1", "take 8 MB", "other jobs take 10 MB", "18 MB of 20 MB", "data.hash.bits")
		l.Fence("growing", []param.RangeID{0}, nil, nil, func(_ []param.Round, err error) {
			if err == nil || !strings.Contains(err.Error(), "out of memory") {
				t.Errorf("a fence ends with %v", err)
			}
		})
		if err := l.push("steady", 10_000, 1); err != nil {
			t.Errorf("the other job: %v", err)
		}
		l.create("growing", 1<<23, width)
		if l.rounds["growing"] = 0; l.push("growing", 1, width) != nil {
			t.Error("new ranges of the job are refused")
		}
	}
}

// TestEvictionOfOne: no second job is evicted while the memory of the first is still in use, and small jobs never.
func TestEvictionOfOne(t *testing.T) {
	l := newLimited(t)
	l.create("large", 2_000_000, 1)
	l.create("medium", 1_000_000, 1)
	l.create("small", 200_000, 1)
	pushes := func(job param.JobID) (err error) {
		for i := 0; i < 2 && err == nil; i++ {
			l.memory.Wake()
			err = l.push(job, 1, 1)
		}
		return err
	}
	l.base.Store(l.memory.UsageFor(0).Used)
	pushes("small")
	l.base.Store(18.5e6)
	if small, medium := pushes("small"), pushes("medium"); small != nil || medium != nil {
		t.Fatalf("small: %v; medium: %v", small, medium)
	}
	wantShortage(t, pushes("large"), "job large")
	l.base.Store(19.9e6)
	if err := pushes("small"); err != nil {
		t.Fatal(err)
	}
	wantShortage(t, pushes("medium"), "job medium")
	l.reads.Store(true)
	l.base.Store(30e6)
	if err := pushes("small"); err != nil {
		t.Fatal(err)
	}
}

// TestFirstRoundOfProgram: a full-batch method is refused before it allocates the state for the keys of the data.
func TestFirstRoundOfProgram(t *testing.T) {
	l, s := newLimited(t), spec(t, 0, 1)
	program, err := newton.New(newton.Settings{L2: 1, Passes: 5, Tolerance: 0.01, Parts: 2, Solver: &param.NewtonSettings{Damped: true}})
	if err != nil {
		t.Fatal(err)
	}
	s.Span.Hi, s.Method = 1<<20, ps.OptimizerMethod{FullBatch: program.On(0, 1<<20)}
	if err := l.Create("j", 0, ranges(s)); err != nil {
		t.Fatal(err)
	}
	wantShortage(t, l.push("j", 500_000, 1), "take 0 MB and it needs")
}

// TestCopiesAskFirst: a checkpoint, a move or a replica that does not fit is refused, and the job goes on.
func TestCopiesAskFirst(t *testing.T) {
	l := newLimited(t)
	l.create("j", 2_500_000, 1)
	_, err := l.Snapshot("j", map[param.RangeID]param.Version{0: 0}, 0, func(param.RangeID, *ps.FrozenRange) { t.Error("it was copied") })
	wantShortage(t, err, "needs 10 MB more")
	_, err = l.Yield("j", 0)
	wantShortage(t, err)
	_, _, err = l.BeginReplica(t.Context(), "j", 0, ReplicaOptions{})
	wantShortage(t, err)
	if err := l.push("j", 1, 1); err != nil {
		t.Error(err)
	}
}

// TestReserve: what fits only alone waits for other reservations.
func TestReserve(t *testing.T) {
	l := newLimited(t)
	release, err := l.Reserve(t.Context(), "a", 10e6)
	if err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := l.Reserve(ended, "b", 10e6); err != context.Canceled {
		t.Errorf("beside another reservation: %v, want it to wait", err)
	}
	go release()
	if release, err = l.Reserve(t.Context(), "b", 10e6); err != nil {
		t.Fatal(err)
	}
	release()
	_, err = l.Reserve(t.Context(), "c", 19e6)
	wantShortage(t, err, "job c")
}

// TestDropFreesMemory: a server that has nothing else to do frees the ranges of a large job that has ended.
func TestDropFreesMemory(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	s, large, freed := New(), spec(t, 0, 1), make(chan struct{})
	large.Span.Hi, large.Dense = 1<<23, true
	r := ps.NewRange(large)
	runtime.AddCleanup(r, func(c chan struct{}) { close(c) }, freed)
	if err := s.Create("j", 0, []*ps.Range{r}); err != nil {
		t.Fatal(err)
	}
	s.Drop("j", "done")
	select {
	case <-freed:
	case <-time.After(30 * time.Second):
		t.Error("the range is still in memory")
	}
}
