package rpc

import (
	"context"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type pipeConn struct {
	net  *InProcess
	addr string
	// life ends with Close, which cancels all calls.
	life  context.Context
	close context.CancelFunc
}

func newPipeConn(n *InProcess, addr string) *pipeConn {
	life, end := context.WithCancel(context.Background())
	return &pipeConn{net: n, addr: addr, life: life, close: end}
}

func (c *pipeConn) Close() error {
	c.close()
	return nil
}

// open admits a call to the server.
func (c *pipeConn) open(ctx context.Context) (*pipeEngine, error) {
	if c.life.Err() != nil {
		return nil, errConnClosed
	}
	e, err := c.net.lookup(c.addr)
	if err != nil {
		return nil, err
	}
	return e, e.admit(ctx)
}

// errConnClosed has the code that grpc-go gives for its own.
var errConnClosed = status.Error(codes.Canceled, "the connection is closed")

// Invoke calls the handler on a goroutine of its own, so that it returns when
// ctx ends even if the handler does not.
func (c *pipeConn) Invoke(ctx context.Context, method string, req, reply any, _ ...grpc.CallOption) error {
	e, err := c.open(ctx)
	if err != nil {
		return err
	}
	m := e.methods[method]
	if m.unary == nil {
		e.leave()
		return status.Errorf(codes.Unimplemented, "unknown method %s", method)
	}
	call := &pipeCall{e: e, conn: c, req: req, done: make(chan struct{})}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // cancels the handler if the caller gives up
	go call.run(ctx, m.impl, m.unary)
	return call.wait(ctx, reply)
}

type pipeCall struct {
	e    *pipeEngine
	conn *pipeConn

	mu  sync.Mutex // guards req: the handler copies it, or the caller takes it back
	req any

	done chan struct{} // closed when resp and err are set
	resp any
	err  error
}

// run is the server's half. The interceptor always recovers panics.
func (p *pipeCall) run(ctx context.Context, impl any, desc *grpc.MethodDesc) {
	defer p.e.leave()
	defer close(p.done)
	sctx, cancel := p.e.handlerContext(ctx)
	defer cancel()
	p.resp, p.err = desc.Handler(impl, sctx, p.decode, p.e.in.unary)
}

// decode copies the request for the handler, if the caller still waits. After
// that the caller may change its message.
func (p *pipeCall) decode(dst any) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.req == nil {
		return status.Error(codes.Canceled, "the caller canceled the call")
	}
	return copyMessage(dst, p.req)
}

// wait is the client's half.
func (p *pipeCall) wait(ctx context.Context, reply any) error {
	if err := p.outcome(ctx); err != nil {
		p.mu.Lock() // waits for a copy in progress
		p.req = nil
		p.mu.Unlock()
		return err
	}
	if p.err != nil {
		return p.err
	}
	return copyMessage(reply, p.resp)
}

// outcome waits for the end of the call; nil means that the handler returned.
func (p *pipeCall) outcome(ctx context.Context) error {
	select {
	case <-p.done:
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	case <-p.conn.life.Done():
		return errConnClosed
	case <-p.e.life.Done():
	}
	if p.e.life.Err() != nil {
		return p.e.unavailable()
	}
	return nil
}
