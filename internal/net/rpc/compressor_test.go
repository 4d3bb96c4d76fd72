package rpc

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	parleyv1 "parley/proto/parley/v1"
)

// repeatedText returns the data of a reply, which differs from caller to caller.
func repeatedText(r *parleyv1.GetRowsRequest) []byte {
	return bytes.Repeat([]byte{'a', 'b', byte(r.GetRaw().From)}, int(r.GetRaw().To))
}

// serveCompressed returns the address of a server of repeatedText.
func serveCompressed(t *testing.T, network Network, address string) string {
	get := func(ctx context.Context, r *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
		CompressReplies(ctx)
		*buffer = append((*buffer)[:0], repeatedText(r)...)
		return &parleyv1.GetRowsReply{Data: *buffer}, nil
	}
	listener, err := network.Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	server := NewServer(ServerConfig{Listener: listener, Logger: slog.New(slog.DiscardHandler),
		Services: []func(grpc.ServiceRegistrar){func(r grpc.ServiceRegistrar) { RegisterRows(r, get, get) }}})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Run(t.Context()) })
	t.Cleanup(serving.Wait)
	return server.Addr()
}

// Concurrent calls get their own data, although encoders, decoders and buffers are reused.
func TestCompressedRepliesArriveWhole(t *testing.T) {
	everywhere(t, func(t *testing.T, network Network, address string) {
		conn := dial(t, network, serveCompressed(t, network, address), Data)
		var calling sync.WaitGroup
		for caller := range int64(4) {
			calling.Go(func() {
				var buffer []byte
				for _, size := range []int64{0, 300_000, 1, 100_000, 0} {
					request := rawRequest(caller, size)
					if got, err := GetPart(bounded(t), conn, request, &buffer); err != nil || !bytes.Equal(got.GetData(), repeatedText(request)) {
						t.Errorf("%d repetitions: got %d bytes, %v", size, len(got.GetData()), err)
					}
				}
			})
		}
		calling.Wait()
	})
}

type countingConn struct {
	net.Conn
	read *atomic.Int64
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.read.Add(int64(n))
	return n, err
}

func TestCompressedRepliesAreSmall(t *testing.T) {
	var read atomic.Int64
	dialer := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		return countingConn{conn, &read}, err
	}
	conn, err := grpc.NewClient("passthrough:///"+serveCompressed(t, TCP{}, "127.0.0.1:0"), grpc.WithContextDialer(dialer),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithPerRPCCredentials(buildHeader{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	got, err := parleyv1.NewRowsClient(conn).GetPart(bounded(t), rawRequest(0, 300_000))
	if err != nil || len(got.GetData()) != 900_000 || read.Load() > 10_000 {
		t.Errorf("%d bytes have come as %d: %v", len(got.GetData()), read.Load(), err)
	}
}
