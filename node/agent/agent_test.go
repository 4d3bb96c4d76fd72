package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/memory"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psserver"
)

func TestMain(m *testing.M) {
	_ = rpc.Unpack(rpc.Pack(""), new(string)) // what packs must not be made in a bubble
	goleak.VerifyTestMain(m)
}

// coordinator is the other end of an agent's session, as the test plays it.
type coordinator struct {
	parleyv1.UnimplementedControlServer
	refuses  atomic.Bool // it runs another release
	mu       sync.Mutex
	deaf     bool // acknowledges nothing
	sessions []*seen
}

// seen is one session, seen by the coordinator.
type seen struct {
	stream grpc.BidiStreamingServer[parleyv1.AgentMessage, parleyv1.CoordinatorMessage]
	hang   chan struct{} // closed to end it
	got    []*parleyv1.AgentMessage
}

func (c *coordinator) Session(stream grpc.BidiStreamingServer[parleyv1.AgentMessage, parleyv1.CoordinatorMessage]) error {
	if c.refuses.Load() {
		return protocol.Check(protocol.Build{Release: "9.0.0"}, protocol.Own)
	}
	s := &seen{stream: stream, hang: make(chan struct{})}
	c.mu.Lock()
	c.sessions = append(c.sessions, s)
	c.mu.Unlock()
	ended := make(chan error, 1)
	go func() {
		for {
			m, err := stream.Recv()
			if err != nil {
				ended <- err
				return
			}
			c.mu.Lock()
			s.got = append(s.got, m)
			deaf := c.deaf
			c.mu.Unlock()
			if h := m.GetHeartbeat(); h != nil && !deaf {
				stream.Send(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Ack{Ack: &parleyv1.HeartbeatAck{Sequence: h.GetSequence()}}})
			}
		}
	}()
	stream.Send(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Welcome{Welcome: &parleyv1.Welcome{Node: "c"}}})
	select {
	case err := <-ended:
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	case <-s.hang:
		return param.Errorf(param.Stale, "lease ended")
	}
}

// count returns how many sessions there were.
func (c *coordinator) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.sessions)
}

// world is an agent in a bubble with its coordinator.
type world struct {
	t      *testing.T
	coord  *coordinator
	agent  *Agent
	ranges *psserver.Server
	used   atomic.Int64 // the memory of the node, of 1 GiB
}

func inBubble(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := rpc.NewInProcess()
		listener, err := network.Listen("c:1")
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, coord: &coordinator{}, ranges: psserver.New()}
		server := rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){
			func(r grpc.ServiceRegistrar) { parleyv1.RegisterControlServer(r, w.coord) }}})
		w.agent = New(Config{Node: "a", Label: "red", Roles: []string{"ps", "trainer"}, Bind: "a:1", DataDir: t.TempDir(), Network: network,
			Store: func() string { return "" }, Replaced: func(string) bool { return false },
			Resources: func() *parleyv1.Resources { return nil }, Counters: func() *parleyv1.Counters { return nil },
			Model:  func(_ context.Context, dir, _ string) (string, func(), error) { return dir, func() {}, nil },
			Ranges: w.ranges, Library: NewDatasetCache(), Memory: memory.NewGuard(func() memory.Reading { return memory.Reading{Used: w.used.Load(), Limit: 1 << 30} }), Coordinator: func() string { return "c:1" }, Logger: slog.New(slog.DiscardHandler)})
		ctx, cancel := context.WithCancel(context.Background())
		var group sync.WaitGroup
		group.Go(func() { server.Run(ctx) })
		group.Go(func() { w.agent.Run(ctx) })
		defer group.Wait()
		defer cancel()
		<-w.agent.Registered()
		synctest.Wait()
		f(t, w)
	})
}

