package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// Connect asks the node at address for the coordinator and connects to it. The
// error is ErrUnreachable when there is no answer in a few seconds.
func Connect(ctx context.Context, network rpc.Network, address string) (*Client, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	c := &Client{network: network, group: &leaderTracker{network: network, address: address}}
	for leaderless := error(nil); ; {
		asked := time.Now()
		d, at, err := describe(ctx, network, address)
		switch {
		case param.KindOf(err) == param.Retryable && ctx.Err() == nil && time.Since(asked) > refusedWithin:
			continue // the node is listening, but busy or stopped
		case err != nil && ctx.Err() != nil && leaderless != nil: // timed out after an earlier response
			return nil, leaderless
		case err != nil:
			return nil, unreachable(address, err)
		}
		c.group.learn(d)
		leaderless = fmt.Errorf("%w: the node at %s knows no node with the role coordinator: start an agent that has it", ErrUnreachable, address)
		if d.GetCoordinator() == "" && len(c.group.others()) > 0 {
			d, at = c.group.findLeader(ctx)
			leaderless = c.group.noLeaderError()
		}
		if d.GetCoordinator() != "" {
			if err := c.use(d, at); err != nil {
				return nil, fmt.Errorf("%w: coordinator at %s: %w", ErrUnreachable, d.GetCoordinator(), err)
			}
			return c, nil
		}
		if !clock.Sleep(ctx, retryInterval) {
			return nil, leaderless
		}
	}
}

// reconnect looks for the coordinator anew: it may be at another address.
func (c *Client) reconnect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if c.group.replicated() {
		_ = c.use(c.group.findLeader(ctx)) // on error the connection stays
		return
	}
	for _, address := range append([]string{c.group.address}, c.group.others()...) {
		if d, at, err := describe(ctx, c.network, address); err == nil {
			c.group.learn(d)
			_ = c.use(d, at)
			return
		}
	}
}

// use connects to the coordinator that a node names, if that is another one.
func (c *Client) use(d *parleyv1.DescribeReply, at string) error {
	leader := leaderOf(d, at)
	if leader == "" || leader == c.coordinator {
		return nil
	}
	conn, err := c.network.Dial(leader, rpc.Control)
	if err != nil {
		return err
	}
	if c.conn != nil {
		c.conn.Close()
	}
	c.conn, c.coordinator, c.bind = conn, leader, d.GetCoordinator()
	return nil
}

// unreachable wraps ErrUnreachable, omitting gRPC's details of a refused connection.
func unreachable(address string, err error) error {
	if param.KindOf(err) == param.Retryable {
		return fmt.Errorf("%w: no response from %s: is an agent running there?", ErrUnreachable, address)
	}
	return fmt.Errorf("%w: %s: %w", ErrUnreachable, address, err)
}

// describe asks the node at address, and also returns where the answer came from: a name may
// stand for several nodes, and for another one when it is dialled again.
func describe(ctx context.Context, network rpc.Network, address string) (d *parleyv1.DescribeReply, at string, err error) {
	conn, err := network.Dial(address, rpc.Control)
	if err != nil {
		return nil, "", err
	}
	defer conn.Close()
	var from peer.Peer
	d, err = parleyv1.NewClusterClient(conn).Describe(ctx, &parleyv1.DescribeRequest{}, grpc.Peer(&from))
	if from.Addr == nil { // a network within the process
		return d, address, err
	}
	return d, from.Addr.String(), err
}

// leaderOf returns the address at which to reach the coordinator. If the node that was asked is the coordinator, that
// is the address asked, because its address within the cluster may not be reachable from here, as behind NAT or a
// container's published port.
func leaderOf(d *parleyv1.DescribeReply, asked string) string {
	if leads(d) {
		return asked
	}
	return d.GetCoordinator()
}

// leads reports whether a node says that it is the coordinator itself.
func leads(d *parleyv1.DescribeReply) bool {
	return slices.ContainsFunc(d.GetMembers(), func(m *parleyv1.Member) bool {
		return m.GetNode() == d.GetNode() && m.GetBind() == d.GetCoordinator()
	})
}
