package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"parley/internal/artifact"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeCoordinator plays a node: what it answers is set by the test.
type fakeCoordinator struct {
	parleyv1.UnimplementedClusterServer
	parleyv1.UnimplementedJobsServer
	name  string // of the coordinator that it knows
	watch func(n int, stream grpc.ServerStreamingServer[parleyv1.WatchReply]) error
	group bool // it is one of several
	away  int  // so often it says that another one leads
	still bool // it is stopped, and goes on before it is asked again
	older bool // it runs 0.7.0
	mu    sync.Mutex
	calls int
}

func ofOwnBuild(r *parleyv1.DescribeReply) *parleyv1.DescribeReply {
	r.Version = protocol.Own.Release
	r.Protocol = protocol.Own.Protocol
	r.Rules = protocol.Own.Rules
	return r
}

func (c *fakeCoordinator) Describe(context.Context, *parleyv1.DescribeRequest) (*parleyv1.DescribeReply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.still {
		c.still = false
		time.Sleep(2 * time.Second)
		return nil, param.Errorf(param.Retryable, "it does not answer")
	}
	r := ofOwnBuild(&parleyv1.DescribeReply{Coordinator: c.name})
	if c.older {
		r.Version = "0.7.0"
	}
	if c.group {
		r.Group, r.Members = []string{c.name}, []*parleyv1.Member{{Bind: c.name, Roles: []string{"coordinator"}}}
	}
	return r, nil
}

func (c *fakeCoordinator) Status(context.Context, *parleyv1.StatusRequest) (*parleyv1.StatusReply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.away--; c.away >= 0 {
		return nil, param.Errorf(param.Retryable, "there is no leader at the moment")
	}
	return &parleyv1.StatusReply{}, nil
}

// TestAnotherLeads: a question waits for the next of several coordinators. One that is alone, and does not answer, is told of at
// once.
func TestAnotherLeads(t *testing.T) {
	for _, group := range []bool{true, false} {
		inBubble(t, &fakeCoordinator{name: "c:1", group: group, away: 2}, func(t *testing.T, network rpc.Network) {
			c := connect(t, network)
			defer c.Close()
			if _, err := c.Status(t.Context(), ""); (err == nil) != group {
				t.Errorf("several coordinators: %v, the answer: %v", group, err)
			}
		})
	}
}

func (c *fakeCoordinator) Watch(_ *parleyv1.WatchRequest, stream grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
	c.mu.Lock()
	c.calls++
	n := c.calls
	c.mu.Unlock()
	return c.watch(n, stream)
}

// inBubble runs a test with a coordinator at "c:1", under a clock of its own.
func inBubble(t *testing.T, c *fakeCoordinator, f func(t *testing.T, network rpc.Network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := rpc.NewInProcess()
		listener, err := network.Listen("c:1")
		if err != nil {
			t.Fatal(err)
		}
		server := rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){func(r grpc.ServiceRegistrar) {
			parleyv1.RegisterClusterServer(r, c)
			parleyv1.RegisterJobsServer(r, c)
		}}})
		done := make(chan error, 1)
		go func() { done <- server.Run(context.Background()) }()
		defer func() {
			server.Kill()
			<-done
		}()
		f(t, network)
	})
}

func connect(t *testing.T, network rpc.Network) *Client {
	t.Helper()
	c, err := Connect(t.Context(), network, "c:1")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestConnect(t *testing.T) {
	c := &fakeCoordinator{}
	inBubble(t, c, func(t *testing.T, network rpc.Network) {
		at := time.Now()
		if _, err := Connect(t.Context(), network, "nobody:1"); !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "nobody:1") {
			t.Errorf("where nobody listens: %v", err)
		}
		if _, err := Connect(t.Context(), network, "c:1"); !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "coordinator") {
			t.Errorf("where there is no coordinator: %v", err)
		}
		if took := time.Since(at); took > 2*connectTimeout {
			t.Errorf("it took %v", took)
		}
		time.AfterFunc(time.Second, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.name = "c:1"
		})
		cl := connect(t, network) // it comes in time
		cl.Close()
		c.still = true
		cl = connect(t, network)
		cl.Close()
	})
}

// eventRecorder is a Watcher that keeps messages.
type eventRecorder struct{ events []string }

func (f *eventRecorder) Event(e artifact.Event)     { f.events = append(f.events, e.Message) }
func (f *eventRecorder) Status(*parleyv1.JobStatus) {}

func lines(messages ...string) (out [][]byte) {
	for _, m := range messages {
		line, err := json.Marshal(artifact.Event{Kind: artifact.EventJoin, Message: m})
		if err != nil {
			panic(err)
		}
		out = append(out, line)
	}
	return out
}

