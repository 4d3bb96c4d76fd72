package rpc

import (
	"context"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// connAuthInfo is a credentials.AuthInfo that carries the connection, so that its peer can be identified.
type connAuthInfo struct {
	credentials.CommonAuthInfo
	conn   net.Conn
	socket net.Conn // on a server, the TCP connection below conn
}

// AuthType implements credentials.AuthInfo.
func (connAuthInfo) AuthType() string { return "parley" }

// PeerOf returns the connection on which a call has come, as Security has returned it. It is nil
// within one process.
func PeerOf(ctx context.Context) net.Conn { return authInfoOf(ctx).conn }

func authInfoOf(ctx context.Context) (info connAuthInfo) {
	if p, ok := peer.FromContext(ctx); ok {
		info, _ = p.AuthInfo.(connAuthInfo)
	}
	return info
}

// serverCredentials prepares and secures incoming connections, and attaches a connAuthInfo to them.
type serverCredentials struct {
	credentials.TransportCredentials
	security Security // nil for plain text
}

// ServerHandshake implements credentials.TransportCredentials. gRPC sets the deadline.
//
// The connection is made to linger here and not by the listener, because gRPC sets socket options only on a
// *net.TCPConn.
func (c serverCredentials) ServerHandshake(socket net.Conn) (net.Conn, credentials.AuthInfo, error) {
	limitUnsent(socket)
	conn := lingering(socket)
	if c.security == nil {
		return conn, connAuthInfo{conn: conn, socket: socket}, nil
	}
	secured, err := c.security.Server(conn)
	if err == nil && secured == nil {
		err = credentials.ErrConnDispatched
	}
	if err != nil {
		_ = conn.Close() // before gRPC closes the socket, which would not linger
		return nil, nil, err
	}
	return secured, connAuthInfo{conn: secured, socket: socket}, nil
}

// Clone implements credentials.TransportCredentials.
func (c serverCredentials) Clone() credentials.TransportCredentials { return c }

// connRecordingCredentials attaches a connAuthInfo to outgoing connections.
type connRecordingCredentials struct {
	credentials.TransportCredentials
}

// ClientHandshake implements credentials.TransportCredentials.
func (connRecordingCredentials) ClientHandshake(_ context.Context, _ string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return conn, connAuthInfo{conn: conn}, nil
}

// Clone implements credentials.TransportCredentials.
func (l connRecordingCredentials) Clone() credentials.TransportCredentials {
	return connRecordingCredentials{l.TransportCredentials.Clone()}
}

// serverCheck verifies the server before each call; see TCP.Callee.
type serverCheck func(server net.Conn, method string) error

// GetRequestMetadata implements credentials.PerRPCCredentials. It adds nothing to the call.
func (c serverCheck) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	if c == nil {
		return nil, nil
	}
	r, _ := credentials.RequestInfoFromContext(ctx)
	l, _ := r.AuthInfo.(connAuthInfo)
	return nil, Error(c(l.conn, r.Method))
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (serverCheck) RequireTransportSecurity() bool { return false }
