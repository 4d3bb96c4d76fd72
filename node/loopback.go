package node

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// This file protects a node without TLS from the other users of its machine, who can all reach a loopback address. The
// kernel says who owns the socket at the other end of a connection.

// protectsOwner reports whether a node at the bound address serves only the user who runs it.
func protectsOwner(c *Config, bound string) bool {
	if _, tcp := c.Network.(rpc.TCP); !tcp || c.Keys != nil || c.Insecure {
		return false
	}
	own, err := netip.ParseAddrPort(bound)
	if err == nil {
		_, err = socketOwner(own, netip.AddrPort{})
	}
	if err != nil {
		c.Logger.Warn("this system does not tell which user has opened a connection, so all users of this machine can "+
			"run jobs on this node: --secure requires a token", "error", err)
	}
	return err == nil
}

// peerUser returns the user who owns the other end of a TCP connection within this machine.
func peerUser(conn net.Conn) (uid int, err error) {
	local, errLocal := netip.ParseAddrPort(conn.LocalAddr().String())
	remote, errRemote := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err := errors.Join(errLocal, errRemote); err != nil {
		return 0, err
	}
	return socketOwner(remote, local)
}

// isTrusted reports whether a user may control this process. Root can become any user anyway.
func isTrusted(uid int) bool { return uid == os.Geteuid() || uid == 0 }

// checkOwner returns an error unless the client of a connection is the user who runs this node.
func checkOwner(conn net.Conn) error {
	uid, err := peerUser(conn)
	if err != nil {
		return param.Errorf(param.Retryable, "cannot tell which user has opened the connection: %w", err)
	}
	if !isTrusted(uid) {
		return param.Errorf(param.Denied, "permission denied for user %d: without tokens, an agent takes jobs from, and gives "+
			"models to, only the user who runs it (%d): start it with --secure and use a token, or with --insecure to "+
			"trust all users", uid, os.Geteuid())
	}
	return nil
}

// guardOwner is the rpc.Authorizer of a node that protects its owner. Other users may do what a read token allows,
// except to follow a job, since its events have the rows that it has set aside.
func guardOwner(ctx context.Context, method string) (context.Context, error) {
	if slices.Contains(methodRoles[method], read) && method != parleyv1.Jobs_Watch_FullMethodName {
		return ctx, nil
	}
	return ctx, checkOwner(rpc.PeerOf(ctx))
}

// checkCallee keeps a node from calling that of another user, who could pose as the coordinator and order jobs: gossip
// is not authenticated. A call to a server that has closed its socket is left to fail by itself.
func checkCallee(server net.Conn, _ string) error {
	uid, err := peerUser(server)
	if err == nil && !isTrusted(uid) {
		return param.Errorf(param.Denied, "the node at %s belongs to user %d: nodes of different users need --secure or --insecure",
			server.RemoteAddr(), uid)
	}
	return nil
}
