package rpc

import (
	"cmp"
	"context"
	"io"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// streamQueue bounds the messages under way in one direction. A handful keeps
// both sides busy; more only holds memory, as data messages are about 1 MB.
const streamQueue = 16

// pipeStream is one stream; pipeClient and pipeServer are its two ends.
type pipeStream struct {
	noReplyMetadata
	e    *pipeEngine
	conn *pipeConn
	desc *grpc.StreamDesc

	ctx  context.Context // the client's
	sctx context.Context // the handler's; ends when it returns

	up, down chan any // copies of messages, to the server and to the client

	sendOnce sync.Once
	sendEnd  chan struct{} // closed by CloseSend

	done chan struct{} // closed when the handler has returned, err is set
	err  error
}

// NewStream starts the handler and returns the client's end.
func (c *pipeConn) NewStream(ctx context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	e, err := c.open(ctx)
	if err != nil {
		return nil, err
	}
	m := e.methods[method]
	if m.stream == nil {
		e.leave()
		return nil, status.Errorf(codes.Unimplemented, "unknown method %s", method)
	}
	p := &pipeStream{
		e: e, conn: c, desc: m.stream, ctx: ctx,
		up: make(chan any, streamQueue), down: make(chan any, streamQueue),
		sendEnd: make(chan struct{}), done: make(chan struct{}),
	}
	sctx, cancel := e.handlerContext(ctx)
	unlink := context.AfterFunc(c.life, cancel)
	p.sctx = sctx
	go p.run(method, m.impl, func() { unlink(); cancel() })
	return &pipeClient{p}, nil
}

// run calls the handler. SendMsg fails before RecvMsg says how the stream ended, as in
// grpc-go.
func (p *pipeStream) run(method string, impl any, end func()) {
	defer p.e.leave()
	info := &grpc.StreamServerInfo{
		FullMethod: method, IsClientStream: p.desc.ClientStreams, IsServerStream: p.desc.ServerStreams,
	}
	p.err = p.e.in.stream(impl, &pipeServer{p}, info, p.desc.Handler)
	end()
	close(p.done)
}

// broken is why the client's end is cut off from the server's, or nil.
func (p *pipeStream) broken() error {
	switch {
	case p.ctx.Err() != nil:
		return status.FromContextError(p.ctx.Err()).Err()
	case p.conn.life.Err() != nil:
		return errConnClosed
	case p.e.life.Err() != nil:
		return p.e.unavailable()
	}
	return nil
}

// pipeClient implements grpc.ClientStream.
type pipeClient struct{ *pipeStream }

func (c *pipeClient) Context() context.Context { return c.ctx }

func (c *pipeClient) CloseSend() error {
	c.sendOnce.Do(func() { close(c.sendEnd) })
	return nil
}

// SendMsg copies m, and waits while the queue is full. io.EOF means that the
// stream has ended and RecvMsg says why, as in grpc-go.
func (c *pipeClient) SendMsg(m any) error {
	select {
	case <-c.sendEnd:
		return status.Error(codes.Internal, "SendMsg after CloseSend")
	case <-c.sctx.Done():
		return io.EOF
	default:
	}
	m, err := cloneMessage(m)
	if err != nil {
		return err
	}
	select {
	case c.up <- m:
		return nil
	case <-c.sctx.Done():
		return io.EOF
	}
}

// RecvMsg takes the next message; where the method has one reply, it also waits
// for the status that follows it.
func (c *pipeClient) RecvMsg(dst any) error {
	if err := c.recv(dst); err != nil || c.desc.ServerStreams {
		return err
	}
	select {
	case <-c.done:
		return c.err
	case <-c.ctx.Done():
	case <-c.conn.life.Done():
	case <-c.e.life.Done():
	}
	return c.broken()
}

func (c *pipeClient) recv(dst any) error {
	select {
	case m := <-c.down:
		return moveMessage(dst, m)
	case <-c.done:
	case <-c.ctx.Done():
	case <-c.conn.life.Done():
	case <-c.e.life.Done():
	}
	if err := c.broken(); err != nil {
		return err
	}
	select { // what the handler sent before it returned
	case m := <-c.down:
		return moveMessage(dst, m)
	default:
	}
	return cmp.Or(c.err, io.EOF)
}

// pipeServer implements grpc.ServerStream.
type pipeServer struct{ *pipeStream }

func (s *pipeServer) Context() context.Context { return s.sctx }

// SendMsg copies m, and waits while the queue is full.
func (s *pipeServer) SendMsg(m any) error {
	if err := s.sctx.Err(); err != nil {
		return status.FromContextError(err).Err()
	}
	m, err := cloneMessage(m)
	if err != nil {
		return err
	}
	select {
	case s.down <- m:
		return nil
	case <-s.sctx.Done():
		return status.FromContextError(s.sctx.Err()).Err()
	}
}

// RecvMsg takes the next message, or io.EOF after the client's CloseSend.
func (s *pipeServer) RecvMsg(dst any) error {
	select {
	case m := <-s.up:
		return moveMessage(dst, m)
	case <-s.sctx.Done():
		return status.FromContextError(s.sctx.Err()).Err()
	case <-s.sendEnd:
	}
	select { // what the client sent before it closed
	case m := <-s.up:
		return moveMessage(dst, m)
	default:
		return io.EOF
	}
}
