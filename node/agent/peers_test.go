package agent

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/datashard"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/memory"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psserver"
)

// TestSubstitutes: trainers agree on who decodes the splits of a failed holder, share that work, and stay
// with their choice.
func TestSubstitutes(t *testing.T) {
	now, addresses := time.Unix(1e9, 0), []string{"10.0.0.1:7700", "10.0.0.2:7700", "10.0.0.3:7700", "10.0.0.4:7700"}
	holder, peers, chosen := addresses[3], make([]peerSet, 3), map[string]int{}
	for i := range peers {
		peers[i].update(addresses, "pass")
		if got := peers[i].choose(setSplit{}, holder, addresses[i], now); got != holder {
			t.Errorf("%s is asked in place of a live holder", got)
		}
		peers[i].fail(holder, now)
	}
	for file := range 300 {
		split := setSplit{SplitID: plan.SplitID{File: file, Parts: 1}}
		want := peers[0].choose(split, holder, addresses[0], now)
		chosen[want]++
		for _, at := range []time.Time{now, now.Add(2 * peerBackoff)} {
			for i := range peers {
				if got := peers[i].choose(split, holder, addresses[i], at); got != want {
					t.Fatalf("file %d: trainer %d asks %s, and trainer 0 %s", file, i, got, want)
				}
			}
		}
	}
	if chosen[holder] > 0 || min(chosen[addresses[0]], chosen[addresses[1]], chosen[addresses[2]]) < 70 {
		t.Errorf("300 splits go to %v", chosen)
	}
}

// TestRowsNeedThePass: a trainer of another job gets no rows.
func TestRowsNeedThePass(t *testing.T) {
	a := New(Config{Memory: memory.Process, Ranges: psserver.New()})
	a.ctx = t.Context()
	a.runner("j").data.peers.update(nil, "secret")
	for pass, want := range map[string]string{"": "job j does not run on this node", "other": "job j does not run on this node", "secret": "job j was not prepared on this node"} {
		request := &parleyv1.GetRowsRequest{Job: "j", Pass: pass, Want: &parleyv1.GetRowsRequest_Raw{}}
		if _, err := a.Rows(t.Context(), request, new([]byte)); param.KindOf(err) != param.NotOwner || fmt.Sprint(err) != want {
			t.Errorf("pass %q: %v", pass, err)
		}
	}
}

// TestFallbacksAreCounted: a request counts if its holder declines it or fails, and not if it is answered.
func TestFallbacksAreCounted(t *testing.T) {
	get := func(_ context.Context, m *parleyv1.GetRowsRequest, _ *[]byte) (*parleyv1.GetRowsReply, error) {
		switch {
		case m.GetRaw().GetTo() == 3:
			return &parleyv1.GetRowsReply{Data: []byte("rows")}, nil
		case m.GetShard().GetKey() == "key":
			return &parleyv1.GetRowsReply{}, nil
		case m.GetRun().GetWanted() != "1":
			t.Errorf("the request is %v", m)
		}
		return nil, param.Errorf(param.NotOwner, "not here")
	}
	network, logger := rpc.NewInProcess(), slog.New(slog.DiscardHandler)
	server := rpc.NewServer(rpc.ServerConfig{Listener: panics.Must(network.Listen("holder:1")), Logger: logger,
		Services: []func(grpc.ServiceRegistrar){func(r grpc.ServiceRegistrar) { rpc.RegisterRows(r, get, get) }}})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Run(t.Context()) })
	t.Cleanup(serving.Wait)
	a := New(Config{Memory: memory.Process, Ranges: psserver.New(), Bind: "self:1", Network: network, Logger: logger})
	a.ctx = t.Context()
	w := a.runner("j")
	w.data.peers.update(nil, "secret")
	for want, r := range []datashard.ExtentRequest{{To: 3}, {ShardKey: "key"}, {ShardKey: "key", Wanted: "1"}} {
		_, err := w.data.fetchRows(false)(t.Context(), "holder:1", r, new([]byte))
		if err != nil || a.Fallbacks() != int64(want) {
			t.Errorf("%+v: %d fallbacks so far: %v", r, a.Fallbacks(), err)
		}
	}
}
