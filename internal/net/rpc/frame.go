package rpc

import (
	"context"

	"google.golang.org/grpc"
)

// Exchanger serves streams of wire.Frames: requests come in, replies go out.
type Exchanger interface {
	Exchange(stream grpc.ServerStream) error
}

// exchangeService is the service of the data plane. It is not in a .proto file as its
// messages are frames. Over TCP its calls go through internal/net/duplex.
var exchangeService = grpc.ServiceDesc{
	ServiceName: "parley.v1.Exchange",
	HandlerType: (*Exchanger)(nil),
	Streams: []grpc.StreamDesc{{StreamName: "Exchange", ServerStreams: true, ClientStreams: true,
		Handler: func(srv any, stream grpc.ServerStream) error { return srv.(Exchanger).Exchange(stream) }}},
}

// ExchangeMethod is the full name of the one method of the data plane.
const ExchangeMethod = "/parley.v1.Exchange/Exchange"

// RegisterExchange adds the data plane to a server.
func RegisterExchange(r grpc.ServiceRegistrar, e Exchanger) { r.RegisterService(&exchangeService, e) }

// OpenExchange opens a stream to an Exchanger; SendMsg and RecvMsg take a
// *wire.Frame. It ends with ctx.
func OpenExchange(ctx context.Context, conn grpc.ClientConnInterface) (grpc.ClientStream, error) {
	return conn.NewStream(ctx, &exchangeService.Streams[0], ExchangeMethod)
}
