package psbench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"parley/internal/linalg/buffer"
	"parley/internal/net/exchange"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/ps/psclient"
)

// Drive is the main function of a client process. It reads the names of phases from in, runs each, and writes its
// measurement to out. It returns when in or ctx ends.
func Drive(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	decoder, encoder := json.NewDecoder(in), json.NewEncoder(out)
	d := &benchClient{ctx: ctx, conns: map[string]rpc.Conn{}}
	if err := decoder.Decode(&d.setup); err != nil {
		return fmt.Errorf("read the setup message: %w", err)
	}
	var err error
	if d.over, err = network(ctx, d.setup.Keys); err != nil {
		return err
	}
	defer d.close()
	defer cancel()
	d.prepare()
	for {
		var name string
		if err := decoder.Decode(&name); errors.Is(err, io.EOF) || ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		x, err := d.measure(name)
		if err != nil {
			x.Err = err.Error()
		}
		if err := encoder.Encode(x); err != nil {
			return err
		}
	}
}

// benchClient is the state of a client process.
type benchClient struct {
	ctx   context.Context
	setup clientSetup
	over  rpc.TCP
	group sync.WaitGroup

	dense, small, sparse *workload

	mu    sync.Mutex
	conns map[string]rpc.Conn
}

func (d *benchClient) prepare() {
	d.dense = d.load("dense", firstKeys(denseKeys))
	d.small = d.load("small", firstKeys(smallKeys))
	d.sparse = d.load("sparse",
		newKeyLists(d.setup.Index, d.setup.SparseKeys/len(d.setup.Servers), 1<<d.setup.Space/len(d.setup.Servers)))
}

func (d *benchClient) close() {
	d.group.Wait()
	for _, c := range d.conns {
		_ = c.Close()
	}
}

// load starts a client for the benchmark job of the given kind, and returns its workload. The keys of its requests
// come from l.
func (d *benchClient) load(kind string, l *keyLists) *workload {
	config := psclient.Config{Job: jobOf(kind, d.setup.Index), Dial: d.dial, Logger: slog.New(slog.DiscardHandler)}
	config.Servers = buffer.Map(d.setup.Servers, func(a serverAddresses) string { return a.Data })
	x := &workload{ctx: d.ctx, client: psclient.New(config), lists: l, rounds: make([]param.Round, len(config.Servers))}
	x.change = make([]float32, len(l.known[0]))
	for i := range x.change {
		x.change[i] = float32(i%100) / 1000
	}
	d.group.Go(func() { _ = x.client.Run(d.ctx) })
	return x
}

func (d *benchClient) dial(address string) (grpc.ClientConnInterface, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.conns[address] == nil {
		c, err := d.over.Dial(address, rpc.Data)
		if err != nil {
			return nil, err
		}
		d.conns[address] = c
	}
	return d.conns[address], nil
}

func (d *benchClient) measure(name string) (measurement, error) {
	long := time.Duration(d.setup.Seconds * float64(time.Second))
	if name == "copy" {
		return d.copy(long)
	}
	phase := map[string]struct {
		load     *workload
		inFlight int // how many requests are under way at a time
		next     func() *exchange.Request
	}{
		"dense-push":      {d.dense, 6, d.dense.push},
		"dense-pull":      {d.dense, 6, d.dense.pull},
		"sparse-push":     {d.sparse, 6, d.sparse.push},
		"sparse-pull":     {d.sparse, 6, d.sparse.pull},
		"sparse-push-new": {d.sparse, 6, withKeyLists(d.sparse.lists.mixed, d.sparse.push)},
		"sparse-pull-new": {d.sparse, 6, withKeyLists(d.sparse.lists.mixed, d.sparse.pull)},
		"sparse-insert":   {d.sparse, 6, withKeyLists(d.sparse.lists.fresh, d.sparse.push)},
		"small":           {d.small, 256, d.small.alternate},
		"single":          {d.small, 1, d.small.alternate},
	}[name]
	l := phase.load
	if _, err := l.run(long/5, phase.inFlight, phase.next); err != nil { // warm up the key list caches and buffer pools
		return measurement{}, err
	}
	before := l.client.Stats()
	x, err := l.run(long, phase.inFlight, phase.next)
	x.Wire = float64(l.client.Stats().Pushed - before.Pushed)
	return x, err
}

// workload generates the requests of one benchmark job.
type workload struct {
	ctx    context.Context
	client *psclient.Client
	lists  *keyLists
	rounds []param.Round // by range: the next one to push for
	change []float32
	count  int
}

func (l *workload) target() (int, exchange.Request) {
	i := l.count % len(l.rounds)
	l.count++
	return i, exchange.Request{Range: param.RangeID(i), Term: 1, Round: l.rounds[i], Offsets: l.lists.next()}
}

func (l *workload) push() *exchange.Request {
	i, r := l.target()
	l.rounds[i]++
	r.Push, r.Change, r.Rows = true, l.change, 1
	return &r
}

func (l *workload) pull() *exchange.Request {
	_, r := l.target()
	return &r
}

func (l *workload) alternate() *exchange.Request {
	if l.count%(2*len(l.rounds)) < len(l.rounds) {
		return l.push()
	}
	return l.pull()
}

// withKeyLists makes requests with other key lists.
func withKeyLists(list func() []uint32, next func() *exchange.Request) func() *exchange.Request {
	return func() *exchange.Request {
		r := next()
		r.Offsets = list()
		r.Change = r.Change[:min(len(r.Change), len(r.Offsets))] // a pull has no Change
		return r
	}
}

// run keeps n requests under way for a time, and waits for the last.
func (l *workload) run(long time.Duration, n int, next func() *exchange.Request) (x measurement, err error) {
	replies := make(chan exchange.Reply, n) // never full: as many as requests
	var took []float64
	open := 0
	began := time.Now()
	sent := began
	for {
		for ; open < n && time.Since(began) < long; open++ {
			sent = time.Now()
			r := next()
			x.Keys += float64(len(r.Offsets))
			l.client.Send(l.ctx, []*exchange.Request{r}, func(r exchange.Reply) { replies <- r })
		}
		if open == 0 {
			break
		}
		select {
		case r := <-replies:
			if r.Err != nil {
				return x, r.Err
			}
			if r.Done != nil {
				r.Done()
			}
			l.lists.recycle(r.Request.Offsets)
		case <-l.ctx.Done():
			return x, context.Cause(l.ctx)
		}
		open--
		x.Ops++
		if n == 1 {
			took = append(took, float64(time.Since(sent).Nanoseconds())/1e3)
		}
	}
	x.Seconds, x.Bytes = time.Since(began).Seconds(), 4*x.Keys
	slices.Sort(took)
	if len(took) > 0 {
		x.P50, x.P99 = took[len(took)/2], took[len(took)*99/100]
	}
	return x, nil
}
