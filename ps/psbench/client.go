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

// This file is a client process of the benchmark. It acts as the only worker of three jobs, "dense", "small" and
// "sparse", each of which has one range on every server, and sends their requests through package psclient.
//
// A key is one parameter, and a request lists its keys in Offsets. Client and server cache the lists that they have
// exchanged. The sparse phases repeat a few lists, those ending in -new send new lists of keys that the server has
// (mixed), and sparse-insert sends mostly new keys (fresh). The phase "copy" is a raw transfer, for comparison.

// Drive is the main function of a client process. It reads the names of phases from in, runs each, and writes its
// measurement to out. It returns when in or ctx ends.
func Drive(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	decoder := json.NewDecoder(in)
	encoder := json.NewEncoder(out)
	d := &benchClient{ctx: ctx, conns: map[string]rpc.Conn{}}
	if err := decoder.Decode(&d.setup); err != nil {
		return fmt.Errorf("read the setup message: %w", err)
	}
	var err error
	if d.transport, err = network(ctx, d.setup.Keys); err != nil {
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
	ctx       context.Context // ends when Drive returns
	setup     clientSetup     // the first message from Run
	transport rpc.TCP         // with or without TLS
	group     sync.WaitGroup  // the goroutines that run the workloads' clients

	dense  *workload // requests for all denseKeys of a range: 1 MiB, so that copying values dominates
	small  *workload // requests for all smallKeys of a range: 1 KiB, so that the fixed cost dominates
	sparse *workload // requests for random keys, which stand for the features of a large mini-batch

	mu    sync.Mutex          // guards conns
	conns map[string]rpc.Conn // by address; the workloads share them
}

func (d *benchClient) prepare() {
	d.dense = d.startWorkload("dense", firstKeys(denseKeys))
	d.small = d.startWorkload("small", firstKeys(smallKeys))
	// A sparse job has 2^Space keys, of which a request to all servers would list SparseKeys. Both are divided evenly
	// among the servers.
	d.sparse = d.startWorkload("sparse",
		newKeyLists(d.setup.Index, d.setup.SparseKeys/len(d.setup.Servers), 1<<d.setup.Space/len(d.setup.Servers)))
}

func (d *benchClient) close() {
	d.group.Wait()
	for _, c := range d.conns {
		_ = c.Close()
	}
}

// startWorkload starts a client for the benchmark job of the given kind, and returns its workload. The keys of its
// requests come from l.
func (d *benchClient) startWorkload(kind string, l *keyLists) *workload {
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
		c, err := d.transport.Dial(address, rpc.Data)
		if err != nil {
			return nil, err
		}
		d.conns[address] = c
	}
	return d.conns[address], nil
}

// These are the numbers of requests in flight.
const (
	largeInFlight = 6   // a few large requests keep client, connection and server busy at once
	smallInFlight = 256 // small requests need many, so that frames carry several
)

// measure runs the phase with the given name: first for a fifth of its duration to warm up, and then in full.
func (d *benchClient) measure(name string) (measurement, error) {
	duration := time.Duration(d.setup.Seconds * float64(time.Second))
	if name == "copy" {
		return d.measureBaseline(duration)
	}
	phase := map[string]struct {
		load     *workload
		inFlight int // how many requests are under way at a time
		next     func() *exchange.Request
	}{
		"dense-push":      {d.dense, largeInFlight, d.dense.push},
		"dense-pull":      {d.dense, largeInFlight, d.dense.pull},
		"sparse-push":     {d.sparse, largeInFlight, d.sparse.push},
		"sparse-pull":     {d.sparse, largeInFlight, d.sparse.pull},
		"sparse-push-new": {d.sparse, largeInFlight, withKeyLists(d.sparse.lists.mixed, d.sparse.push)},
		"sparse-pull-new": {d.sparse, largeInFlight, withKeyLists(d.sparse.lists.mixed, d.sparse.pull)},
		"sparse-insert":   {d.sparse, largeInFlight, withKeyLists(d.sparse.lists.fresh, d.sparse.push)},
		"small":           {d.small, smallInFlight, d.small.alternate},
		"single":          {d.small, 1, d.small.alternate},
	}[name]
	l := phase.load
	// Warm up the key list caches and buffer pools.
	if _, err := l.run(duration/5, phase.inFlight, phase.next); err != nil {
		return measurement{}, err
	}
	before := l.client.Stats()
	x, err := l.run(duration, phase.inFlight, phase.next)
	// Wire is the bytes of the frames that were sent to the servers, whereas Bytes counts only the values.
	x.Wire = float64(l.client.Stats().Pushed - before.Pushed)
	return x, err
}

// workload generates the requests of one benchmark job.
type workload struct {
	ctx    context.Context  // that of the benchClient
	client *psclient.Client // the job's own client
	lists  *keyLists        // the keys of the requests
	rounds []param.Round    // by range, the next round to push for; each push completes one
	change []float32        // the arbitrary values of every push
	count  int              // the number of requests so far
}

// target returns the next range in turn, and a pull from it.
func (l *workload) target() (int, exchange.Request) {
	i := l.count % len(l.rounds)
	l.count++
	return i, exchange.Request{Range: param.RangeID(i), Term: 1, Round: l.rounds[i], Offsets: l.lists.next()}
}

func (l *workload) push() *exchange.Request {
	i, r := l.target()
	l.rounds[i]++
	r.Push = true
	r.Change = l.change
	r.Rows = 1
	return &r
}

func (l *workload) pull() *exchange.Request {
	_, r := l.target()
	return &r
}

// alternate pushes to each range once, then pulls from each, and so on.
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

// run keeps n requests in flight for a duration, and waits for the last. It measures latencies only if n is 1.
func (l *workload) run(duration time.Duration, n int, next func() *exchange.Request) (x measurement, err error) {
	replies := make(chan exchange.Reply, n) // never full: as many as requests
	var took []float64
	open := 0
	began := time.Now()
	sent := began
	for {
		for ; open < n && time.Since(began) < duration; open++ {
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
	x.Seconds = time.Since(began).Seconds()
	x.Bytes = 4 * x.Keys // one float32 for each key
	slices.Sort(took)
	if len(took) > 0 {
		x.P50 = took[len(took)/2]
		x.P99 = took[len(took)*99/100]
	}
	return x, nil
}
