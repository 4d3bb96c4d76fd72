// Package client is the command line's client for a cluster, remote or embedded. The main type is Client. It
// finds the coordinator, follows leader changes, submits and watches jobs, and copies the model and the report
// to the output directory. A Client is not safe for concurrent use.
package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/user"
	"slices"
	"time"

	"parley/coordinator/reachability"
	"parley/internal/job"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// ErrUnreachable says that no cluster responds at the given address.
var ErrUnreachable = errors.New("cluster unreachable")

// A cluster must respond within connectTimeout, and a refused connection fails within refusedWithin. The coordinator
// sends two updates a second: after idleTimeout without one the client reconnects, and after restartTimeout it gives
// up.
const (
	connectTimeout = 4 * time.Second
	refusedWithin  = time.Second
	idleTimeout    = 5 * time.Second
	restartTimeout = 30 * time.Second
	// electionTimeout is how long a command that changes something waits for a new leader.
	electionTimeout   = 10 * time.Second
	retryInterval     = 100 * time.Millisecond
	slowRetryInterval = time.Second // while a standalone coordinator is down
	// maxAttemptTime caps how much one connection attempt adds to the measured length of an outage. An attempt takes
	// longer only if this process was suspended, which must not count against the coordinator.
	maxAttemptTime = idleTimeout + connectTimeout + slowRetryInterval
)

// Client is a connection to the coordinator of a cluster.
type Client struct {
	// Offline, if set, reports whether this machine's link to the cluster is being restored. The client does not give
	// up meanwhile, so Offline must not stay true forever.
	Offline func() bool
	// Kept, if set, returns the directory of this machine in which a node keeps the model of a
	// job, so that Fetch need not copy it.
	Kept        func(node, job string) (string, error)
	Launched    bool   // the cluster was started for this command, and ends with its coordinator
	pass        string // authorizes a delivering node to fetch the job's model
	copies      string // the job that was submitted with SubmitRequest.Copies
	network     rpc.Network
	group       *leaderTracker
	coordinator string   // where it is reached from here
	bind        string   // its address in the cluster
	conn        rpc.Conn // to the coordinator
}

// Close ends the connection.
func (c *Client) Close() error { return c.conn.Close() }

// Clone returns a client of the same cluster with a connection of its own, for another goroutine.
func (c *Client) Clone() (clone *Client, err error) {
	clone = new(*c)
	clone.conn, err = c.network.Dial(c.coordinator, rpc.Control)
	return clone, err
}

// Uploads returns a client of the cluster's uploads, which follows the coordinator. It must not be used at the same time
// as c, except in a launched cluster, whose coordinator never moves.
func (c *Client) Uploads() *upload.Client {
	if first := c.coordinator; c.Launched {
		return &upload.Client{Network: c.network, Entry: func() string { return first }, Offline: c.Offline,
			AtCoordinator: true}
	}
	return &upload.Client{Network: c.network, Entry: func() string { return c.coordinator }, Failover: c.awaitLeader,
		Unreachable: c.unreachableWithRole}
}

// unreachableWithRole implements upload.Client.Unreachable.
func (c *Client) unreachableWithRole(ctx context.Context, role string) []string {
	status, _ := c.Status(ctx, "") // the caller's own requests report an unavailable coordinator
	return DescribeUnreachable(slices.DeleteFunc(status.GetMembers(), func(m *parleyv1.MemberStatus) bool {
		return !slices.Contains(m.GetRoles(), role)
	}))
}

// DescribeUnreachable returns a sentence for each broken link for which a node gets no work.
func DescribeUnreachable(members []*parleyv1.MemberStatus) (sentences []string) {
	for _, m := range members {
		for _, l := range m.GetUnreachable() {
			link := reachability.Link{From: param.NodeID(l.GetFrom()), Address: l.GetAddress(), Error: l.GetError()}
			sentences = append(sentences, fmt.Sprintf("node %s gets no work: %v", m.GetNode(), link))
		}
	}
	return sentences
}

// awaitLeader connects to the current coordinator. It fails if a Raft group elects none.
func (c *Client) awaitLeader(ctx context.Context) error {
	if !c.group.replicated() {
		c.reconnect(ctx)
		return nil
	}
	_, err := c.status(ctx, "", electionTimeout)
	return err
}

// Submit starts a job and returns its id; with resume it begins with the job's last
// checkpoint.
func (c *Client) Submit(ctx context.Context, j *job.Job, resume bool) (string, error) {
	reply, err := c.SubmitAs(ctx, j, &parleyv1.SubmitRequest{Resume: resume})
	return reply.GetJob(), err
}

// SubmitAs is Submit with the full request and reply. It retries while the coordinator is unavailable, and is idempotent.
func (c *Client) SubmitAs(ctx context.Context, j *job.Job, r *parleyv1.SubmitRequest) (*parleyv1.SubmitReply, error) {
	r.Spec, r.User, r.Run = j.Canonical(), userName(), cmp.Or(r.GetRun(), rand.Text())
	r.File = j.Origin.Public()
	var reply *parleyv1.SubmitReply
	submit := func(ctx context.Context) (err error) {
		reply, err = c.jobs().Submit(ctx, r)
		return err
	}
	for began := time.Now(); ; c.reconnect(ctx) {
		err := c.outlast(ctx, func() error { return c.callOnce(ctx, submit) })
		switch {
		case err == nil:
			if r.GetCopies() {
				c.copies = reply.GetJob()
			}
			return reply, nil
		case param.IsUnavailable(err) && c.group.replicated() && time.Since(began) >= electionTimeout:
			return nil, c.group.noLeaderError()
		case !param.IsUnavailable(err) || time.Since(began) >= restartTimeout || ctx.Err() != nil:
			return nil, fmt.Errorf("submit: %w", err)
		}
		clock.Sleep(ctx, c.retryDelay())
	}
}

