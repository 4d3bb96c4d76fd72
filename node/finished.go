package node

import (
	"context"

	"parley/coordinator/coordserver"
	"parley/internal/storage/source"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// deliver writes the results of a finished job to its output, if this node can reach it.
func (n *Node) deliver(ctx context.Context, m *parleyv1.Deliver) (found bool, err error) {
	cl, err := client.Connect(ctx, n.config.Network, n.address)
	if err != nil {
		return false, err
	}
	defer cl.Close()
	return cl.Deliver(ctx, m, n.permit, source.Options{Logger: n.config.Logger})
}

// track has a job of this coordinator logged to MLflow, if the node does that.
func (n *Node) track(log coordserver.JobLog) {
	if t := n.config.Tracker; t != nil {
		t.Add(log)
	}
}
