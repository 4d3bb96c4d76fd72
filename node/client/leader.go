package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// A leader that has been silent for leaderCheckDelay may have been replaced. The client then polls all coordinators
// every leaderPollInterval, for up to leaderSearchTimeout, until one reports that it is the leader.
const (
	leaderCheckDelay    = time.Second
	leaderPollInterval  = 200 * time.Millisecond
	leaderSearchTimeout = 2 * time.Second
)

// leaderTracker knows the coordinators of a cluster and finds the current leader. It is safe for concurrent
// use.
type leaderTracker struct {
	network rpc.Network
	address string // as given
	stray   string // see Client.Stray

	mu struct {
		sync.Mutex
		binds   []string // of nodes with the role coordinator
		several bool     // they form a Raft group, so that another one may lead at any time
		waits   string   // the last reported reason why there is no leader
	}
}

// learn records the coordinators that a node knows.
func (g *leaderTracker) learn(d *parleyv1.DescribeReply) {
	g.join(d.GetGroup())
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range d.GetMembers() {
		if !g.mu.several && slices.Contains(m.GetRoles(), "coordinator") && !slices.Contains(g.mu.binds, m.GetBind()) {
			g.mu.binds = append(g.mu.binds, m.GetBind())
		}
	}
}

// join adds Raft members. Known ones stay, since a node's view may be incomplete.
func (g *leaderTracker) join(binds []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, bind := range binds {
		g.mu.several = true
		if !slices.Contains(g.mu.binds, bind) {
			g.mu.binds = append(g.mu.binds, bind)
			rpc.Prefetch(g.network, bind) // a failover has no time for a slow lookup
		}
	}
}

func (g *leaderTracker) others() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.mu.binds)
}

// awaitNames waits for the pending first lookups of the coordinators' names, and reports whether any has succeeded.
func (g *leaderTracker) awaitNames(ctx context.Context) (learned bool) {
	expired, cancel := context.WithCancel(ctx)
	cancel()
	var unknown []string
	for _, bind := range g.others() {
		_, err := rpc.Resolve(expired, g.network, bind)
		if err != nil {
			unknown = append(unknown, bind)
		}
	}
	for _, bind := range unknown {
		_, err := rpc.Resolve(ctx, g.network, bind)
		learned = learned || err == nil
	}
	return learned
}

func (g *leaderTracker) replicated() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.several
}

// findLeader returns the answer of the coordinator that says that it leads, and where it came from; nil if none does. All are
// asked at once, since a machine that is stopped or cut off takes seconds to give no answer.
func (g *leaderTracker) findLeader(ctx context.Context) (leader *parleyv1.DescribeReply, at string) {
	ctx, found := context.WithTimeout(ctx, leaderSearchTimeout)
	defer found()
	var asking sync.WaitGroup
	var first sync.Once
	for _, address := range slices.Compact(slices.Sorted(slices.Values(append(g.others(), g.address)))) {
		asking.Go(func() {
			if d, from := g.awaitLeadership(ctx, address); d != nil {
				first.Do(func() { leader, at = d, from })
				found()
			}
		})
	}
	asking.Wait()
	if leader != nil {
		g.setWaitReason("")
	}
	return leader, at
}

// awaitLeadership asks a node until it says that it leads. It returns nil when ctx ends.
func (g *leaderTracker) awaitLeadership(ctx context.Context, address string) (d *parleyv1.DescribeReply, at string) {
	for {
		d, at, err := describe(ctx, g.network, address)
		g.learn(d)
		if err == nil && leads(d) {
			return d, at
		}
		if d.GetWaits() != "" {
			g.setWaitReason(fmt.Sprintf("The coordinator at %s waits for %s", address, d.GetWaits()))
		}
		if !clock.Sleep(ctx, leaderPollInterval) {
			return nil, ""
		}
	}
}

func (g *leaderTracker) setWaitReason(waits string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.waits = waits
}

// waitReason says why nobody leads.
func (g *leaderTracker) waitReason() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return cmp.Or(g.mu.waits, "None of these is the leader: "+strings.Join(g.mu.binds, ", "))
}

func (g *leaderTracker) noLeaderError() error {
	return fmt.Errorf("%w: a quorum (majority) of its coordinators must be running. %s", ErrUnreachable, g.waitReason())
}

var errReplaced = param.Errorf(param.Retryable, "the leader has changed")

// watchLeader returns a context that is canceled with errReplaced if the leader at bind is silent and another has taken
// over. Call heard on each message.
func (g *leaderTracker) watchLeader(ctx context.Context, bind string) (_ context.Context, heard, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	silence := time.NewTimer(leaderCheckDelay)
	heard = func() { silence.Reset(leaderCheckDelay) }
	var looking sync.WaitGroup
	looking.Go(func() {
		for ; ; heard() {
			select {
			case <-ctx.Done():
				return
			case <-silence.C:
			}
			if !g.replicated() {
				continue
			}
			if d, _ := g.findLeader(ctx); d != nil && d.GetCoordinator() != bind {
				cancel(errReplaced)
			}
		}
	})
	return ctx, heard, func() { cancel(nil); looking.Wait(); silence.Stop() }
}

// callOnce calls the coordinator, and cancels the call if the leader changes.
func (c *Client) callOnce(ctx context.Context, call func(context.Context) error) error {
	ctx, _, end := c.group.watchLeader(ctx, c.bind)
	defer end()
	err := call(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errReplaced) {
		return errReplaced
	}
	return err
}

// callWithFailover calls the coordinator. In a Raft group it retries on the next leader, for at most patience.
func (c *Client) callWithFailover(ctx context.Context, patience time.Duration, call func(context.Context) error) error {
	return c.outlast(ctx, func() error { return c.callLeader(ctx, patience, call) })
}

func (c *Client) callLeader(ctx context.Context, patience time.Duration, call func(context.Context) error) error {
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		try, cancel := context.WithTimeout(within, connectTimeout)
		err := c.callOnce(try, call)
		cancel()
		if !param.IsUnavailable(err) || !c.group.replicated() {
			return err
		}
		if !clock.Sleep(within, retryInterval) {
			return c.group.noLeaderError()
		}
		c.reconnect(within)
	}
}