func (w *world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// session returns the one that lasts.
func (w *world) session() *seen {
	w.coord.mu.Lock()
	defer w.coord.mu.Unlock()
	return w.coord.sessions[len(w.coord.sessions)-1]
}

// order sends an order and returns what is told for it at once, but for
// heartbeats.
func (w *world) order(m *parleyv1.CoordinatorMessage) (told []*parleyv1.AgentMessage) {
	w.t.Helper()
	s := w.session()
	w.coord.mu.Lock()
	before := len(s.got)
	w.coord.mu.Unlock()
	if err := s.stream.Send(m); err != nil {
		w.t.Fatal(err)
	}
	w.pass(10 * time.Millisecond)
	w.coord.mu.Lock()
	defer w.coord.mu.Unlock()
	for _, m := range s.got[before:] {
		if m.GetHeartbeat() == nil {
			told = append(told, m)
		}
	}
	return told
}

// rejects checks that an order is answered once, with a fault of the kind.
func (w *world) refuses(name string, kind param.ErrorKind, m *parleyv1.CoordinatorMessage) {
	w.t.Helper()
	told := w.order(m)
	if len(told) != 1 {
		w.t.Errorf("%s: answers %v", name, told)
		return
	}
	var f *parleyv1.Fault
	switch b := told[0].GetBody().(type) {
	case *parleyv1.AgentMessage_Scanned:
		f = b.Scanned.GetFault()
	case *parleyv1.AgentMessage_Prepared:
		f = b.Prepared.GetFault()
	case *parleyv1.AgentMessage_Created:
		f = b.Created.GetFault()
	case *parleyv1.AgentMessage_Fenced:
		f = b.Fenced.GetFault()
	case *parleyv1.AgentMessage_WorkerEnd:
		f = b.WorkerEnd.GetFault()
	case *parleyv1.AgentMessage_Evaluated:
		f = b.Evaluated.GetFault()
	case *parleyv1.AgentMessage_Saved:
		f = b.Saved.GetFault()
	}
	if f == nil || param.ErrorKind(f.GetKind()) != kind {
		w.t.Errorf("%s: answer %v, want a fault of kind %v", name, told[0], kind)
	}
}

func create(id string, ranges ...*parleyv1.Range) *parleyv1.CoordinatorMessage {
	j, err := job.Parse("job.yaml", []byte("name: x\ndata: {train: {path: /none}}\nmodel: {kind: linear}\nrun: {workers: 2}\noutput: /none\n"), nil)
	if err != nil {
		panic(err)
	}
	return &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Create{Create: &parleyv1.Create{Job: id, Spec: j.Canonical(), PerTally: 1, Ranges: ranges}}}
}

// TestTooLarge: a node rejects parameters that it has no memory for, and takes no more for them.
func TestTooLarge(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		large := create("j", &parleyv1.Range{Lo: 0, Hi: 1 << 28, Width: 1, Dense: true})
		w.refuses("parameters of 7 GB", param.Full, large)
		if told := w.order(large); !strings.Contains(told[0].GetCreated().GetFault().GetMessage(), "job j is out of memory on parameter server a: its parameters there take 0 MB and it needs 7516 MB more") {
			t.Errorf("it says %v", told[0])
		}
	})
}

// TestSession registers, beats, and is heard.
func TestSession(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.pass(time.Minute)
		if n := w.coord.count(); n != 1 || !w.agent.InSession() {
			t.Fatalf("%d sessions", n)
		}
		s := w.session()
		w.coord.mu.Lock()
		defer w.coord.mu.Unlock()
		if h := s.got[0].GetHello(); h.GetNode() != "a" || h.GetLabel() != "red" || h.GetBind() != "a:1" || len(h.GetRoles()) != 2 {
			t.Errorf("first message %v", s.got[0])
		}
		if n := len(s.got); n < 58 || n > 70 { // one a second, as it has no work
			t.Errorf("%d messages in a minute", n)
		}
	})
}

