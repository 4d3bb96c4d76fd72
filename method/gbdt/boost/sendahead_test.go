package boost

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/ps"
	"parley/ps/psclient"
	"parley/ps/psserver"
	"parley/trainer"
)

// pieceCounter is a real client that calls a function before it sends each piece of a push.
type pieceCounter struct {
	*psclient.Client
	before func()
}

func (c pieceCounter) Send(ctx context.Context, requests []*exchange.Request, reply func(exchange.Reply)) {
	if len(requests) > 0 && requests[0].Ahead {
		c.before()
	}
	c.Client.Send(ctx, requests, reply)
}

// servedOverTCP is two real servers, of which the first begins with the only range of a job.
type servedOverTCP struct {
	servers   [2]*psserver.Server
	addresses [2]string
	conns     sync.Map // by address
}

func serveOverTCP(t *testing.T, r *ps.Range) *servedOverTCP {
	s := new(servedOverTCP)
	for i := range s.servers {
		listener := panics.Must(rpc.TCP{}.Listen("127.0.0.1:0"))
		s.servers[i], s.addresses[i] = psserver.New(), listener.Addr()
		register := func(r grpc.ServiceRegistrar) { psserver.Register(r, s.servers[i]) }
		server := rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){register}})
		var running panics.WaitGroup
		running.Go(func() { _ = server.Run(context.Background()) })
		conn := panics.Must(rpc.TCP{}.Dial(listener.Addr(), rpc.Data))
		s.conns.Store(listener.Addr(), conn)
		t.Cleanup(func() {
			conn.Close()
			server.Kill()
			running.Wait()
		})
	}
	check(t, s.servers[0].Adopt("j", 0, r))
	return s
}

// move hands the range to the other server.
func (s *servedOverTCP) move(from int) error {
	y, err := s.servers[from].Yield("j", 0)
	if err != nil {
		return err
	}
	defer s.servers[from].Forget("j", 0)
	return s.servers[1-from].Adopt("j", y.Era, panics.Must(ps.Adopt(y.Spec, y.Handover)))
}

// The range also moves between the pieces of a push, sometimes there and back before the trainers hear of it.
func TestPushesInPiecesGiveTheSameTrees(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "xnw", rows: 20_000,
		keys: "model.trees=6 model.leaves=40 model.bins=4000 model.min_rows=2 run.workers=4 run.ranges=1"})
	want, c := p.newCluster(t).train(t), p.newCluster(t)
	s := serveOverTCP(t, c.ranges[0])
	dial := func(address string) (grpc.ClientConnInterface, error) {
		conn, _ := s.conns.Load(address)
		return conn.(grpc.ClientConnInterface), nil
	}
	client := psclient.New(psclient.Config{Job: "j", Servers: s.addresses[:1], Dial: dial, Logger: slog.New(slog.DiscardHandler)})
	ctx, cancel := context.WithCancel(t.Context())
	var running panics.WaitGroup
	running.Go(func() { _ = client.Run(ctx) })
	defer running.Wait()
	defer cancel()

	var pieces atomic.Int64
	var moving sync.Mutex
	holder := 0
	disturb := func() {
		moving.Lock()
		defer moving.Unlock()
		n := pieces.Add(1)
		for range map[int64]int{3: 1, 7: 2}[n%11] {
			if err := s.move(holder); err != nil {
				t.Error(err)
			}
			holder = 1 - holder
		}
		client.Route(s.addresses[holder:][:1])
	}
	outcomes := make(chan trainer.Outcome, 4)
	h := trainer.NewHost(trainer.Config{Plan: c.plan, Train: c.rows, Model: c.newModel(), Servers: pieceCounter{client, disturb}, Networked: true,
		TempDir: t.TempDir(), FullBatch: Method{Job: c.plan.Job}.Worker, Report: func(o trainer.Outcome) { outcomes <- o }})
	defer h.Close()
	for w := range param.Worker(4) {
		h.Assign(ctx, w, 1, 0, c.plan.Rounds)
	}
	for range 4 {
		check(t, (<-outcomes).Err)
	}
	got, _, err := Hooks{}.Assemble(func(id param.RangeID) ([]float32, error) { return client.Result(ctx, id) }, 1)
	check(t, err)
	if !slices.Equal(buffer.View[uint32](got), buffer.View[uint32](want.tail)) {
		t.Error("the trees differ")
	}
	if pieces.Load() < 30 { // their number depends on timing, and is usually far higher
		t.Errorf("%d pieces are too few to tell", pieces.Load())
	}
}
