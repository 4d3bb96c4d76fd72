package rpc

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/process/panics"
)

// Authorizer decides whether a caller may use a method. PeerOf identifies the caller.
type Authorizer func(ctx context.Context, method string) (context.Context, error)

// serverInterceptors authorize each call, and turn panics and errors of handlers into statuses.
func serverInterceptors(log *slog.Logger, guard Authorizer) interceptors {
	if guard == nil {
		guard = func(ctx context.Context, _ string) (context.Context, error) { return ctx, nil }
	}
	return interceptors{
		log: log,
		unary: func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (resp any, err error) {
			defer recovered(log, info.FullMethod, &err)
			if ctx, err = guard(ctx, info.FullMethod); err == nil {
				resp, err = next(ctx, req)
			}
			return resp, Error(err)
		},
		stream: func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
			defer recovered(log, info.FullMethod, &err)
			ctx, err := guard(ss.Context(), info.FullMethod)
			if err == nil {
				err = next(srv, &authorizedStream{ss, ctx})
			}
			return Error(err)
		},
	}
}

// authorizedStream is a stream with the context that an Authorizer returned.
type authorizedStream struct {
	grpc.ServerStream
	ctx context.Context
}

// Context implements grpc.ServerStream.
func (g *authorizedStream) Context() context.Context { return g.ctx }

// recovered makes a panic of the method's handler its error. The stack goes to
// the log and not over the wire.
func recovered(log *slog.Logger, method string, err *error) {
	p := panics.From(recover())
	if p == nil {
		return
	}
	log.Error("handler panicked", "method", method, "panic", fmt.Sprint(p.Value), "stack", p.Stack)
	*err = status.Errorf(codes.Internal, "panic in %s: %v (the stack is in the log of the node)", method, p.Value)
}

// errorMappingConn adds the error mapping and the default deadline to a connection of either network.
type errorMappingConn struct {
	Conn
	closed atomic.Bool
}

// Close breaks the open calls.
func (c *errorMappingConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// Invoke makes a unary call, with DefaultTimeout if ctx has no deadline.
func (c *errorMappingConn) Invoke(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, DefaultTimeout)
		defer cancel()
	}
	return c.mapped(ctx, c.Conn.Invoke(ctx, method, req, reply, opts...))
}

// NewStream opens a stream; it ends with ctx, so the caller bounds it.
func (c *errorMappingConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	cs, err := c.Conn.NewStream(ctx, desc, method, opts...)
	if err != nil {
		return nil, c.mapped(ctx, err)
	}
	return &errorMappingStream{cs, c, ctx}, nil
}

// mapped is FromError, but makes a cancellation retryable if it came from a stopping peer, not from ctx or Close.
func (c *errorMappingConn) mapped(ctx context.Context, err error) error {
	if status.Code(err) == codes.Canceled && ctx.Err() == nil && !c.closed.Load() {
		err = status.Error(codes.Unavailable, "the peer ended the call: "+status.Convert(err).Message())
	}
	return FromError(err)
}

type errorMappingStream struct {
	grpc.ClientStream
	conn *errorMappingConn
	ctx  context.Context
}

// SendMsg returns io.EOF if the stream has ended; RecvMsg tells why.
func (s *errorMappingStream) SendMsg(m any) error {
	return s.conn.mapped(s.ctx, s.ClientStream.SendMsg(m))
}

// RecvMsg returns io.EOF, not wrapped, at the regular end.
func (s *errorMappingStream) RecvMsg(m any) error {
	return s.conn.mapped(s.ctx, s.ClientStream.RecvMsg(m))
}