// TestRanges makes, fences and drops ranges, and tells of them.
func TestRanges(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		if told := w.order(create("j", &parleyv1.Range{Range: 0, Lo: 0, Hi: 5, Width: 1}, &parleyv1.Range{Range: 2, Lo: 9, Hi: 12, Width: 1})); len(told) != 1 || told[0].GetCreated() == nil || told[0].GetCreated().GetFault() != nil {
			t.Fatalf("answers %v", told)
		}
		told := w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Fence{Fence: &parleyv1.FenceOrder{Job: "j", Ranges: []param.RangeID{0, 2}, Fences: []*parleyv1.Fence{{Worker: 1, Term: 3}}}}})
		if len(told) != 1 || len(told[0].GetFenced().GetFences()) != 1 || told[0].GetFenced().GetFences()[0].GetTerm() != 3 {
			t.Errorf("answers %v", told)
		}
		s := w.session()
		w.coord.mu.Lock()
		before := len(s.got)
		w.coord.mu.Unlock()
		w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Poll{Poll: &parleyv1.Poll{}}})
		w.coord.mu.Lock()
		beats := s.got[before:]
		var ranges []*parleyv1.RangeStatus
		if len(beats) > 0 {
			ranges = beats[0].GetHeartbeat().GetJobs()["j"].GetRanges()
		}
		if len(ranges) != 2 || len(ranges[0].GetMissing()) != 2 {
			t.Errorf("after Poll: %v", beats)
		}
		w.coord.mu.Unlock()
		w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{Job: "j", Reason: "done"}}})
		if n := len(w.ranges.Status()); n != 0 {
			t.Errorf("%d ranges after the end", n)
		}
		w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{Job: "j"}}}) // again
	})
}

// TestRefusals: what cannot be done is answered, and takes nobody down.
func TestRefusals(t *testing.T) {
	path := t.TempDir() + "/none"
	inBubble(t, func(t *testing.T, w *world) {
		j, err := job.Parse("job.yaml", []byte("name: x\ndata: {train: {path: "+path+"}}\nmodel: {kind: linear}\noutput: /none\n"), nil)
		if err != nil {
			t.Fatal(err)
		}
		w.refuses("no span", param.Invalid, create("j", &parleyv1.Range{Range: 0, Lo: 5, Hi: 5, Width: 1}))
		w.refuses("turned span", param.Invalid, create("j", &parleyv1.Range{Range: 0, Lo: 6, Hi: 5, Width: 1}))
		w.refuses("huge span", param.Invalid, create("j", &parleyv1.Range{Range: 0, Lo: 0, Hi: math.MaxUint64, Width: 1}))
		w.refuses("twice", param.Invalid, create("j", &parleyv1.Range{Hi: 5, Width: 1}, &parleyv1.Range{Hi: 5, Width: 1}))
		never := create("j", &parleyv1.Range{Hi: 5, Width: 1})
		never.GetCreate().PerTally = 0
		w.refuses("no tallies", param.Invalid, never)
		odd := create("j", &parleyv1.Range{Hi: 5, Width: 1})
		odd.GetCreate().Spec = []byte("{")
		w.refuses("no job", param.Invalid, odd)
		w.refuses("fence of nothing", param.NotOwner, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Fence{Fence: &parleyv1.FenceOrder{Job: "j", Ranges: []param.RangeID{0}, Fences: []*parleyv1.Fence{{}}}}})
		w.refuses("assign before prepare", param.NotOwner, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Assign{Assign: &parleyv1.Assign{Job: "j", Workers: []*parleyv1.Assignment{{Worker: 1, Term: 1}}}}})
		w.refuses("evaluate before prepare", param.NotOwner, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Evaluate{Evaluate: &parleyv1.Evaluate{Job: "j", Units: []*parleyv1.Unit{{Set: "train"}}}}})
		w.refuses("save of no model", param.Invalid, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Save{Save: &parleyv1.Save{Job: "j", Model: []byte("{")}}})
		model, _ := json.Marshal(artifact.Model{Kind: "linear", Job: j.Canonical()})
		w.refuses("save without ranges", param.Invalid, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Save{Save: &parleyv1.Save{Job: "j", Model: model}}})
		w.refuses("scan of no job", param.Invalid, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Scan{Scan: &parleyv1.Scan{Job: "j", Spec: []byte("{}")}}})
		w.refuses("scan of no file", param.Invalid, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Scan{Scan: &parleyv1.Scan{Job: "j", Spec: j.Canonical()}}})
		w.refuses("prepare of no job", param.Invalid, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Prepare{Prepare: &parleyv1.Prepare{Job: "j"}}})
		w.refuses("prepare of no file", param.Invalid, &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Prepare{Prepare: &parleyv1.Prepare{Job: "j", Spec: j.Canonical()}}})
		for name, m := range map[string]*parleyv1.CoordinatorMessage{
			"nothing": {},
			"release": {Body: &parleyv1.CoordinatorMessage_Release{Release: &parleyv1.Release{Job: "j", Workers: []*parleyv1.Assignment{{Worker: 1}}}}},
			"end":     {Body: &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{Job: "unknown"}}},
		} {
			if told := w.order(m); len(told) != 0 {
				t.Errorf("%s: answers %v", name, told)
			}
		}
		if n := w.coord.count(); n != 1 || len(w.ranges.Status()) != 0 {
			t.Errorf("%d sessions, ranges %v", n, w.ranges.Status())
		}
	})
}