// retryDelay is the time between attempts to reach the coordinator. An election is quicker than a restart.
func (c *Client) retryDelay() time.Duration {
	if c.group.replicated() {
		return retryInterval
	}
	return slowRetryInterval
}

func (c *Client) jobs() parleyv1.JobsClient { return parleyv1.NewJobsClient(c.conn) }

// userName returns the name of the current user, or "".
func userName() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return os.Getenv("USER")
}

// Status asks for members and jobs; id restricts it to one job, with its last
// events.
func (c *Client) Status(ctx context.Context, id string) (*parleyv1.StatusReply, error) {
	return c.status(ctx, id, connectTimeout)
}

// AwaitStatus is Status, but waits for a Raft quorum as long as the nodes do.
func (c *Client) AwaitStatus(ctx context.Context, id string) (*parleyv1.StatusReply, error) {
	return c.status(ctx, id, protocol.OrphanAge)
}

func (c *Client) status(ctx context.Context, id string, patience time.Duration) (reply *parleyv1.StatusReply, err error) {
	err = c.callWithFailover(ctx, patience, func(ctx context.Context) (err error) {
		reply, err = c.jobs().Status(ctx, &parleyv1.StatusRequest{Job: id})
		return err
	})
	if param.KindOf(err) == param.Retryable {
		err = unreachable(c.coordinator, err)
	}
	return reply, err
}

// Coordinators lists the members of the Raft group.
func (c *Client) Coordinators(ctx context.Context) ([]*parleyv1.CoordinatorStatus, error) {
	return c.coordinators(ctx, connectTimeout)
}

func (c *Client) coordinators(ctx context.Context, patience time.Duration) (list []*parleyv1.CoordinatorStatus, err error) {
	err = c.callWithFailover(ctx, patience, func(ctx context.Context) error {
		reply, err := parleyv1.NewCouncilClient(c.conn).Coordinators(ctx, &parleyv1.CoordinatorsRequest{})
		list = reply.GetMembers()
		return err
	})
	return list, err
}

// Dismiss removes a coordinator from the Raft group. Like Remove, it succeeds if a leader did so and failed
// before responding.
func (c *Client) Dismiss(ctx context.Context, id string) error {
	list, err := c.coordinators(ctx, electionTimeout)
	if err != nil {
		return err
	}
	member := slices.ContainsFunc(list, func(m *parleyv1.CoordinatorStatus) bool { return m.GetId() == id })
	return c.callWithFailover(ctx, electionTimeout, func(ctx context.Context) error {
		_, err := parleyv1.NewCouncilClient(c.conn).Dismiss(ctx, &parleyv1.DismissRequest{Id: id, MissingOk: member})
		return err
	})
}

// Stop asks a job to end, and returns how long that can take. The final checkpoint of a large model takes minutes.
func (c *Client) Stop(ctx context.Context, id, reason string) (timeout time.Duration, err error) {
	const least, margin = 20 * time.Second, 5 * time.Second
	err = c.callWithFailover(ctx, electionTimeout, func(ctx context.Context) error {
		reply, err := c.jobs().Stop(ctx, &parleyv1.StopRequest{Job: id, Reason: reason})
		timeout = max(least, time.Duration(reply.GetTimeout())*time.Second+margin)
		return err
	})
	return timeout, err
}

// Scale bounds how many servers and trainers a job uses; 0 leaves that as it is.
func (c *Client) Scale(ctx context.Context, id string, servers, trainers int) error {
	return c.callWithFailover(ctx, electionTimeout, func(ctx context.Context) error {
		_, err := c.jobs().Scale(ctx, &parleyv1.ScaleRequest{Job: id, Servers: uint32(servers), Trainers: uint32(trainers)})
		return err
	})
}

// Remove deletes a finished job. It first checks that the job exists, and then tolerates its absence, since a leader
// may delete it and fail before responding.
func (c *Client) Remove(ctx context.Context, id string) error {
	if _, err := c.status(ctx, id, electionTimeout); err != nil {
		return err
	}
	return c.callWithFailover(ctx, electionTimeout, func(ctx context.Context) error {
		_, err := c.jobs().Remove(ctx, &parleyv1.RemoveRequest{Job: id, MissingOk: id != ""})
		return err
	})
}

func (c *Client) offline() bool { return c.Offline != nil && c.Offline() }

// outlast makes an idempotent call, and repeats it for as long as it fails because this machine is offline.
func (c *Client) outlast(ctx context.Context, call func() error) error {
	for {
		err := call()
		if !param.IsUnavailable(err) || !c.offline() || !clock.Sleep(ctx, slowRetryInterval) {
			return err
		}
	}
}