// TestFollowResumes: the stream breaks, and is opened again; each event is told
// once, in order, and lines that are not understood are skipped.
func TestFollowResumes(t *testing.T) {
	c := &fakeCoordinator{name: "c:1", watch: func(n int, s grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
		switch n {
		case 1:
			s.Send(&parleyv1.WatchReply{Events: lines("a")})
			s.Send(&parleyv1.WatchReply{Events: lines("b")})
			return param.Errorf(param.Retryable, "it broke")
		case 2:
			s.Send(&parleyv1.WatchReply{Events: lines("a", "b", "c")})
			return nil // an end without an outcome
		}
		return s.Send(&parleyv1.WatchReply{Events: append(lines("a", "b", "c"), []byte("{"), lines("d")[0]), Outcome: &parleyv1.Outcome{Model: "m"}})
	}}
	inBubble(t, c, func(t *testing.T, network rpc.Network) {
		cl, f := connect(t, network), &eventRecorder{}
		defer cl.Close()
		o, err := cl.Follow(t.Context(), "j", f)
		if err != nil || o.GetModel() != "m" || !slices.Equal(f.events, []string{"a", "b", "c", "d"}) {
			t.Errorf("outcome %v, %v, events %v", o, err, f.events)
		}
	})
}

// ownerRecorder is a Watcher that keeps whom the job waits for.
type ownerRecorder struct {
	eventRecorder
	owners []string
}

func (w *ownerRecorder) Status(s *parleyv1.JobStatus) {
	if s.GetSince() > 2 {
		w.owners = append(w.owners, s.GetOwner())
	}
}

// TestFollowWaits: the watcher is told that the coordinator is away.
func TestFollowWaits(t *testing.T) {
	c := &fakeCoordinator{name: "c:1", watch: func(n int, s grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
		switch {
		case n == 1:
			s.Send(&parleyv1.WatchReply{})
			return s.Send(&parleyv1.WatchReply{Status: &parleyv1.JobStatus{Phase: "training"}})
		case n < 40: // ten times a second
			return param.Errorf(param.Retryable, "it is away")
		}
		return s.Send(&parleyv1.WatchReply{Outcome: &parleyv1.Outcome{}})
	}}
	inBubble(t, c, func(t *testing.T, network rpc.Network) {
		cl, w := connect(t, network), &ownerRecorder{}
		defer cl.Close()
		if _, err := cl.Follow(t.Context(), "j", w); err != nil || !slices.Contains(w.owners, "a coordinator") {
			t.Errorf("%v, waits for %v", err, w.owners)
		}
	})
}

// pausedWatcher is a Watcher whose process is stopped again and again.
type pausedWatcher struct {
	eventRecorder
	times int
}

func (s *pausedWatcher) Status(*parleyv1.JobStatus) {
	if s.times--; s.times >= 0 {
		time.Sleep(2 * restartTimeout)
	}
}

// TestFollowStopped: a process that was stopped and goes on has lost nobody.
func TestFollowStopped(t *testing.T) {
	c := &fakeCoordinator{name: "c:1", watch: func(n int, s grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
		if n < 4 {
			s.Send(&parleyv1.WatchReply{Events: lines("a")})
			<-s.Context().Done()
			return s.Context().Err()
		}
		return s.Send(&parleyv1.WatchReply{Outcome: &parleyv1.Outcome{Model: "m"}})
	}}
	inBubble(t, c, func(t *testing.T, network rpc.Network) {
		cl := connect(t, network)
		defer cl.Close()
		if o, err := cl.Follow(t.Context(), "j", &pausedWatcher{times: 2}); err != nil || o.GetModel() != "m" {
			t.Errorf("outcome %v, %v", o, err)
		}
	})
}

// TestFollowEnds: a coordinator that stays silent, or is gone, or knows the job no
// more, ends the wait; so does the caller.
func TestFollowEnds(t *testing.T) {
	silent := func(n int, s grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
		s.Send(&parleyv1.WatchReply{})
		<-s.Context().Done()
		return s.Context().Err()
	}
	for _, c := range []struct {
		name   string
		watch  func(int, grpc.ServerStreamingServer[parleyv1.WatchReply]) error
		within time.Duration
		words  string
	}{
		{"silent", silent, restartTimeout + idleTimeout + connectTimeout + 3*time.Second, "was lost"},
		{"broken", func(int, grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
			return param.Errorf(param.Retryable, "x")
		}, restartTimeout + 2*time.Second, "was lost"},
		{"forgotten", func(int, grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
			return param.Errorf(param.Invalid, "no job")
		}, time.Second, "no longer knows the job"},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, &fakeCoordinator{name: "c:1", watch: c.watch}, func(t *testing.T, network rpc.Network) {
				cl, at := connect(t, network), time.Now()
				defer cl.Close()
				_, err := cl.Follow(t.Context(), "j", &eventRecorder{})
				if took := time.Since(at); err == nil || !strings.Contains(err.Error(), c.words) || took > c.within {
					t.Errorf("after %v: %v", took, err)
				}
			})
		})
	}
	inBubble(t, &fakeCoordinator{name: "c:1", watch: silent}, func(t *testing.T, network rpc.Network) {
		cl := connect(t, network)
		defer cl.Close()
		ctx, cancel := context.WithCancelCause(t.Context())
		enough := errors.New("enough")
		time.AfterFunc(time.Second, func() { cancel(enough) })
		if _, err := cl.Follow(ctx, "j", &eventRecorder{}); !errors.Is(err, enough) {
			t.Errorf("got %v", err)
		}
	})
}

