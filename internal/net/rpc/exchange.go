package rpc

// This file opens and serves the streams of pulls and pushes (docs/adr/0021-data-connections.md).

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	parleyv1 "parley/proto/parley/v1"
)

// ExchangeMethod is the full name of the method for pulls and pushes.
const ExchangeMethod = parleyv1.Exchange_Exchange_FullMethodName

// callerKey is the request metadata in which the client of an Exchange gives the address at which its node listens.
// Nothing verifies it: it only tells Hearing whom it hears.
const callerKey = "parley-caller"

// Exchanger serves streams whose SendMsg and RecvMsg take a *wire.Frame: requests come in, replies go out.
type Exchanger interface {
	Exchange(stream grpc.ServerStream) error
}

// exchangeServer is an Exchanger as the generated code takes it.
type exchangeServer struct {
	parleyv1.UnimplementedExchangeServer
	exchanger Exchanger
}

func (s exchangeServer) Exchange(stream parleyv1.Exchange_ExchangeServer) error {
	return s.exchanger.Exchange(stream)
}

// RegisterExchange registers the service Exchange.
func RegisterExchange(r grpc.ServiceRegistrar, e Exchanger) {
	parleyv1.RegisterExchangeServer(r, exchangeServer{exchanger: e})
}

// OpenExchange opens a stream to an Exchanger, on a Conn of this package. SendMsg and RecvMsg take a *wire.Frame. The
// stream ends with ctx.
func OpenExchange(ctx context.Context, conn grpc.ClientConnInterface) (grpc.ClientStream, error) {
	return conn.NewStream(ctx, &parleyv1.Exchange_ServiceDesc.Streams[0], ExchangeMethod)
}

// tcpConn is a Conn over TCP. Its calls share one connection, except that each Exchange has its own. A round would
// otherwise wait behind the rows and snapshots that fill the shared socket's buffers.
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
func (c *tcpConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string,
	opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != ExchangeMethod {
		return c.ClientConn.NewStream(ctx, desc, method, opts...)
	}
	if c.life.Err() != nil {
		return nil, errConnClosed
	}
	own, err := c.network.newClient(c.addr, Data, withPings(exchangePingTimeout))
	if err != nil {
		return nil, err
	}
	stopWatching := context.AfterFunc(c.life, func() { _ = own.Close() })
	release := func() {
		stopWatching()
		_ = own.Close()
	}
	if self := c.network.Hearing.address(); self != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, callerKey, self)
	}
	stream, err := own.NewStream(ctx, desc, method, append(opts, grpc.ForceCodecV2(bufferedCodec))...)
	if err != nil {
		release()
		return nil, err
	}
	context.AfterFunc(stream.Context(), release)
	frames := frameStream{parts: stream, hearing: c.network.Hearing, peer: c.addr}
	return &exchangeClientStream{stream, frames}, nil
}

// exchangeClientStream is the client's end of an Exchange over TCP.
type exchangeClientStream struct {
	grpc.ClientStream
	frames frameStream
}

func (s *exchangeClientStream) SendMsg(m any) error { return s.frames.send(m) }
func (s *exchangeClientStream) RecvMsg(m any) error { return s.frames.receive(m) }

// exchangeServerStream is the server's end of an Exchange over TCP.
type exchangeServerStream struct {
	grpc.ServerStream
	frames frameStream
}

func (s *exchangeServerStream) SendMsg(m any) error { return s.frames.send(m) }
func (s *exchangeServerStream) RecvMsg(m any) error { return s.frames.receive(m) }

// interceptExchange is a grpc.StreamServerInterceptor. It gives the handler of an Exchange a stream of frames, and
// listens for signs of life of the caller while that lasts. A proxy may use the connection for another caller later.
func (t TCP) interceptExchange(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler) error {
	if info.FullMethod != ExchangeMethod {
		return next(server, stream)
	}
	frames := frameStream{parts: stream, hearing: t.Hearing}
	if caller := metadata.ValueFromIncomingContext(stream.Context(), callerKey); len(caller) == 1 {
		frames.peer = caller[0]
	}
	remove := t.Hearing.add(frames.peer, authInfoOf(stream.Context()).socket)
	defer remove()
	return next(server, &exchangeServerStream{stream, frames})
}
