package agent

import (
	"context"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psclient"
	"parley/ps/psserver"
)

// replicaClients are the connections to the servers that hold replicas of this node's ranges.
type replicaClients struct {
	client  *psclient.Client // nil before there was one
	servers []string         // the address of each range's replica
	cancel  map[param.RangeID]context.CancelFunc
}

// reset ends all replication, and makes room for so many ranges. A client has a fixed number of them.
func (c *replicaClients) reset(ranges int) {
	for _, cancel := range c.cancel {
		cancel()
	}
	if c.client != nil {
		c.client.Route(make([]string, len(c.servers))) // closes its links
	}
	c.client, c.servers, c.cancel = nil, make([]string, ranges), map[param.RangeID]context.CancelFunc{}
}

// replicate begins or ends the replica of a range.
func (w *jobRanges) replicate(m *parleyv1.CopyOrder) {
	id := m.GetRange()
	if m.GetForget() {
		w.agent.config.Ranges.DropReplicas(w.id, id, param.ReplicaView(m.GetView()))
		return
	}
	ctx := w.routeReplica(id, m.GetTo(), int(m.GetRanges()))
	if m.GetTo() == "" {
		w.agent.config.Ranges.DetachReplica(w.id, id)
		return
	}
	tell := func(err error) {
		if ctx.Err() == nil {
			w.send(&parleyv1.Copied{Range: id, View: m.GetView(), Fault: parleyv1.FaultOf(err)})
		}
	}
	w.group.Go(func() {
		if err := w.startReplication(ctx, m, tell); err != nil {
			tell(err)
		}
	})
}

// routeReplica sets the address of a range's replica, and cancels replication to the previous one. It returns the
// context for the new replication.
func (w *jobRanges) routeReplica(id param.RangeID, to string, ranges int) context.Context {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := &w.replicas
	if ranges > len(c.servers) { // the first order, or one of a trial with more ranges than the earlier ones
		c.reset(ranges)
	}
	if cancel := c.cancel[id]; cancel != nil {
		cancel()
	}
	c.servers[id] = to
	if c.client != nil {
		c.client.Route(c.servers)
	}
	ctx, cancel := context.WithCancel(w.ctx)
	c.cancel[id] = cancel
	return ctx
}

// cancelReplication ends what is sent to the replica of a range that is no longer here.
func (w *jobRanges) cancelReplication(id param.RangeID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if cancel := w.replicas.cancel[id]; cancel != nil {
		cancel()
	}
}

// replicaTransfers is how many new replicas a server sends at a time. Each takes a copy of its range here, and two
// on the other server, so sending all at once would need several times the memory of the model.
const replicaTransfers = 2

// startReplication sends a snapshot of a range to another server, and then keeps forwarding its updates.
func (w *jobRanges) startReplication(ctx context.Context, m *parleyv1.CopyOrder, ready func(error)) error {
	// A range that has just moved skips the limit: only one moves at a time, and workers are waiting for it.
	if !m.GetWhole() {
		if err := w.transfers.Acquire(ctx, 1); err != nil {
			return err
		}
		defer w.transfers.Release(1)
	}
	id, held := m.GetRange(), w.agent.config.Ranges
	y, frozen, err := held.BeginReplica(ctx, w.id, id, psserver.ReplicaOptions{Whole: m.GetWhole()})
	if err != nil {
		return err
	}
	y.Handover.Snapshot = frozen.Snapshot()
	stream, err := w.openTransfer(ctx, m.GetTo())
	if err != nil {
		return err
	}
	defer stream.stop()
	if m.GetWhole() {
		w.moving.Add(1)
		defer w.moving.Add(-1)
	}
	if err := w.sendRange(stream, y, m.GetSpec(), &parleyv1.AdoptPiece{Copy: true, View: m.GetView()}); err != nil {
		return err
	}
	return held.AttachReplica(ctx, w.id, id, psserver.NewReplicaClient(ctx, w.replicaClient(y.Pass), id.Copy(param.ReplicaView(m.GetView()))), ready)
}

// replicaClient returns the client of the servers with replicas.
func (w *jobRanges) replicaClient(pass string) *psclient.Client {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.replicas.client == nil {
		client := psclient.New(psclient.Config{Job: w.id, Pass: pass, Servers: w.replicas.servers, Dial: w.agent.dialer.data, Logger: w.agent.config.Logger})
		w.group.Go(func() { client.Run(w.ctx) })
		w.replicas.client = client
	}
	return w.replicas.client
}

// promote turns this node's replicas into the primaries of lost ranges.
func (w *jobRanges) promote(m *parleyv1.Promote) {
	err := w.agent.config.Ranges.Promote(w.id, m.GetCopies(), m.GetTerms())
	w.send(&parleyv1.Promoted{Fault: parleyv1.FaultOf(err)})
}
