// Package reach finds out whether a node can reach another one, and why not.
//
// Check calls an address on a new connection. The coordinator uses it to dial its nodes back. A Monitor watches the
// calls of a node to its peers, and checks those that fail or get no answer. Package coordinator/reachability draws the
// conclusions. See docs/adr/0067-unreachable-nodes.md.
package reach

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/report/display"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// connectWithin is the limit of the first call on a new connection, which includes the TCP and TLS handshakes.
	connectWithin = 5 * time.Second
	// echoWithin is the limit of a call on an open connection. TCP resends a lost packet several times within it.
	echoWithin = 3 * time.Second
	// refusedWithin separates the attempts that were refused from those that have timed out. No timeout is shorter.
	refusedWithin = time.Second
	// largeEcho is the size of a message that fills a packet on any link, since jumbo frames have up to 9,216 bytes.
	largeEcho = 10_000
	// maxErrorLength bounds the text of a failure, which is repeated in every heartbeat.
	maxErrorLength = 300
)

var padding = make([]byte, largeEcho)

// Check calls the node at an address on a new connection, first with a small message and then with a large one. It
// returns nil if both come back. Unless node is empty, it must be the name of whoever answers.
func Check(ctx context.Context, network rpc.Network, address string, node param.NodeID) *parleyv1.LinkFailure {
	began := time.Now()
	err := check(ctx, network, address, node)
	if err == nil {
		return nil
	}
	// The failure has the address anyway.
	cause := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "cannot connect to "), address+": ")
	return &parleyv1.LinkFailure{
		Address: address,
		Error:   strings.ToValidUTF8(display.Shorten(cause, maxErrorLength), "?"),
		Refused: time.Since(began) < refusedWithin,
	}
}

func check(ctx context.Context, network rpc.Network, address string, node param.NodeID) error {
	conn, err := network.Dial(address, rpc.Control)
	if err != nil {
		return err
	}
	defer conn.Close()
	err = echo(ctx, conn, &parleyv1.EchoRequest{Node: string(node)}, connectWithin)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no answer within %v", connectWithin)
	}
	if err != nil {
		return err
	}
	err = echoLarge(ctx, conn)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("a small message arrives, but one of %d kB gets no answer within %v: "+
			"the MTU of the nodes' interfaces is probably too large for the path between them", largeEcho/1000, echoWithin)
	}
	return err
}

// echoLarge sends a large message on an open connection, and waits for it to come back.
func echoLarge(ctx context.Context, conn grpc.ClientConnInterface) error {
	return echo(ctx, conn, &parleyv1.EchoRequest{Padding: padding}, echoWithin)
}

func echo(ctx context.Context, conn grpc.ClientConnInterface, request *parleyv1.EchoRequest, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	_, err := parleyv1.NewClusterClient(conn).Echo(ctx, request)
	return err
}

// Answer is the response of the node with a name to an echo.
func Answer(self param.NodeID, request *parleyv1.EchoRequest) (*parleyv1.EchoReply, error) {
	if meant := request.GetNode(); meant != "" && meant != string(self) {
		return nil, param.Errorf(param.NotOwner, "another node answers there, %s: check --advertise", self)
	}
	return &parleyv1.EchoReply{Padding: request.GetPadding()}, nil
}
