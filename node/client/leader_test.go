package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"parley/internal/job"
	"parley/internal/net/rpc"
	parleyv1 "parley/proto/parley/v1"
)

// fakeGroup plays a group of coordinators. The one at "a:1" leads until it is stopped.
type fakeGroup struct {
	mu      sync.Mutex
	leader  string
	stopped bool
}

// stop has the first one answer nothing any more, and the others choose a leader after a while.
func (g *fakeGroup) stop(next string, after time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopped, g.leader = true, ""
	time.AfterFunc(after, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.leader = next
	})
}

type fakeMember struct {
	parleyv1.UnimplementedClusterServer
	parleyv1.UnimplementedJobsServer
	table *fakeGroup
	bind  string
}

// leader returns who leads, when the seat answers at all.
func (s *fakeMember) leader(ctx context.Context) (string, error) {
	s.table.mu.Lock()
	leader, still := s.table.leader, s.table.stopped && s.bind == "a:1"
	s.table.mu.Unlock()
	if still {
		<-ctx.Done()
	}
	return leader, ctx.Err()
}

func (s *fakeMember) Describe(ctx context.Context, _ *parleyv1.DescribeRequest) (*parleyv1.DescribeReply, error) {
	leader, err := s.leader(ctx)
	r := ofOwnBuild(&parleyv1.DescribeReply{Node: s.bind, Coordinator: leader, Members: []*parleyv1.Member{{Node: s.bind, Bind: s.bind}}, Group: []string{"a:1", "b:1"}})
	if leader == "" {
		r.Waits = "one more"
	}
	return r, err
}

func (s *fakeMember) Status(ctx context.Context, _ *parleyv1.StatusRequest) (*parleyv1.StatusReply, error) {
	_, err := s.leader(ctx)
	return &parleyv1.StatusReply{Coordinator: s.bind}, err
}

func (s *fakeMember) Submit(ctx context.Context, _ *parleyv1.SubmitRequest) (*parleyv1.SubmitReply, error) {
	_, err := s.leader(ctx)
	return &parleyv1.SubmitReply{Job: s.bind}, err
}

// Watch tells of a third member, which Describe does not.
func (s *fakeMember) Watch(_ *parleyv1.WatchRequest, stream grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
	if s.bind != "a:1" {
		return stream.Send(&parleyv1.WatchReply{Events: lines("before", "after"), Outcome: &parleyv1.Outcome{}})
	}
	if _, err := s.leader(stream.Context()); err != nil {
		return err
	}
	err := stream.Send(&parleyv1.WatchReply{Events: lines("before"), Group: []string{"c:1"}})
	s.table.stop("c:1", time.Second)
	<-stream.Context().Done()
	return err
}

// atTable runs a test with a client that was given the address of the leader.
func atTable(t *testing.T, f func(t *testing.T, g *fakeGroup, c *Client)) {
	synctest.Test(t, func(t *testing.T) {
		network, g := rpc.NewInProcess(), &fakeGroup{leader: "a:1"}
		var running sync.WaitGroup
		defer running.Wait()
		for _, bind := range []string{"a:1", "b:1", "c:1"} {
			listener, err := network.Listen(bind)
			if err != nil {
				t.Fatal(err)
			}
			s := &fakeMember{table: g, bind: bind}
			server := rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){func(r grpc.ServiceRegistrar) {
				parleyv1.RegisterClusterServer(r, s)
				parleyv1.RegisterJobsServer(r, s)
			}}})
			running.Go(func() { _ = server.Run(context.Background()) }) // it is killed
			defer server.Kill()
		}
		c, err := Connect(t.Context(), network, "a:1")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		f(t, g, c)
	})
}

// TestLeaderStopped: the leader falls silent, and it is the node that the client was given. Each kind of call goes on with
// the next leader a moment after there is one.
func TestLeaderStopped(t *testing.T) {
	for name, call := range map[string]func(*testing.T, *fakeGroup, *Client) (bool, error){
		"status": func(t *testing.T, g *fakeGroup, c *Client) (bool, error) {
			g.stop("b:1", time.Second)
			s, err := c.Status(t.Context(), "")
			return s.GetCoordinator() == "b:1", err
		},
		"submit": func(t *testing.T, g *fakeGroup, c *Client) (bool, error) {
			g.stop("b:1", time.Second)
			id, err := c.Submit(t.Context(), &job.Job{}, false)
			return id == "b:1", err
		},
		"follow": func(t *testing.T, _ *fakeGroup, c *Client) (bool, error) {
			w := &eventRecorder{}
			_, err := c.Follow(t.Context(), "j", w)
			return slices.Equal(w.events, []string{"before", "after"}), err
		},
	} {
		atTable(t, func(t *testing.T, g *fakeGroup, c *Client) {
			began := time.Now()
			if right, err := call(t, g, c); !right || err != nil || time.Since(began) > 1500*time.Millisecond {
				t.Errorf("%s: right: %v, after %v: %v", name, right, time.Since(began), err)
			}
		})
	}
}

// TestMinority: a question says for whom the coordinators wait. Who waits for a job waits for them too.
func TestMinority(t *testing.T) {
	atTable(t, func(t *testing.T, g *fakeGroup, c *Client) {
		g.stop("b:1", time.Minute)
		_, status := c.Status(t.Context(), "")
		_, submit := c.Submit(t.Context(), &job.Job{}, false)
		_, connect := Connect(t.Context(), c.network, "b:1")
		for _, err := range []error{status, submit, connect} {
			if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "b:1 waits for one more") {
				t.Errorf("the answer: %v", err)
			}
		}
		if _, err := c.AwaitStatus(t.Context(), ""); err != nil {
			t.Error(err)
		}
	})
}
