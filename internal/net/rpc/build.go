package rpc

// This file keeps the programs of other builds out. Each call over TCP names its caller's build, and each server checks
// it, so no service has to. Calls within a process need no check.

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"parley/internal/net/protocol"
)

// buildHeader is a credentials.PerRPCCredentials that adds protocol.Header to a call.
type buildHeader struct{}

func (buildHeader) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{protocol.Header: protocol.Own.Encode()}, nil
}

func (buildHeader) RequireTransportSecurity() bool { return false }

// refusalLogInterval is the least time between two warnings about refused calls. A refused node keeps trying, and a
// Raft leader does so many times a second.
const refusalLogInterval = 10 * time.Second

// buildGuard has a server's interceptors that refuse the callers of other builds.
type buildGuard struct {
	log    *slog.Logger
	warned atomic.Pointer[time.Time] // nil before the first warning
}

func (g *buildGuard) unary(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if err := g.check(ctx); err != nil {
		return nil, err
	}
	return next(ctx, request)
}

func (g *buildGuard) stream(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if err := g.check(stream.Context()); err != nil {
		return err
	}
	return next(server, stream)
}

func (g *buildGuard) check(ctx context.Context) error {
	header := strings.Join(metadata.ValueFromIncomingContext(ctx, protocol.Header), " ")
	err := protocol.Check(protocol.Own, protocol.Decode(header))
	if err == nil {
		return nil
	}
	last := g.warned.Load()
	isDue := last == nil || time.Since(*last) >= refusalLogInterval
	if isDue && g.warned.CompareAndSwap(last, new(time.Now())) {
		g.log.Warn("refused a node or client of another release", "from", PeerOf(ctx).RemoteAddr().String(), "error", err)
	}
	return err
}
