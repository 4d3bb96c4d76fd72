package psserver

import (
	"context"

	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/ps"
)

// RequestSender sends requests to the servers of a job. psclient.Client implements it.
type RequestSender interface {
	Send(ctx context.Context, requests []*exchange.Request, reply func(exchange.Reply))
}

// NewReplicaClient returns a client for the replica with the given id. It uses the connections of pulls and
// pushes until ctx ends.
func NewReplicaClient(ctx context.Context, requests RequestSender, id param.RangeID) ReplicaClient {
	return &rpcReplicaClient{ctx, requests, id}
}

// rpcReplicaClient implements ReplicaClient over a RequestSender.
type rpcReplicaClient struct {
	ctx      context.Context
	requests RequestSender
	id       param.RangeID
}

// Send implements ReplicaClient.
func (c *rpcReplicaClient) Send(p ps.Push, done func(error)) {
	c.requests.Send(c.ctx, []*exchange.Request{{Range: c.id, Worker: p.Worker, Term: p.Term, Others: p.Others, Round: p.Round, Push: true,
		Offsets: p.Offsets, Change: p.Change, Rows: p.Rows, Loss: p.Loss}}, func(r exchange.Reply) { done(r.Err) })
}

// Digest implements ReplicaClient.
func (c *rpcReplicaClient) Digest(offsets []uint32, applied int64, tell func(uint32, error)) {
	c.requests.Send(c.ctx, []*exchange.Request{{Range: c.id, Round: param.Round(applied), Offsets: offsets}}, func(r exchange.Reply) {
		if r.Err == nil && len(r.Values) != 2 {
			r.Err = param.Errorf(param.Invalid, "invalid replica checksum of %d values", len(r.Values))
		}
		if r.Err != nil {
			tell(0, r.Err)
			return
		}
		digest := uint32(r.Values[0])<<16 | uint32(r.Values[1])
		if r.Done != nil {
			r.Done()
		}
		tell(digest, nil)
	})
}