// recordingFile keeps what is written to it.
type recordingFile struct {
	strings.Builder
	closed int
	fail   error // of Close
}

func (f *recordingFile) Close() error { f.closed++; return f.fail }

// TestReceive puts pieces together, a file after another, and closes each once.
func TestReceive(t *testing.T) {
	broke := errors.New("disk full")
	piece := func(name, data string) *parleyv1.FetchReply {
		return &parleyv1.FetchReply{Name: name, Data: []byte(data)}
	}
	for _, c := range []struct {
		name   string
		pieces []*parleyv1.FetchReply
		end    error
		fail   map[string]error // of closing a file
		refuse string           // file that cannot be made
		want   map[string]string
		err    error
	}{
		{name: "two files", pieces: []*parleyv1.FetchReply{piece("a", "1"), piece("a", "2"), piece("b", "3")}, end: io.EOF, want: map[string]string{"a": "12", "b": "3"}},
		{name: "nothing", end: io.EOF, want: map[string]string{}},
		{name: "no name", pieces: []*parleyv1.FetchReply{piece("", "1")}, end: io.EOF, want: map[string]string{"": "1"}},
		{name: "broken", pieces: []*parleyv1.FetchReply{piece("a", "1")}, end: broke, want: map[string]string{"a": "1"}, err: broke},
		{name: "the last cannot be closed", pieces: []*parleyv1.FetchReply{piece("a", "1")}, end: io.EOF, fail: map[string]error{"a": broke}, want: map[string]string{"a": "1"}, err: broke},
		{name: "the first cannot be closed", pieces: []*parleyv1.FetchReply{piece("a", "1"), piece("b", "2")}, end: io.EOF, fail: map[string]error{"a": broke}, want: map[string]string{"a": "1"}, err: broke},
		{name: "refused", pieces: []*parleyv1.FetchReply{piece("a", "1"), piece("b", "2")}, end: io.EOF, refuse: "b", want: map[string]string{"a": "1"}, err: broke},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := map[string]*recordingFile{}
			err := receive(func() (*parleyv1.FetchReply, error) {
				if len(c.pieces) == 0 {
					return nil, c.end
				}
				m := c.pieces[0]
				c.pieces = c.pieces[1:]
				return m, nil
			}, func(name string) (io.WriteCloser, error) {
				if c.refuse != "" && name == c.refuse {
					return nil, broke
				}
				files[name] = &recordingFile{fail: c.fail[name]}
				return files[name], nil
			})
			if !errors.Is(err, c.err) {
				t.Errorf("error %v, want %v", err, c.err)
			}
			for name, f := range files {
				if f.closed != 1 || f.String() != c.want[name] {
					t.Errorf("file %q: %q, closed %d times", name, f.String(), f.closed)
				}
			}
			if len(files) != len(c.want) {
				t.Errorf("%d files, want %d", len(files), len(c.want))
			}
		})
	}
}

// TestNodeOfEarlierRelease: the client refuses a node that does not check its callers itself.
func TestNodeOfEarlierRelease(t *testing.T) {
	inBubble(t, &fakeCoordinator{name: "c:1", older: true}, func(t *testing.T, network rpc.Network) {
		_, err := Connect(t.Context(), network, "c:1")
		const want = "c:1: the node runs Parley 0.7.0, but its caller runs Parley " + protocol.Release
		if param.KindOf(err) != param.Invalid || errors.Is(err, ErrUnreachable) || !strings.HasPrefix(err.Error(), want) {
			t.Error(err)
		}
	})
}

// TestOffline: calls keep trying for as long as this machine is offline, and give up soon afterwards.
func TestOffline(t *testing.T) {
	const outage = 3 * time.Minute
	away := &fakeCoordinator{name: "c:1", away: 1 << 30}
	away.watch = func(int, grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
		return param.Errorf(param.Retryable, "no connection")
	}
	inBubble(t, away, func(t *testing.T, network rpc.Network) {
		c := connect(t, network)
		defer c.Close()
		c.coordinator, c.group.address = "gone:1", "gone:1" // new connections fail too
		for name, call := range map[string]func(){
			"Status": func() { c.Status(t.Context(), "") },
			"Follow": func() { c.Follow(t.Context(), "j", new(eventRecorder)) },
			"Fetch":  func() { c.Fetch(t.Context(), "j", "gone:1", t.TempDir(), false) },
		} {
			began := time.Now()
			c.Offline = func() bool { return time.Since(began) < outage }
			call()
			if took := time.Since(began); took < outage || took > outage+time.Minute {
				t.Errorf("%s gave up after %v of an outage of %v", name, took, outage)
			}
		}
	})
}
