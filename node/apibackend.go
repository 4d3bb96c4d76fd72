package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"parley/internal/job"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/node/httpapi"
	"parley/node/rafthost"
	parleyv1 "parley/proto/parley/v1"
)

// apiBackend implements the interfaces of httpapi by calling the coordinator over one connection.
type apiBackend struct {
	leader leaderFinder
	dial   func(address string, class rpc.Class) (rpc.Conn, error)
	ready  func() error
	raft   *rafthost.Host // nil unless the endpoint is that of one of several coordinators
	mu     struct {
		sync.Mutex
		bind string // of the coordinator that conn goes to
		conn rpc.Conn
	}
}

// newBackend returns the backend of a node's endpoint. Each of its calls carries the token of the HTTP client.
func (n *Node) newBackend() *apiBackend {
	dial := func(address string, class rpc.Class) (rpc.Conn, error) {
		conn, err := n.config.Network.Dial(address, class)
		return tokenForwardingConn{conn}, err
	}
	return &apiBackend{leader: n.members, dial: dial, ready: n.ready, raft: n.raft}
}

// Ready implements httpapi.StatusReporter.
func (r *apiBackend) Ready() error { return r.ready() }

// leaderPollInterval is how often a call checks for a change of leader.
const leaderPollInterval = 100 * time.Millisecond

// call calls the coordinator. In a Raft group it retries on the next leader until ctx ends.
func (r *apiBackend) call(ctx context.Context, do func(context.Context, parleyv1.JobsClient) error) error {
	err := r.callOnce(ctx, do)
	for r.waitForRetry(ctx, err) {
		err = r.callOnce(ctx, do)
	}
	if r.canFailOver(err) {
		return r.noLeaderError()
	}
	return err
}

// canFailOver reports whether a failed call may succeed on another coordinator.
func (r *apiBackend) canFailOver(err error) bool {
	return param.IsUnavailable(err) && len(r.leader.Group()) > 0
}

// waitForRetry waits a moment if a call that has failed is worth another try, and reports whether it is.
func (r *apiBackend) waitForRetry(ctx context.Context, err error) bool {
	return r.canFailOver(err) && clock.Sleep(ctx, leaderPollInterval)
}

// callOnce cancels the call if the leader changes, since the old one may be stopped or partitioned.
func (r *apiBackend) callOnce(ctx context.Context, do func(context.Context, parleyv1.JobsClient) error) error {
	bind, _ := r.leader.Coordinator()
	c, err := r.client(bind)
	if err != nil {
		return err
	}
	var looking sync.WaitGroup
	defer looking.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	replaced := param.Errorf(param.NotOwner, "the leader has changed")
	looking.Go(func() {
		for clock.Sleep(ctx, leaderPollInterval) {
			if r.leader.Replaced(bind) {
				cancel(replaced)
			}
		}
	})
	if err = do(ctx, c); err != nil && errors.Is(context.Cause(ctx), replaced) {
		return replaced
	}
	return err
}

func (r *apiBackend) noLeaderError() error {
	why := "the Raft group has no leader: a quorum (majority) of the coordinators must be running"
	if waits := r.raft.WaitReason(); waits != "" {
		why += ". This coordinator waits for " + waits
	}
	return param.Errorf(param.Retryable, "%s", why)
}

func (r *apiBackend) client(bind string) (parleyv1.JobsClient, error) {
	if bind == "" {
		return nil, param.Errorf(param.Retryable, "%v", cmp.Or(r.ready(), errNoCoordinator))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.conn == nil || r.mu.bind != bind {
		conn, err := r.dial(bind, rpc.Control) // does not wait for an answer
		if err != nil {
			return nil, err
		}
		if r.mu.conn != nil {
			r.mu.conn.Close()
		}
		r.mu.conn, r.mu.bind = conn, bind
	}
	return parleyv1.NewJobsClient(r.mu.conn), nil
}

// tokenForwardingConn adds the HTTP client's token, if there is one, to each gRPC call.
type tokenForwardingConn struct{ rpc.Conn }

func (c tokenForwardingConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return c.Conn.Invoke(withToken(ctx), method, args, reply, opts...)
}

func (c tokenForwardingConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.Conn.NewStream(withToken(ctx), desc, method, opts...)
}

func withToken(ctx context.Context) context.Context {
	if token := httpapi.Token(ctx); token != "" {
		return metadata.AppendToOutgoingContext(ctx, tokenKey, token)
	}
	return ctx
}

func (r *apiBackend) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.conn != nil {
		r.mu.conn.Close()
		r.mu.conn = nil
	}
}

func (r *apiBackend) fetchStatus(ctx context.Context, id string) (reply *parleyv1.StatusReply, err error) {
	err = r.call(ctx, func(ctx context.Context, c parleyv1.JobsClient) (err error) {
		reply, err = c.Status(ctx, &parleyv1.StatusRequest{Job: id, History: id != ""})
		return err
	})
	return reply, err
}

// Status implements httpapi.StatusReporter.
func (r *apiBackend) Status(ctx context.Context) (*httpapi.Status, error) {
	m, err := r.fetchStatus(ctx, "")
	if err != nil {
		return nil, err
	}
	return StatusOf(m), nil
}

// Job implements httpapi.StatusReporter.
func (r *apiBackend) Job(ctx context.Context, id string) (*httpapi.Job, error) {
	m, err := r.fetchStatus(ctx, id)
	if err != nil {
		return nil, err
	}
	return jobOfStatus(m.GetJobs()[0]), nil
}

