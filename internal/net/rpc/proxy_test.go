package rpc

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	pb "google.golang.org/grpc/interop/grpc_testing"

	"parley/internal/param"
)

// The errors come from the real grpc-go, so that this test notices if their texts change.
func TestProxyErrors(t *testing.T) {
	respond := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<html>", code) }
	}
	begin := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		w.(http.Flusher).Flush()
	}
	reset := func(w http.ResponseWriter, r *http.Request) {
		begin(w, r)
		panic(http.ErrAbortHandler)
	}
	for name, x := range map[string]struct {
		proxy http.HandlerFunc
		kind  param.ErrorKind
		text  string
	}{
		"too large":   {respond(413), param.Invalid, "client_max_body_size 0"},
		"idle":        {respond(408), param.Retryable, "idle call"},
		"no node":     {respond(502), param.Retryable, "gets no response from it (HTTP status 502)"},
		"silent node": {respond(504), param.Retryable, "gets no response from it (HTTP status 504)"},
		"reset":       {reset, param.Retryable, "broke off the call"},
		"no trailers": {begin, param.Retryable, "broke off the call"},
	} {
		t.Run(name, func(t *testing.T) {
			proxy := httptest.NewUnstartedServer(x.proxy)
			proxy.Config.Protocols = new(http.Protocols)
			proxy.Config.Protocols.SetUnencryptedHTTP2(true)
			proxy.Start()
			defer proxy.Close()
			client := pb.NewTestServiceClient(dial(t, TCP{}, proxy.Listener.Addr().String(), Control))
			_, err := client.UnaryCall(bounded(t), &pb.SimpleRequest{})
			if param.KindOf(err) != x.kind || !strings.Contains(err.Error(), x.text) {
				t.Errorf("%v is of kind %v, want kind %v and %q", err, param.KindOf(err), x.kind, x.text)
			}
		})
	}
}