// TestSavedAgain: a coordinator that was restarted asks for the model again.
func TestSavedAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		listener, err := w.agent.config.Network.Listen("a:1")
		if err != nil {
			t.Fatal(err)
		}
		server := rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){
			func(r grpc.ServiceRegistrar) { psserver.Register(r, w.ranges) }}})
		ended := make(chan error, 1)
		go func() { ended <- server.Run(context.Background()) }()
		defer func() {
			server.Kill()
			<-ended
		}()
		ranges := create("j", &parleyv1.Range{Hi: 5, Width: 1})
		w.order(ranges)
		model := rpc.Pack(artifact.Model{Kind: "linear", Columns: 4, Job: ranges.GetCreate().GetSpec(),
			Tensors: []artifact.Tensor{{Name: "bias", DType: artifact.Float32, Shape: []int64{1}}, {Name: "weights", DType: artifact.Float32, Shape: []int64{4}}}})
		for range 2 {
			told := w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Save{Save: &parleyv1.Save{Job: "j", Model: model, Files: rpc.PackFiles(nil), Ranges: []string{"a:1"}}}})
			if len(told) != 1 || told[0].GetSaved() == nil || told[0].GetSaved().GetFault() != nil {
				t.Errorf("answers %v", told)
			}
		}
	})
}

// TestForget removes the model of a job, and nothing else.
func TestForget(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		here := func(name string) bool {
			_, err := os.Stat(filepath.Join(w.agent.config.DataDir, name))
			return err == nil
		}
		for _, name := range []string{"jobs/j/model", "jobs/k/model", "other"} {
			if err := os.MkdirAll(filepath.Join(w.agent.config.DataDir, name), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		for _, id := range []string{"j", "", ".", "..", "../other", "unknown"} {
			w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Forget{Forget: &parleyv1.Forget{Job: id}}})
		}
		w.agent.group.Wait()
		if here("jobs/j") || !here("jobs/k/model") || !here("other") {
			t.Errorf("left: j %v, k %v, other %v", here("jobs/j"), here("jobs/k/model"), here("other"))
		}
	})
}

