package rpc

import (
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"parley/internal/net/protocol"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestOtherBuilds: a server refuses the calls and streams of another build before they reach a service.
func TestOtherBuilds(t *testing.T) {
	listener, err := TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	register := func(r grpc.ServiceRegistrar) { parleyv1.RegisterJobsServer(r, parleyv1.UnimplementedJobsServer{}) }
	server := NewServer(ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){register}})
	stopped := start(func() { _ = server.Run(t.Context()) })
	t.Cleanup(func() { <-stopped })
	conn, err := grpc.NewClient("passthrough:///"+listener.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	jobs := parleyv1.NewJobsClient(conn)

	otherRules := protocol.Own
	otherRules.Rules++
	for header, want := range map[string]string{
		protocol.Own.Encode(): "not implemented",
		otherRules.Encode():   "training rules",
		"9.0.0 5 18":          "Parley " + protocol.Release + ", but its caller runs Parley 9.0.0",
		"":                    "0.7.0 or earlier",
	} {
		ctx := bounded(t)
		if header != "" {
			ctx = metadata.AppendToOutgoingContext(ctx, protocol.Header, header)
		}
		_, callErr := jobs.Status(ctx, &parleyv1.StatusRequest{})
		stream, streamErr := jobs.Watch(ctx, &parleyv1.WatchRequest{})
		if streamErr == nil {
			_, streamErr = stream.Recv()
		}
		for _, err := range []error{FromError(callErr), FromError(streamErr)} {
			if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v", header, err)
			}
		}
	}
}
