package rpc

import (
	"context"
	"errors"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"parley/internal/net/duplex"
	"parley/internal/net/wire"
)

// tcpConn is a Conn over TCP. Each Exchange stream gets a dedicated duplex connection, and all other calls share the
// grpc.ClientConn.
type tcpConn struct {
	*grpc.ClientConn
	network TCP
	addr    string
	life    context.Context // ends with Close
	end     context.CancelFunc
}

// Close breaks the open calls.
func (c *tcpConn) Close() error {
	c.end()
	return c.ClientConn.Close()
}

// NewStream opens a stream.
func (c *tcpConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != ExchangeMethod {
		return c.ClientConn.NewStream(ctx, desc, method, opts...)
	}
	if c.life.Err() != nil {
		return nil, errConnClosed
	}
	conn, err := c.network.connect(ctx, c.addr, Data)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	if c.network.Callee != nil {
		if err := c.network.Callee(conn, method); err != nil {
			_ = conn.Close()
			return nil, Error(err)
		}
	}
	s, err := duplex.Open(ctx, conn, method, c.network.Hearing.address())
	if err != nil {
		return nil, Error(err)
	}
	stop := context.AfterFunc(c.life, s.Close)
	context.AfterFunc(s.Context(), func() { stop() })
	return &exchangeStream{s: s, ctx: ctx}, nil
}

// exchangeStream is a duplex.Stream as a grpc.ClientStream or a grpc.ServerStream.
type exchangeStream struct {
	noReplyMetadata
	s   *duplex.Stream
	ctx context.Context
}

func (c *exchangeStream) Context() context.Context { return c.ctx }

func (c *exchangeStream) CloseSend() error {
	c.s.CloseSend()
	return nil
}

func (c *exchangeStream) SendMsg(m any) error {
	if f, ok := m.(*wire.Frame); ok {
		return c.s.Send(f)
	}
	return notFrame(m)
}

func (c *exchangeStream) RecvMsg(m any) error {
	f, ok := m.(*wire.Frame)
	if !ok {
		return notFrame(m)
	}
	err := c.s.Receive(f)
	if err == nil {
		return nil
	}
	if end := (*duplex.Status)(nil); errors.As(err, &end) {
		return statusOf(end)
	}
	return err
}

func notFrame(v any) error {
	return status.Errorf(codes.Internal, "%T is not a data-plane frame", v)
}

// statusOf is the error that a server gave, with its details.
func statusOf(end *duplex.Status) error {
	p := status.New(codes.Code(end.Code), end.Text).Proto()
	if len(end.Details) > 0 {
		_ = proto.Unmarshal(end.Details, p) // the code suffices without details
	}
	return status.ErrorProto(p)
}

// endOf is the inverse of statusOf.
func endOf(err error) duplex.Status {
	if err == nil {
		return duplex.Status{}
	}
	st := status.Convert(err)
	details, _ := proto.Marshal(st.Proto())
	return duplex.Status{Code: int(st.Code()), Text: st.Message(), Details: details}
}

// exchangeAcceptor serves the data-plane connections, which use package duplex. It is installed as gRPC's
// transport credentials, because those see each connection first.
type exchangeAcceptor struct {
	credentials.TransportCredentials
	intercept interceptors
	security  Security  // nil for plain text
	hearing   *Hearing  // may be nil
	exchanger Exchanger // nil without the service

	mu struct {
		sync.Mutex
		open   map[net.Conn]struct{}
		closed bool
	}
	group sync.WaitGroup // Add only under the lock while not closed
}

func newExchangeAcceptor(in interceptors, network TCP) *exchangeAcceptor {
	e := &exchangeAcceptor{TransportCredentials: insecure.NewCredentials(), intercept: in,
		security: network.Security, hearing: network.Hearing}
	e.mu.open = map[net.Conn]struct{}{}
	return e
}

// Clone implements credentials.TransportCredentials.
func (e *exchangeAcceptor) Clone() credentials.TransportCredentials { return e }

// ServerHandshake secures a connection, and takes it over if it is a duplex one. gRPC sets the deadline.
//
// The connection is made to linger here and not by the listener, because gRPC sets socket options only on a
// *net.TCPConn.
func (e *exchangeAcceptor) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	socket := conn
	limitUnsent(socket)
	conn = lingering(conn)
	accepted, info, err := e.accept(conn, socket)
	if err != nil && !errors.Is(err, credentials.ErrConnDispatched) {
		_ = conn.Close() // before gRPC closes the plain connection
	}
	return accepted, info, err
}

// accept is ServerHandshake for conn, which wraps socket.
func (e *exchangeAcceptor) accept(conn, socket net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if e.security != nil {
		secured, err := e.security.Server(conn)
		if err != nil {
			return nil, nil, err
		}
		if secured == nil {
			_ = conn.Close()
			return nil, nil, credentials.ErrConnDispatched
		}
		conn = secured
	}
	ours, others, err := duplex.Sort(conn)
	if err != nil {
		return nil, nil, err
	}
	if !ours {
		return others, connAuthInfo{conn: conn}, nil
	}
	if !e.enter(conn) {
		return nil, nil, errors.New("the server has stopped")
	}
	s, err := duplex.Accept(conn)
	if err != nil {
		e.leave(conn)
		return nil, nil, err
	}
	e.hearing.add(s.Caller(), socket)
	go func() {
		defer e.leave(conn)
		s.Finish(endOf(e.serve(s, conn)))
	}()
	return nil, nil, credentials.ErrConnDispatched
}

// enter registers a connection, unless the acceptor is closed.
func (e *exchangeAcceptor) enter(conn net.Conn) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.closed {
		return false
	}
	e.mu.open[conn] = struct{}{}
	e.group.Add(1)
	return true
}

func (e *exchangeAcceptor) leave(conn net.Conn) {
	e.mu.Lock()
	delete(e.mu.open, conn)
	e.mu.Unlock()
	e.group.Done()
}

func (e *exchangeAcceptor) refuse() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.closed = true
}

// kill closes the acceptor and all open connections.
func (e *exchangeAcceptor) kill() {
	e.refuse()
	e.mu.Lock()
	defer e.mu.Unlock()
	for conn := range e.mu.open {
		_ = conn.Close()
	}
}

// serve runs the handler of a stream.
func (e *exchangeAcceptor) serve(s *duplex.Stream, conn net.Conn) error {
	if e.exchanger == nil || s.Path() != ExchangeMethod {
		return status.Errorf(codes.Unimplemented, "unknown method %s", s.Path())
	}
	info := &grpc.StreamServerInfo{FullMethod: ExchangeMethod, IsClientStream: true, IsServerStream: true}
	ctx := peer.NewContext(s.Context(), &peer.Peer{Addr: conn.RemoteAddr(), AuthInfo: connAuthInfo{conn: conn}})
	return e.intercept.stream(e.exchanger, &exchangeStream{s: s, ctx: ctx}, info, exchangeService.Streams[0].Handler)
}
