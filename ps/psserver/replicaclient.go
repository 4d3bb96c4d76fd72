package psserver

import (
	"context"

	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/ps"
)

// This file is how the server of a primary range talks to that of its replica. It uses the same requests as workers do,
// addressed to the replica's id: an update travels as a push, and a request for a digest as a pull. The other end is
// hostedRange.serveReplicaLocked. The node's agent passes the client to Server.AttachReplica.
//
// An update is what the replica needs to repeat one change of the range, such as the sum of a round's contributions. A
// digest is a checksum of the parameters at some offsets, by which the primary checks that the two still agree.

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
	ctx      context.Context // ends when the replica is detached
	requests RequestSender   // routes to the replica's server, and retries
	id       param.RangeID   // the id of the replica, which differs from that of its range
}

// Send implements ReplicaClient.
func (c *rpcReplicaClient) Send(p ps.Push, done func(error)) {
	update := &exchange.Request{
		Range:   c.id,
		Worker:  p.Worker,
		Term:    p.Term,
		Others:  p.Others,
		Round:   p.Round,
		Steps:   p.Steps,
		Push:    true,
		Offsets: p.Offsets,
		Change:  p.Change,
		Rows:    p.Rows,
		Loss:    p.Loss,
	}
	c.requests.Send(c.ctx, []*exchange.Request{update}, func(r exchange.Reply) { done(r.Err) })
}

// Digest implements ReplicaClient. The pull's round carries applied, the number of updates after which the checksum is
// wanted. tell gets the result. The response has the two 16-bit halves of the checksum, since a float32 represents
// these exactly.
func (c *rpcReplicaClient) Digest(offsets []uint32, applied int64, tell func(uint32, error)) {
	pull := &exchange.Request{Range: c.id, Round: param.Round(applied), Offsets: offsets}
	c.requests.Send(c.ctx, []*exchange.Request{pull}, func(r exchange.Reply) {
		if r.Err == nil && len(r.Values) != 2 {
			r.Err = param.Errorf(param.Invalid, "invalid replica checksum of %d values", len(r.Values))
		}
		if r.Err != nil {
			tell(0, r.Err)
			return
		}
		digest := uint32(r.Values[0])<<16 | uint32(r.Values[1])
		// Done releases the memory of the response's values.
		if r.Done != nil {
			r.Done()
		}
		tell(digest, nil)
	})
}
