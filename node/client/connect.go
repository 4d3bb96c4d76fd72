package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/net/dial"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// Connect asks the node at address for the coordinator and connects to it. The error is ErrUnreachable when there is no
// answer in a few seconds, and param.Invalid if the node runs another release. The time for looking up host names comes
// on top of those seconds.
func Connect(ctx context.Context, network rpc.Network, address string) (*Client, error) {
	_, err := rpc.Resolve(ctx, network, address)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	c := &Client{network: network, group: &leaderTracker{network: network, address: address}}
	d, at, err := c.findCoordinator(ctx)
	if err != nil && c.group.awaitNames(ctx) { // the leader may be one of the nodes whose names were not known yet
		d, at, err = c.findCoordinator(ctx)
	}
	if err != nil {
		return nil, err
	}
	_, err = rpc.Resolve(ctx, network, leaderOf(d, at))
	if err == nil {
		err = c.use(d, at)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: coordinator at %s: %w", ErrUnreachable, d.GetCoordinator(), err)
	}
	if isAlone(d) {
		c.group.stray = fmt.Sprintf("the node at %s is a cluster of its own for now: it waits for %s", at, d.GetWaits())
	}
	return c, nil
}

// Stray returns a warning if the coordinator leads only because it has not found the cluster that it was told to join,
// and otherwise "".
func (c *Client) Stray() string { return c.group.stray }

// isAlone reports whether a node knows no other, and says that it waits for them.
func isAlone(d *parleyv1.DescribeReply) bool {
	return len(d.GetMembers()) == 1 && d.GetWaits() != "" && len(d.GetGroup()) == 0
}

// findCoordinator returns an answer that names the coordinator, and where it came from.
func (c *Client) findCoordinator(ctx context.Context) (*parleyv1.DescribeReply, string, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	address := c.group.address
	for leaderless := error(nil); ; {
		asked := time.Now()
		d, at, err := describe(ctx, c.network, address)
		switch {
		case param.KindOf(err) == param.Retryable && ctx.Err() == nil && time.Since(asked) > refusedWithin:
			continue // the node is listening, but busy or stopped
		case err != nil && ctx.Err() != nil && leaderless != nil: // timed out after an earlier response
			return nil, "", leaderless
		case isRefusal(err):
			return nil, "", fmt.Errorf("%s: %w", address, err)
		case err != nil:
			return nil, "", unreachable(address, err)
		}
		c.group.learn(d)
		leaderless = fmt.Errorf("%w: the node at %s knows no node with the role coordinator: start an agent that has it", ErrUnreachable, address)
		if d.GetWaits() != "" {
			leaderless = fmt.Errorf("%w: the node at %s waits for %s", ErrUnreachable, address, d.GetWaits())
		}
		if d.GetCoordinator() == "" && len(c.group.others()) > 0 && !isAlone(d) {
			d, at = c.group.findLeader(ctx)
			leaderless = c.group.noLeaderError()
		}
		if d.GetCoordinator() != "" {
			return d, at, nil
		}
		if !clock.Sleep(ctx, retryInterval) {
			return nil, "", leaderless
		}
	}
}

// isRefusal reports whether an error of describe says that the node runs another release. Waiting would not help.
func isRefusal(err error) bool {
	return param.KindOf(err) == param.Invalid && status.Code(err) != codes.Unimplemented // else it is no node at all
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
	if lookup, ok := errors.AsType[*dial.LookupError](err); ok {
		return fmt.Errorf("%w: %w", ErrUnreachable, lookup)
	}
	if param.KindOf(err) == param.Retryable {
		return fmt.Errorf("%w: no response from %s: is an agent running there? Use the port of its --bind, not that of --http",
			ErrUnreachable, address)
	}
	return fmt.Errorf("%w: %s: %w", ErrUnreachable, address, err)
}

// description is a node's answer, and the address that it came from.
type description struct {
	reply *parleyv1.DescribeReply
	at    string
}

// describe asks the node at address, and also returns where the answer came from. A name may stand for several nodes.
// They are asked side by side, since one that accepts connections may still be suspended.
func describe(ctx context.Context, network rpc.Network, address string) (*parleyv1.DescribeReply, string, error) {
	numeric, err := rpc.Resolve(ctx, network, address)
	if err != nil {
		return nil, "", param.Errorf(param.Retryable, "%w", err)
	}
	ask := func(ctx context.Context, at string) (description, error) {
		conn, err := network.Dial(at, rpc.Control)
		if err != nil {
			return description{}, err
		}
		defer conn.Close()
		reply, err := parleyv1.NewClusterClient(conn).Describe(ctx, &parleyv1.DescribeRequest{})
		if err == nil { // the releases up to 0.7.0 do not check their clients
			err = protocol.Check(buildOf(reply), protocol.Own)
		}
		return description{reply, at}, err
	}
	first, err := dial.First(ctx, numeric, ask, func(description) {})
	return first.reply, first.at, err
}

func buildOf(d *parleyv1.DescribeReply) protocol.Build {
	return protocol.Build{Release: d.GetVersion(), Protocol: d.GetProtocol(), Rules: d.GetRules()}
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