// TestPrepare checks the servers against the plan.
func TestPrepare(t *testing.T) {
	path := writeRows(t)
	inBubble(t, func(t *testing.T, w *world) {
		j, err := job.Parse("job.yaml", []byte("name: x\ndata: {train: {path: "+path+"}}\nmodel: {kind: linear}\nrun: {ranges: 2}\noutput: /none\n"), nil)
		if err != nil {
			t.Fatal(err)
		}
		told := w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Scan{Scan: &parleyv1.Scan{Job: "j", Spec: j.Canonical()}}})
		for range 50 { // files are read by the real clock
			if len(told) > 0 {
				break
			}
			told = w.order(&parleyv1.CoordinatorMessage{})
		}
		if len(told) != 1 || told[0].GetScanned().GetFault() != nil {
			t.Fatalf("answers %v", told)
		}
		var m plan.Manifest
		if err := rpc.Unpack(told[0].GetScanned().GetTrain(), &m); err != nil {
			t.Fatal(err)
		}
		m.Columns = 3 // as the fit finds
		train := rpc.Pack(m)
		prepare := func(train []byte, ranges ...string) *parleyv1.CoordinatorMessage {
			return &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Prepare{Prepare: &parleyv1.Prepare{Job: "j", Spec: j.Canonical(), Train: train, Ranges: ranges}}}
		}
		w.refuses("no servers", param.Invalid, prepare(train))
		w.refuses("one server", param.Invalid, prepare(train, "a:1"))
		w.refuses("no manifest", param.Invalid, prepare(nil, "a:1", "a:1"))
		m.SHA256, m.Splits[0].File = "", 9
		wrong := rpc.Pack(m)
		w.refuses("another's manifest", param.Invalid, prepare(wrong, "a:1", "a:1"))
		if told := w.order(prepare(train, "a:1", "a:1")); len(told) != 1 || told[0].GetPrepared().GetFault() != nil {
			t.Errorf("answers %v", told)
		}
		// Nobody serves at a:1: an evaluation and a worker wait for it to come back, or
		// for another server.
		if told := w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Evaluate{Evaluate: &parleyv1.Evaluate{Job: "j", Units: []*parleyv1.Unit{{Set: "train"}}}}}); len(told) != 0 {
			t.Errorf("answers %v", told)
		}
		if told := w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Assign{Assign: &parleyv1.Assign{Job: "j", Workers: []*parleyv1.Assignment{{Worker: 1, Term: 1}}}}}); len(told) != 0 {
			t.Errorf("answers %v", told)
		}
		if told := w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{Job: "j"}}}); len(told) != 0 {
			t.Errorf("answers %v", told)
		}
		l := w.agent.config.Library
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.mu.entries) != 0 {
			t.Error("the data is open after the end")
		}
	})
}

// TestSessionEnds: when the coordinator takes the lease, is silent or is gone, the
// agent registers anew and says what it has; the work ends when the coordinator says
// so, or when there is none for long.
func TestSessionEnds(t *testing.T) {
	for _, c := range []struct {
		name   string
		end    func(w *world)
		within time.Duration
	}{
		{"its lease", func(w *world) { close(w.session().hang) }, time.Second},
		{"silence", func(w *world) { w.coord.mu.Lock(); w.coord.deaf = true; w.coord.mu.Unlock() }, coordinatorAge + time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				w.order(create("j", &parleyv1.Range{Hi: 5, Width: 1}))
				if len(w.ranges.Status()) != 1 {
					t.Fatal("no range")
				}
				w.agent.queueRejection(&parleyv1.Refused{Job: "j", Message: "later"})
				c.end(w)
				w.pass(c.within)
				if n := w.coord.count(); n != 2 || len(w.ranges.Status()) != 1 {
					t.Fatalf("%d sessions, %d ranges", n, len(w.ranges.Status()))
				}
				s := w.session()
				w.coord.mu.Lock()
				holds := s.got[0].GetHello().GetHolds()
				w.coord.mu.Unlock()
				if len(holds) != 1 || holds[0].GetJob() != "j" || len(holds[0].GetRanges()) != 1 {
					t.Errorf("the agent says that it has %v", holds)
				}
				w.order(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{Job: "j", Disowned: true}}})
				if len(w.ranges.Status()) != 0 {
					t.Error("the range is still there")
				}
			})
		})
	}
}

