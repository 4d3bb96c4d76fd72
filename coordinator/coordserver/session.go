package coordserver

// This file serves the stream between a node's agent and the coordinator. gRPC calls Server.Session for each agent.
// Messages from the node go on to receive.go, and messages to it come from the session's queue.
//
// The node's first message is its hello, and the coordinator's is the welcome. In between, the coordinator dials the
// node back at its advertised address, to check that it can be reached. The node's lease is how long it may then be
// silent.
//
// A job that was loaded from an earlier coordinator begins with a takeover: it waits for its nodes to register again,
// each with an inventory of the workers and ranges that it still has.

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"parley/coordinator"
	"parley/internal/linalg/buffer"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// session is a node's stream to the coordinator. The node is a member as long as it lasts. The lock guards the fields,
// except messagePending and those that never change.
type session struct {
	// member describes the node to the jobs. Its counters, memory limit and reachability change, and the rest does not.
	member  coordinator.Member
	version string                                   // the node's version of Parley
	roles   []string                                 // the roles that its hello has named
	out     *rpc.Queue[*parleyv1.CoordinatorMessage] // the messages to send; putting one never blocks
	cancel  context.CancelCauseFunc                  // ends the stream

	// inventory is the work that the node has brought along, for the jobs that were being taken over when it
	// registered.
	inventory map[param.JobID]*parleyv1.Holding
	// unchecked says that the node gets no work yet, because its first dial-back has not ended: see linkWatcher.
	unchecked bool

	// These decide whether the node's lease has expired. A silence from which the node has recently returned shows that
	// the cluster is overloaded, and may excuse one of another node that is up to 4 times as long. A node is under load
	// if it has recently worked hard for a while without completing a round. Its heartbeats may then be seconds late,
	// so it has a longer lease.
	heartbeat      heartbeatTracker // when its last message arrived, and how regular they are
	overload       overloadMeter    // its longest recent silence
	load           loadMeter        // whether it is under load
	ackedAt        time.Time        // when the coordinator last acknowledged a heartbeat
	heardAt        time.Time        // when another node last received a byte from it; zero if none was asked
	messagePending atomic.Bool      // a received message has not been handled yet

	// These are from the node's last heartbeat.
	idle            bool                // it had no work
	noWorkers       bool                // it had no workers
	linkBusy        bool                // its network interface had so much traffic that calls may time out
	storeWait       string              // why it waited for an object store or the like; "" if it did not
	memory          int64               // the bytes that it used
	jobMemory       map[string]int64    // the bytes of each job, also shortly after the job's end
	outOfMemory     error               // set if it was near its memory limit, as the likely cause should it die
	resources       *parleyv1.Resources // its measured resources; nil until it has measured them
	certificateEnds int64               // when its certificate expires, in seconds since 1970; 0 without TLS
	certificateLate bool                // the renewal of that certificate is overdue

	shortageAt time.Time // when a job last failed for lack of memory on the node

	draining     bool // it wants to leave
	drainDelayed bool // its work cannot move until a computation has ended
	drainStored  bool // a write of the roster that says so has been attempted
}

