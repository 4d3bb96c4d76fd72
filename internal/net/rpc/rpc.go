// Package rpc builds gRPC servers and connections, over TCP or in process, so that a service is written once
// for both.
//
// The main types are Network, which creates listeners and connections, and Server, which runs services on a
// listener. TCP and InProcess implement Network, and package node chooses one. psclient, coordserver and the
// command line see only a Conn. Errors of package param keep their kind and message on either network: Error
// encodes them on the server, and FromError decodes them on the client.
//
// exchange.go carries the frames of pulls and pushes, which package wire encodes. hearing.go notes from which peers
// bytes arrive, so that a node whose heartbeats are stuck behind its data keeps its lease.
//
// Networks, connections and servers are safe for concurrent use. Listen and Dial do not wait for a peer.
// Server.Run owns a server's goroutines, and a Conn owns its own until Close.
package rpc

import (
	"errors"
	"io"
	"log/slog"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// Class is the kind of messages on a connection. Each class has connections of its own,
// so that a heartbeat never waits behind a gradient.
type Class int

const (
	// Control is for small messages that must not wait, such as status and Raft.
	Control Class = iota
	// Data is for parameters, contributions and snapshots.
	Data
	// Session is for a node's heartbeats and orders. Losing that connection means losing the node, so it outlasts
	// protocol.MaxSilence. Its user decides when the peer is gone, and then closes it.
	Session
)

// String returns "control", "data" or "session".
func (c Class) String() string {
	return [...]string{Control: "control", Data: "data", Session: "session"}[c]
}

const (
	// MaxMessage bounds one message in bytes, sent or received. What is larger
	// must be cut into a stream of messages.
	MaxMessage = 64 << 20
	// DefaultTimeout is the deadline of a unary call whose context has none:
	// no call may wait for ever.
	DefaultTimeout = 30 * time.Second
	// StopGrace is how long Server.Run lets calls finish once its context
	// has ended, before it breaks them.
	StopGrace = time.Second
)

// Network makes listeners and connections. Code above this package is written
// against it and runs on TCP and in one process alike.
type Network interface {
	// Listen takes addr, without serving on it yet: callers wait until a
	// Server runs on the listener. Port 0 picks a free one. The error is
	// ErrInUse (in the sense of errors.Is) if the address is taken.
	Listen(addr string) (Listener, error)
	// Dial returns a connection to addr. It never waits for the peer: a call
	// to an address where nobody answers gives a param.Retryable error with
	// code Unavailable, and the connection recovers when somebody does.
	Dial(addr string, class Class) (Conn, error)
}

// Listener is an address taken on a Network. It belongs to the Server that is
// made with it, or must be closed.
type Listener interface {
	// Addr is the address to dial, with the actual port.
	Addr() string
	// Close releases the address.
	Close() error

	// engine makes what serves calls on the listener. It is not exported: other
	// networks (such as one that injects faults) embed a Listener of this package.
	engine(interceptors) serverEngine
}

// Conn is a connection as generated clients take it. After Close, open streams
// are broken and calls fail.
type Conn interface {
	grpc.ClientConnInterface
	io.Closer
}

// serverEngine serves calls on a listener. It is a grpc.Server for TCP, and a pipeEngine for InProcess.
type serverEngine interface {
	grpc.ServiceRegistrar
	// serve answers calls until stop or kill.
	serve() error
	// stop rejects new calls and returns when the open ones have ended.
	stop()
	// kill breaks the open calls, so that their peers see Unavailable, and
	// returns when their handlers have.
	kill()
}

// interceptors are what every call passes through on the server.
type interceptors struct {
	unary  grpc.UnaryServerInterceptor
	stream grpc.StreamServerInterceptor
	log    *slog.Logger // for those that a network adds
}

// noReplyMetadata completes a grpc.ClientStream or grpc.ServerStream. No service of Parley sends headers or trailers.
type noReplyMetadata struct{}

func (noReplyMetadata) Header() (metadata.MD, error) { return nil, errors.ErrUnsupported }
func (noReplyMetadata) Trailer() metadata.MD         { return nil }
func (noReplyMetadata) SetHeader(metadata.MD) error  { return errors.ErrUnsupported }
func (noReplyMetadata) SendHeader(metadata.MD) error { return errors.ErrUnsupported }
func (noReplyMetadata) SetTrailer(metadata.MD)       {}