// Submit implements httpapi.JobController. A resumed job keeps its output. An empty run is replaced by a random one,
// which makes a retry on the next leader idempotent.
func (r *apiBackend) Submit(ctx context.Context, j *job.Job, resume bool, run string) (id string, known bool, err error) {
	q := &parleyv1.SubmitRequest{Spec: j.Canonical(), Resume: resume, Run: cmp.Or(run, rand.Text()), Confined: !resume, Stays: true}
	q.File = j.Origin.Public()
	err = r.call(ctx, func(ctx context.Context, c parleyv1.JobsClient) error {
		reply, err := c.Submit(ctx, q)
		id, known = reply.GetJob(), reply.GetKnown() && run != ""
		return err
	})
	return id, known, err
}

// Stop implements httpapi.JobController.
func (r *apiBackend) Stop(ctx context.Context, id, reason string) error {
	return r.call(ctx, func(ctx context.Context, c parleyv1.JobsClient) error {
		_, err := c.Stop(ctx, &parleyv1.StopRequest{Job: id, Reason: reason})
		return err
	})
}

// Remove implements httpapi.JobController. It looks for the job first, as client.Client.Remove does.
func (r *apiBackend) Remove(ctx context.Context, id string) error {
	if _, err := r.fetchStatus(ctx, id); err != nil {
		return err
	}
	return r.call(ctx, func(ctx context.Context, c parleyv1.JobsClient) error {
		_, err := c.Remove(ctx, &parleyv1.RemoveRequest{Job: id, MissingOk: true})
		return err
	})
}

// Scale implements httpapi.JobController.
func (r *apiBackend) Scale(ctx context.Context, id string, servers, trainers int) error {
	return r.call(ctx, func(ctx context.Context, c parleyv1.JobsClient) error {
		_, err := c.Scale(ctx, &parleyv1.ScaleRequest{Job: id, Servers: uint32(servers), Trainers: uint32(trainers)})
		return err
	})
}

// watchIdleTimeout bounds the wait for an update. The coordinator sends two a second.
const watchIdleTimeout = 5 * time.Second

// watchIntervalMillis is the minimum time between updates: there may be hundreds of clients, and short epochs cause
// many events.
const watchIntervalMillis = 500

// Follow implements httpapi.JobFollower. It continues across leader changes, and delivers each event once. While there
// is no leader, the status says so.
func (r *apiBackend) Follow(ctx context.Context, id string, tell func(httpapi.JobUpdate) error) error {
	var last *httpapi.Job
	for told, heard := 0, time.Now(); ; {
		at := 0
		err := r.callOnce(ctx, func(ctx context.Context, c parleyv1.JobsClient) error {
			return watch(ctx, c, id, func(u httpapi.JobUpdate) error {
				known := min(told-at, len(u.Events))
				at, u.Events = at+len(u.Events), u.Events[known:]
				if err := tell(u); err != nil {
					return err
				}
				told, heard, last = max(told, at), time.Now(), u.Status
				return nil
			})
		})
		if !r.waitForRetry(ctx, err) {
			return err
		}
		switch away := time.Since(heard); {
		case away > protocol.OrphanAge || last == nil && away > watchIdleTimeout:
			return r.noLeaderError()
		case last != nil && away > time.Second:
			waiting := *last
			waiting.Owner, waiting.Why, waiting.Since = "a coordinator", r.noLeaderError().Error(), away.Seconds()
			if err := tell(httpapi.JobUpdate{Status: &waiting}); err != nil {
				return err
			}
		}
	}
}

// watch streams a job's updates from one coordinator, starting at its first event.
func watch(ctx context.Context, c parleyv1.JobsClient, id string, tell func(httpapi.JobUpdate) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(watchIdleTimeout, func() {
		cancel(param.Errorf(param.Retryable, "no response from the coordinator for %v", watchIdleTimeout))
	})
	defer silence.Stop()
	stream, err := c.Watch(ctx, &parleyv1.WatchRequest{Job: id, Pace: watchIntervalMillis})
	if err != nil {
		return err
	}
	var m *parleyv1.WatchReply
	for {
		m, err = nextUpdate(ctx, c, stream, m)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		silence.Stop() // tell may block
		u := httpapi.JobUpdate{Events: rawMessages(m.GetEvents()), Status: jobOfStatus(m.GetStatus()), Outcome: outcomeOf(m)}
		if err := tell(u); err != nil || u.Outcome != nil {
			return err
		}
		silence.Reset(watchIdleTimeout)
	}
}

// nextUpdate returns the update that follows last. The Watch stream ends with the job's outcome, but the results may
// still have to be written to the output after that, so from then on it polls the status.
func nextUpdate(ctx context.Context, c parleyv1.JobsClient, stream parleyv1.Jobs_WatchClient, last *parleyv1.WatchReply) (*parleyv1.WatchReply, error) {
	if last.GetOutcome() == nil {
		return stream.Recv()
	}
	clock.Sleep(ctx, watchIntervalMillis*time.Millisecond)
	reply, err := c.Status(ctx, &parleyv1.StatusRequest{Job: last.GetStatus().GetJob()})
	if err != nil {
		return nil, err
	}
	status := reply.GetJobs()[0]
	status.Events, status.Spec, status.Report = nil, nil, nil // as in Watch
	return &parleyv1.WatchReply{Status: status, Outcome: last.GetOutcome()}, nil
}