// Session serves one agent, from its hello until its stream breaks or the coordinator ends the session.
func (s *Server) Session(stream parleyv1.Control_SessionServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	hello := first.GetHello()
	if err := s.checkHello(hello, pki.CallerOf(stream.Context())); err != nil {
		return err
	}
	// A new leader must first have loaded its jobs.
	s.awaitRecovery(stream.Context())
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	x, err := s.members.open(hello, cancel)
	if err != nil {
		return err
	}
	defer x.out.Close()
	failed := make(chan error, 2) // has room for the sender and the receiver, so that neither blocks
	go func() {
		s.members.links.watch(ctx, x) // the welcome is sent only when the first dial-back has ended, or is overdue
		failed <- x.out.Each(ctx, func(m *parleyv1.CoordinatorMessage) error { return s.largeOrders.send(ctx, stream, m) })
	}()
	go func() { failed <- s.receive(stream, x) }()
	select {
	case err = <-failed:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members.endSessionLocked(x, sessionError(err))
	if errors.Is(err, io.EOF) { // the agent has closed it
		return nil
	}
	return err
}

// checkHello rejects a node of another cluster, or one whose certificate is not its own. by is nil in a cluster without
// authentication.
func (s *Server) checkHello(hello *parleyv1.Hello, by *pki.Caller) error {
	if hello == nil {
		return param.Errorf(param.Invalid, "the first message of a session must be a hello")
	}
	if hello.GetLabel() != s.config.Label {
		s.config.Logger.Warn("rejected a node of another cluster",
			"member", hello.GetNode(), "its_label", hello.GetLabel(), "label", s.config.Label)
		return param.Errorf(param.Invalid, "this is cluster %q, not %q", s.config.Label, hello.GetLabel())
	}
	if hello.GetNode() == "" || hello.GetBind() == "" {
		return param.Errorf(param.Invalid, "a hello without a name and an address")
	}
	if by != nil {
		// The certificate must be valid for the address (Bind) and the roles that the node claims. The name of a node
		// begins with its address, so the next check keeps it from taking the name of another.
		if err := by.Is(hello.GetBind(), hello.GetRoles()); err != nil {
			s.config.Logger.Warn("rejected a node whose certificate does not match its identity",
				"member", hello.GetNode(), "error", err)
			return err
		}
		if !strings.HasPrefix(hello.GetNode(), hello.GetBind()+"-") {
			return param.Errorf(param.Denied, "a node at %s cannot be called %s", hello.GetBind(), hello.GetNode())
		}
	}
	return nil
}

// sendLimiter is a semaphore for orders with manifests, which may be large and go to all nodes at once. Without it,
// heartbeat acknowledgements and Raft messages would wait for the processor until all of them are sent. Those orders
// are Prepare and Fit, whose manifests describe the job's data with its dictionaries.
type sendLimiter chan struct{}

const (
	// largeSends is the number of slots. More would send large orders sooner, and leave less processor time to the
	// small messages.
	largeSends = 4
	// largeWait is how long a send waits for a slot before it goes ahead without one. The sends that hold the slots may
	// be blocked on a dead node.
	largeWait = time.Second
)

// send sends a message to a node, in pieces if it is large. An order with manifests first waits for a slot.
func (l sendLimiter) send(
	ctx context.Context, stream parleyv1.Control_SessionServer, m *parleyv1.CoordinatorMessage,
) error {
	if m.GetPrepare() != nil || m.GetFit() != nil {
		select {
		case l <- struct{}{}:
			defer func() { <-l }()
		case <-time.After(largeWait):
		case <-ctx.Done():
		}
	}
	return rpc.SendPieces(m, stream.Send, func(p *parleyv1.Piece) error {
		return stream.Send(parleyv1.ToAgent(p))
	})
}

// sessionError replaces gRPC's unhelpful message about a dead process.
func sessionError(err error) error {
	if param.KindOf(err) == param.Unknown {
		return errors.New("its connection broke")
	}
	return err
}

// announceNodes tells a job of new members. While its machine is taking the job over from an earlier coordinator, each
// node joins alone and is followed by its inventory, since any of them may complete the takeover. The others join
// together.
func (r *jobRecord) announceNodes(now time.Time, nodes []*session) {
	rest := nodes
	for ; len(rest) > 0 && r.machine.TakingOver(); rest = rest[1:] {
		r.join(now, rest[:1])
		r.machine.Step(now, rest[0].member.Node, rest[0].inventory[r.id])
	}
	for _, x := range rest {
		// The takeover has just ended without this node, so its state of the job is stale.
		if x.inventory[r.id] != nil {
			x.disown(string(r.id))
		}
	}
	if len(rest) > 0 {
		r.join(now, rest)
	}
}

// disown ends a node's work on a job that goes on without it.
func (x *session) disown(job string) {
	x.out.Put(parleyv1.ToAgent(&parleyv1.End{Job: job, Reason: "the node's session had ended", Disowned: true}))
}

// join tells a job's machine of members, or of changes to them. A node that is too small for the job joins without its
// roles, and one that is draining is drained at once. Too small means that the job has run out of memory on a node of
// about that size, or on a larger one.
func (r *jobRecord) join(now time.Time, nodes []*session) {
	r.machine.Join(now, buffer.Map(nodes, func(x *session) coordinator.Member {
		member := x.member
		member.Trainer = member.Trainer && r.mayUse(x)
		member.Server = member.Server && r.mayUse(x)
		return member
	})...)
	for _, x := range nodes {
		if x.draining {
			r.machine.Drain(now, x.member.Node)
		}
	}
}
