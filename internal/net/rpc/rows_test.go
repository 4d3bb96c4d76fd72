package rpc

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestRows: concurrent calls get their own rows although buffers are reused, and the generated client reads the same.
func TestRows(t *testing.T) {
	replyTo := func(r *parleyv1.GetRowsRequest) *parleyv1.GetRowsReply {
		return &parleyv1.GetRowsReply{Data: bytes.Repeat([]byte{byte(r.GetRaw().From)}, int(r.GetRaw().To)),
			Rows: r.GetRaw().To, Skip: r.GetRaw().From, Digest: 7}
	}
	get := func(_ context.Context, r *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
		if r.GetRaw().To < 0 {
			return nil, param.Errorf(param.NotOwner, "not here")
		}
		reply := replyTo(r)
		*buffer = append((*buffer)[:0], reply.Data...)
		reply.Data = *buffer
		return reply, nil
	}
	everywhere(t, func(t *testing.T, net Network, addr string) {
		lis, err := net.Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		server := NewServer(ServerConfig{Listener: lis, Logger: slog.New(slog.DiscardHandler),
			Services: []func(grpc.ServiceRegistrar){func(r grpc.ServiceRegistrar) { RegisterRows(r, get, get) }}})
		ctx, stop := context.WithCancel(t.Context())
		var serving, calling sync.WaitGroup
		serving.Go(func() { _ = server.Run(ctx) })
		defer serving.Wait()
		defer stop()
		conn := dial(t, net, server.Addr(), Data)
		for caller := range int64(4) {
			calling.Go(func() {
				var buffer []byte
				for _, size := range []int64{0, 300_000, 1, 100_000, 1000, 300_001, 0} {
					request := rawRequest(caller, size)
					if got, err := GetRows(ctx, conn, request, &buffer); err != nil || !proto.Equal(got, replyTo(request)) {
						t.Errorf("%d bytes: got %d, %v", size, len(got.GetData()), err)
					}
					if got, err := parleyv1.NewRowsClient(conn).Get(ctx, request); err != nil || !proto.Equal(got, replyTo(request)) {
						t.Errorf("%d bytes, generated client: got %d, %v", size, len(got.GetData()), err)
					}
				}
			})
		}
		calling.Wait()
		if _, err := GetRows(ctx, conn, rawRequest(0, -1), new([]byte)); param.KindOf(err) != param.NotOwner {
			t.Errorf("the error is %v", err)
		}
	})
}

func rawRequest(from, to int64) *parleyv1.GetRowsRequest {
	return &parleyv1.GetRowsRequest{Want: &parleyv1.GetRowsRequest_Raw{Raw: &parleyv1.RawRows{From: from, To: to}}}
}
