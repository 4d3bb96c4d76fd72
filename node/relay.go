package node

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"parley/internal/artifact"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node/agent"
	parleyv1 "parley/proto/parley/v1"
)

// modelRelay serves models: the node's own, and those of other members for clients that can reach only this
// node, such as through a container's published port.
type modelRelay struct {
	parleyv1.UnimplementedModelsServer
	node *Node
}

// relayIdleTimeout bounds the wait for each piece of a model.
const relayIdleTimeout = 30 * time.Second

// Fetch sends a model: the copy that is here, or that of the node which keeps it. Each of several coordinators may have one.
func (r *modelRelay) Fetch(q *parleyv1.FetchRequest, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	n, from := r.node, q.GetFrom()
	if err := n.mayFetch(pki.CallerOf(stream.Context()), q); err != nil {
		return err
	}
	rpc.CompressReplies(stream.Context())
	if q.GetEarly() {
		return r.fetchEarly(q, stream)
	}
	id, number, isVersion := strings.Cut(q.GetJob(), "/"+artifact.VersionsDir+"/")
	if isVersion {
		return r.fetchVersion(q, id, number, stream)
	}
	if from == n.address || n.agent.Models().Has(q.GetJob()) {
		return n.agent.Models().Fetch(q, stream)
	}
	var keepers []string
	// Relay only from members, or a client could make this node connect to any address.
	if slices.ContainsFunc(n.members.Members(), func(m *parleyv1.Member) bool { return m.GetBind() == from }) {
		keepers = append(keepers, from)
	}
	if n.raft != nil {
		keepers = append(keepers, n.raft.PeerAddresses()...)
	}
	if len(keepers) == 0 && from != "" {
		return param.Errorf(param.Invalid, "no node of the cluster has the address %s", from)
	}
	err := error(nil)
	for _, keeper := range keepers {
		var begun bool
		if begun, err = r.forward(keeper, q.GetJob(), stream); begun || err == nil {
			return err
		}
	}
	if err == nil { // Fetch reports that the model is missing
		return n.agent.Models().Fetch(q, stream)
	}
	return err
}

// fetchEarly sends files of a running job's model: those that training does not change, or those that are being saved.
func (r *modelRelay) fetchEarly(q *parleyv1.FetchRequest, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	id := param.JobID(q.GetJob())
	if r.node.coord == nil {
		return param.Errorf(param.NotOwner, "only the coordinator has the files of job %s while it runs", id)
	}
	files, err := r.node.coord.EarlyModelFiles(id)
	if err != nil {
		return err
	}
	if files == nil {
		return r.node.agent.Models().SendGrowing(q, stream)
	}
	return agent.SendPrepared(files, stream)
}

// forward sends the model that another node has, and reports whether it has begun to.
func (r *modelRelay) forward(from, job string, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) (begun bool, err error) {
	conn, err := r.node.config.Network.Dial(from, rpc.Data)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	silence := time.AfterFunc(relayIdleTimeout, cancel)
	defer silence.Stop()
	source, err := parleyv1.NewModelsClient(conn).Fetch(ctx, &parleyv1.FetchRequest{Job: job, From: from})
	for err == nil {
		var piece *parleyv1.FetchReply
		if piece, err = source.Recv(); err != nil {
			break
		}
		begun = true
		silence.Reset(relayIdleTimeout)
		if err = stream.Send(piece); err != nil {
			return begun, err
		}
	}
	switch {
	case errors.Is(err, io.EOF):
		return begun, nil
	case ctx.Err() != nil && stream.Context().Err() == nil:
		return begun, param.Errorf(param.Retryable, "the model transfer from node %s stalled for %v", from, relayIdleTimeout)
	}
	return begun, err
}

// mayFetch lets a trainer fetch only the models that it is to deliver. Only the coordinator can verify a job's pass.
func (n *Node) mayFetch(by *pki.Caller, q *parleyv1.FetchRequest) error {
	switch {
	case by == nil || !by.Node || by.May(Coordinator, Server):
		return nil
	case n.coord == nil:
		return param.Errorf(param.Retryable, "trainers must fetch models through the coordinator")
	case !n.coord.Opens(param.JobID(q.GetJob()), q.GetPass()):
		return param.Errorf(param.Denied, "node %s is not authorized to deliver the results of job %s", by.Name, q.GetJob())
	}
	return nil
}
