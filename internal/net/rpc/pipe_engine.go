package rpc

import (
	"context"
	"fmt"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// pipeEngine serves the calls to one address of an InProcess network.
type pipeEngine struct {
	addr    string
	in      interceptors
	methods map[string]pipeMethod // by full name; complete before serve, then read only

	starting      context.Context // ends with serve; calls wait for that
	started       context.CancelFunc
	admitting     context.Context // ends, under the lock, when no call is taken any more
	stopAdmitting context.CancelFunc
	// life is the parent of all handler contexts; kill ends it and breaks the calls.
	life context.Context
	die  context.CancelFunc

	mu struct {
		sync.Mutex
		open sync.WaitGroup // handlers; Add only under the lock while admitting
	}
}

// pipeMethod is a method of a service. Either unary or stream is set.
type pipeMethod struct {
	impl   any
	unary  *grpc.MethodDesc
	stream *grpc.StreamDesc
}

func newPipeEngine(addr string) *pipeEngine {
	e := &pipeEngine{addr: addr, methods: map[string]pipeMethod{}}
	e.starting, e.started = context.WithCancel(context.Background())
	e.admitting, e.stopAdmitting = context.WithCancel(context.Background())
	e.life, e.die = context.WithCancel(context.Background())
	return e
}

// RegisterService implements grpc.ServiceRegistrar; like a grpc.Server it panics
// at a name that is taken.
func (e *pipeEngine) RegisterService(desc *grpc.ServiceDesc, impl any) {
	add := func(name string, m pipeMethod) {
		name = "/" + desc.ServiceName + "/" + name
		if _, taken := e.methods[name]; taken {
			panic(fmt.Sprintf("rpc: service %s registered twice", desc.ServiceName))
		}
		e.methods[name] = m
	}
	for _, m := range desc.Methods {
		add(m.MethodName, pipeMethod{impl: impl, unary: &m})
	}
	for _, s := range desc.Streams {
		add(s.StreamName, pipeMethod{impl: impl, stream: &s})
	}
}

// serve lets calls in until the engine rejects them.
func (e *pipeEngine) serve() error {
	e.started()
	<-e.admitting.Done()
	return nil
}

func (e *pipeEngine) refuse() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stopAdmitting()
}

func (e *pipeEngine) stop() {
	e.refuse()
	e.mu.open.Wait()
}

func (e *pipeEngine) kill() {
	e.refuse()
	e.die()
	e.mu.open.Wait()
}

// admit waits until the engine is serving, like a TCP connection in the listen backlog, and then registers an open
// call. After a success the caller must call leave.
func (e *pipeEngine) admit(ctx context.Context) error {
	select {
	case <-e.starting.Done():
	case <-e.admitting.Done():
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.admitting.Err() != nil {
		return e.unavailable()
	}
	e.mu.open.Add(1)
	return nil
}

func (e *pipeEngine) leave() { e.mu.open.Done() }

func (e *pipeEngine) unavailable() error {
	return status.Errorf(codes.Unavailable, "the server on %s has stopped", e.addr)
}

// handlerContext is the context of a handler called under ctx: it ends with ctx
// and with the engine, has ctx's deadline and outgoing metadata, and none of its
// values, which would not cross a socket either.
func (e *pipeEngine) handlerContext(ctx context.Context) (context.Context, context.CancelFunc) {
	sctx, cancel := context.WithCancel(e.life)
	end := cancel
	if deadline, ok := ctx.Deadline(); ok {
		sctx, cancel = context.WithDeadline(sctx, deadline)
	}
	unlink := context.AfterFunc(ctx, end)
	md, _ := metadata.FromOutgoingContext(ctx)
	sctx = metadata.NewIncomingContext(sctx, md.Copy())
	return sctx, func() { unlink(); cancel(); end() }
}