// TestRefusedSessions: a node gives up its work in time, although it keeps calling a coordinator of another release.
func TestRefusedSessions(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.order(create("j", &parleyv1.Range{Hi: 5, Width: 1}))
		w.coord.refuses.Store(true)
		close(w.session().hang)
		w.pass(protocol.OrphanAge - refusedEvery)
		if len(w.ranges.Status()) != 1 {
			t.Error("the range is gone too early")
		}
		w.pass(3 * refusedEvery)
		if len(w.ranges.Status()) != 0 {
			t.Error("the range is still there")
		}
	})
}

// TestStoppedProcess: when the agent itself was stopped for a while, the
// coordinator's silence in that time does not count.
func TestStoppedProcess(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		s := &session{agent: w.agent, acked: time.Now()}
		now := time.Now().Add(time.Minute)
		if err := s.checkLease(now, time.Minute, "c:1"); err != nil {
			t.Errorf("after a stop: %v", err)
		}
		if err := s.checkLease(now.Add(coordinatorAge+time.Second), heartbeatEvery, "c:1"); param.KindOf(err) != param.Retryable {
			t.Errorf("after silence: %v", err)
		}
		s.acked = now
		if err := s.checkLease(now, heartbeatEvery, "other:1"); param.KindOf(err) != param.NotOwner {
			t.Errorf("another coordinator: %v", err)
		}
		w.order(create("j", &parleyv1.Range{Hi: 5, Width: 1}))
		if err := s.checkLease(now, heartbeatEvery, "other:1"); err != nil {
			t.Errorf("another coordinator while there is work: %v", err)
		}
	})
}

// TestLibrary opens a dataset once for all, and closes it after the last.
func TestLibrary(t *testing.T) {
	path := writeRows(t)
	l := NewDatasetCache()
	opened := 0
	open := func() (*datashard.Scanner, error) {
		opened++
		return datashard.Open(context.Background(), datashard.Source{Path: job.Location(path), Format: "libsvm"}, datashard.Options{})
	}
	broke := errors.New("disk")
	if _, err := l.acquire("x", func() (*datashard.Scanner, error) { return nil, broke }); !errors.Is(err, broke) || len(l.mu.entries) != 0 {
		t.Errorf("got %v, %d entries", err, len(l.mu.entries))
	}
	var first *datashard.Scanner
	for range 3 {
		d, err := l.acquire("x", open)
		if err != nil || first != nil && d != first {
			t.Fatalf("another one: %v", err)
		}
		first = d
	}
	for range 3 {
		if len(l.mu.entries) != 1 {
			t.Error("closed too early")
		}
		l.release("x")
	}
	if opened != 1 || len(l.mu.entries) != 0 {
		t.Errorf("opened %d times, %d entries", opened, len(l.mu.entries))
	}
}

// writeRows writes a few rows and returns the file.
func writeRows(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "train.svm")
	if err := os.WriteFile(path, []byte("1 1:1 4:2\n2 2:1\n3 3:1\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestSnappedIsNotChanged: the answer about a checkpoint stays as it is once it is told, though
// ranges that were under way end later.
func TestSnappedIsNotChanged(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		c := &snapshotWriter{storage: newJobRunner(t.Context(), w.agent, "j").storage, left: 3, parts: map[param.RangeID][]byte{}}
		c.wrote(0, []byte("{}"), nil)
		c.wrote(1, nil, errors.New("no space left on device"))
		told := maps.Clone(c.parts)
		c.wrote(2, []byte("{}"), nil)
		if !maps.EqualFunc(told, c.parts, bytes.Equal) {
			t.Errorf("the parts %v were told, and are %v now", told, c.parts)
		}
	})
}
