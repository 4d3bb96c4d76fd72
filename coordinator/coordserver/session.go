package coordserver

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
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// session is a node's stream to the coordinator. The node is a member as long as it lasts.
type session struct {
	member         coordinator.Member
	build          protocol.Build
	roles          []string
	heartbeat      heartbeatTracker
	overload       overloadMeter
	load           loadMeter
	ackedAt        time.Time   // the time of the last acknowledgement
	heardAt        time.Time   // when another node last received a byte from it, if it was asked
	messagePending atomic.Bool // a received message has not been handled yet
	storeWait      string      // as in parleyv1.Heartbeat
	out            *rpc.Queue[*parleyv1.CoordinatorMessage]
	cancel         context.CancelCauseFunc

	unchecked       bool      // it gets no work until its first dial-back has ended
	linkBusy        bool      // as in parleyv1.Heartbeat
	idle            bool      // it had no work at its last heartbeat
	noWorkers       bool      // it had no workers at its last heartbeat
	outOfMemory     error     // set if it was near its memory limit at its last heartbeat
	shortageAt      time.Time // when a job was last out of memory there
	certificateEnds int64     // when its certificate expires; late is set if the renewal is overdue
	certificateLate bool
	version         string           // of Parley
	memory          int64            // as in parleyv1.Heartbeat
	jobMemory       map[string]int64 // likewise
	resources       *parleyv1.Resources
	draining        bool                                      // it wants to leave
	drainDelayed    bool                                      // as in parleyv1.HeartbeatAck
	drainStored     bool                                      // writing its drain to the roster was attempted
	inventory       map[param.JobID]coordinator.NodeInventory // its state of the jobs that are being taken over
}

// Session serves one agent.
func (s *Server) Session(stream parleyv1.Control_SessionServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	hello := first.GetHello()
	if err := s.checkHello(hello, pki.CallerOf(stream.Context())); err != nil {
		return err
	}
	s.awaitRecovery(stream.Context())
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	x, err := s.members.open(hello, cancel)
	if param.KindOf(err) == param.Invalid {
		clock.Sleep(ctx, rejectionDelay) // old builds ask again at once
	}
	if err != nil {
		return err
	}
	defer x.out.Close()
	broke := make(chan error, 2) // one of the sender, one of the receiver
	go func() {
		s.members.links.watch(ctx, x) // the welcome waits for it
		broke <- x.out.Each(ctx, func(m *parleyv1.CoordinatorMessage) error { return s.largeOrders.send(ctx, stream, m) })
	}()
	go func() { broke <- s.receive(stream, x) }()
	select {
	case err = <-broke:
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

// checkHello rejects a node of another cluster, or one whose certificate is not its own.
func (s *Server) checkHello(hello *parleyv1.Hello, by *pki.Caller) error {
	if hello == nil {
		return param.Errorf(param.Invalid, "the first message of a session must be a hello")
	}
	if hello.GetLabel() != s.config.Label {
		s.config.Logger.Warn("rejected a node of another cluster", "member", hello.GetNode(), "its_label", hello.GetLabel(), "label", s.config.Label)
		return param.Errorf(param.Invalid, "this is cluster %q, not %q", s.config.Label, hello.GetLabel())
	}
	if hello.GetNode() == "" || hello.GetBind() == "" {
		return param.Errorf(param.Invalid, "a hello without a name and an address")
	}
	if by != nil {
		if err := by.Is(hello.GetBind(), hello.GetRoles()); err != nil {
			s.config.Logger.Warn("rejected a node whose certificate does not match its identity", "member", hello.GetNode(), "error", err)
			return err
		}
		if !strings.HasPrefix(hello.GetNode(), hello.GetBind()+"-") {
			return param.Errorf(param.Denied, "a node at %s cannot be called %s", hello.GetBind(), hello.GetNode())
		}
	}
	return nil
}

// sendLimiter is a semaphore for orders with manifests, which may be large and go to all nodes at once. Without it,
// heartbeat acknowledgements and Raft messages would wait for the processor until all of them are sent.
type sendLimiter chan struct{}

const (
	largeSends = 4
	// largeWait is how long a send waits for a slot before it goes ahead without one. The sends that hold the slots may
	// be blocked on a dead node.
	largeWait = time.Second
)

// send sends a message to a node, when it is its turn.
func (l sendLimiter) send(ctx context.Context, stream parleyv1.Control_SessionServer, m *parleyv1.CoordinatorMessage) error {
	if m.GetPrepare() != nil || m.GetFit() != nil {
		select {
		case l <- struct{}{}:
			defer func() { <-l }()
		case <-time.After(largeWait):
		case <-ctx.Done():
		}
	}
	return rpc.SendPieces(m, stream.Send, func(p *parleyv1.Piece) error {
		return stream.Send(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Piece{Piece: p}})
	})
}

// sessionError replaces gRPC's unhelpful message about a dead process.
func sessionError(err error) error {
	if param.KindOf(err) == param.Unknown {
		return errors.New("its connection broke")
	}
	return err
}

func (r *jobRecord) announceNodes(now time.Time, nodes []*session) {
	rest := nodes
	for ; len(rest) > 0 && r.machine.TakingOver(); rest = rest[1:] {
		r.join(now, rest[:1])
		r.machine.Step(now, rest[0].member.Node, rest[0].inventory[r.id])
	}
	for _, x := range rest {
		// The takeover has just ended without this node, so its state of the job is stale.
		if x.inventory[r.id].Any {
			x.disown(string(r.id))
		}
	}
	if len(rest) > 0 {
		r.join(now, rest)
	}
}

// disown ends a node's work on a job.
func (x *session) disown(job string) {
	x.out.Put(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{
		Job: job, Reason: "the node's session had ended", Disowned: true}}})
}

// join tells a job of members.
func (r *jobRecord) join(now time.Time, nodes []*session) {
	r.machine.Join(now, buffer.Map(nodes, func(x *session) coordinator.Member {
		member := x.member
		member.Trainer, member.Server = member.Trainer && r.mayUse(x), member.Server && r.mayUse(x)
		return member
	})...)
	for _, x := range nodes {
		if x.draining {
			r.machine.Drain(now, x.member.Node)
		}
	}
}
