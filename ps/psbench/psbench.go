package psbench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"parley/internal/net/pki"
	"parley/internal/param"
)

// This file is the parent process of the benchmark. Run, which parley bench ps calls, starts the server and client
// processes, tells the clients the name of each phase in turn, and adds up what they have measured.
//
// A phase is one timed measurement. The baseline, the phase "copy", is a raw transfer between the same processes, with
// which pulls and pushes are compared. A key is one parameter, except in the fields keys and Keys that name TLS
// credentials. A request lists its keys, and client and server cache these lists, so a repeated one is cheaper.

// Config is the configuration of a benchmark run.
type Config struct {
	Servers int // the number of server processes, from 1 to 64
	// Replicas is the number of servers that hold each range, 1 or 2. With 2, each server gets a second process for its
	// replicas.
	Replicas int
	Clients  int     // the number of client processes, from 1 to 64; each has jobs of its own
	Seconds  float64 // the duration of each phase, above 0
	// Space is the base-2 logarithm of the number of keys of a sparse job, from 18 to 28.
	Space int
	// Secure makes the processes use TLS, for the baseline transfer too.
	Secure bool
	// Command returns the command line of a process with the given role, "server" or
	// "client".
	Command func(role string) []string
}

// Validate returns an Invalid error if a field is out of range.
func (c Config) Validate() error {
	switch {
	case c.Servers < 1 || c.Servers > 64:
		return param.Errorf(param.Invalid, "%d servers: must be between 1 and 64", c.Servers)
	case c.Replicas < 1 || c.Replicas > 2:
		return param.Errorf(param.Invalid, "%d replicas: must be 1 or 2", c.Replicas)
	case c.Clients < 1 || c.Clients > 64:
		return param.Errorf(param.Invalid, "%d clients: must be between 1 and 64", c.Clients)
	case !(c.Seconds > 0 && c.Seconds <= 600):
		return param.Errorf(param.Invalid, "%v seconds per phase: must be above 0 and at most 600", c.Seconds)
	case c.Space < 18 || c.Space > 28:
		return param.Errorf(param.Invalid, "2^%d parameters: must be between 2^18 and 2^28", c.Space)
	}
	return nil
}

// Results are sums over the clients, except for the latencies, which are means. A GB is 10⁹ bytes, and an Mkey 10⁶
// keys.
type Results struct {
	// RawTCP is the throughput of the baseline transfer. With Config.Secure, RawTLS is set instead, and PushOfTLS and
	// PullOfTLS are the throughput of dense pushes and pulls as a fraction of it.
	RawTCP    float64 `json:"raw_tcp_gb_per_s,omitempty"`
	RawTLS    float64 `json:"raw_tls_gb_per_s,omitempty"`
	PushOfTLS float64 `json:"dense_push_of_raw_tls,omitempty"`
	PullOfTLS float64 `json:"dense_pull_of_raw_tls,omitempty"`

	// DensePush and DensePull are the throughput of requests for all values of a range of 1 MiB.
	DensePush float64 `json:"dense_push_gb_per_s"`
	DensePull float64 `json:"dense_pull_gb_per_s"`
	// SparsePush and SparsePull are the throughput of requests for random keys, whose list the server has cached.
	SparsePush float64 `json:"sparse_push_mkeys_per_s"`
	SparsePull float64 `json:"sparse_pull_mkeys_per_s"`
	// SparsePushNew and SparsePullNew are the same with a new key list in each request.
	SparsePushNew float64 `json:"sparse_push_new_mkeys_per_s"`
	SparsePullNew float64 `json:"sparse_pull_new_mkeys_per_s"`
	// SparseInsert is the throughput of pushes of keys that the server has no values of yet.
	SparseInsert float64 `json:"sparse_insert_mkeys_per_s"`
	// KnownBytes is the bytes sent per key for a push whose key list the server has cached, and NewBytes the same for a
	// push with a new key list.
	KnownBytes float64 `json:"sparse_bytes_per_key"`
	NewBytes   float64 `json:"sparse_new_bytes_per_key"`
	// SmallOps is the rate of pulls and pushes of 1 KiB, with many in flight.
	SmallOps float64 `json:"small_ops_per_s"`
	// SmallP50 and SmallP99 are the median and the 99th percentile of their latency, with one in flight.
	SmallP50 float64 `json:"small_p50_us"`
	SmallP99 float64 `json:"small_p99_us"`
}

// convertToTLS moves the baseline from RawTCP to RawTLS, and computes the ratios to it.
func (r *Results) convertToTLS() {
	r.RawTLS = r.RawTCP
	r.RawTCP = 0
	r.PushOfTLS = r.DensePush / r.RawTLS
	r.PullOfTLS = r.DensePull / r.RawTLS
}

// benchPhase is one measurement; the figures of several clients are added up.
type benchPhase struct {
	name string                          // tells the clients what to measure (benchClient.measure)
	keep func(r *Results, x measurement) // stores the sum of their measurements in the results
}

// phases lists the measurements in order. The baseline is measured twice, because a machine's speed varies over time.
var phases = []benchPhase{
	{"copy", func(r *Results, x measurement) { r.RawTCP = x.Bytes / x.Seconds / 1e9 }},
	{"dense-push", func(r *Results, x measurement) { r.DensePush = x.Bytes / x.Seconds / 1e9 }},
	{"dense-pull", func(r *Results, x measurement) { r.DensePull = x.Bytes / x.Seconds / 1e9 }},
	{"copy", func(r *Results, x measurement) { r.RawTCP = (r.RawTCP + x.Bytes/x.Seconds/1e9) / 2 }},
	{"sparse-push", func(r *Results, x measurement) {
		r.SparsePush = x.Keys / x.Seconds / 1e6
		r.KnownBytes = x.Wire / x.Keys
	}},
	{"sparse-pull", func(r *Results, x measurement) { r.SparsePull = x.Keys / x.Seconds / 1e6 }},
	{"sparse-push-new", func(r *Results, x measurement) {
		r.SparsePushNew = x.Keys / x.Seconds / 1e6
		r.NewBytes = x.Wire / x.Keys
	}},
	{"sparse-pull-new", func(r *Results, x measurement) { r.SparsePullNew = x.Keys / x.Seconds / 1e6 }},
	{"sparse-insert", func(r *Results, x measurement) { r.SparseInsert = x.Keys / x.Seconds / 1e6 }},
	{"small", func(r *Results, x measurement) { r.SmallOps = x.Ops / x.Seconds }},
	{"single", func(r *Results, x measurement) { r.SmallP50, r.SmallP99 = x.P50, x.P99 }},
}

// measurement is the result of one phase, for one client or summed over several.
type measurement struct {
	Seconds float64 // the duration of the phase; over several clients, the longest
	Bytes   float64 // the bytes of the values pushed or pulled
	Wire    float64 // the bytes of the frames that were sent to the servers
	Keys    float64 // the number of keys in all requests
	Ops     float64 // the number of requests
	P50     float64 // the median latency in microseconds; 0 unless there is one request at a time
	P99     float64 // the 99th percentile, likewise
	Err     string  // why the phase failed, or ""
}

// add adds the figures of one of n clients.
func (x *measurement) add(y measurement, n int) {
	x.Seconds = max(x.Seconds, y.Seconds)
	x.Bytes = x.Bytes + y.Bytes
	x.Wire = x.Wire + y.Wire
	x.Keys = x.Keys + y.Keys
	x.Ops = x.Ops + y.Ops
	x.P50 = x.P50 + y.P50/float64(n)
	x.P99 = x.P99 + y.P99/float64(n)
}

// Run runs all phases. The processes have ended when it returns, also when ctx ends it.
func Run(ctx context.Context, config Config) (Results, error) {
	var results Results
	if err := config.Validate(); err != nil {
		return results, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	b := &benchRun{config: config, fail: cancel}
	if config.Secure {
		dir, err := os.MkdirTemp("", "parley-bench-")
		if err != nil {
			return results, err
		}
		defer os.RemoveAll(dir)
		b.keys = filepath.Join(dir, "security")
		if _, err := pki.Create(b.keys, pki.DefaultLife); err != nil {
			return results, err
		}
	}
	defer b.end()
	if err := b.start(ctx); err != nil {
		return results, err
	}
	for _, p := range phases {
		sum, err := b.phase(p.name)
		if ctx.Err() != nil {
			return results, context.Cause(ctx)
		}
		if err != nil {
			return results, fmt.Errorf("%s: %w", p.name, err)
		}
		p.keep(&results, sum)
	}
	if config.Secure {
		results.convertToTLS()
	}
	return results, nil
}

// benchRun is the set of processes of one benchmark run.
type benchRun struct {
	config   Config
	keys     string          // the directory of the TLS credentials; empty without TLS
	servers  []*childProcess // includes those that hold replicas
	clients  []*childProcess // they run the phases
	fail     func(error)     // kills all processes, and makes Run return the error
	watching sync.WaitGroup  // the goroutines that wait for a server to exit
}

// childProcess is a server or client process, as Run sees it.
type childProcess struct {
	command *exec.Cmd
	in      io.WriteCloser // its standard input; closing it ends the process
	encoder *json.Encoder  // writes to in
	decoder *json.Decoder  // reads its standard output
}

// serverSetup is the first message to a server process, which responds with its serverAddresses.
type serverSetup struct {
	Index   int    // the number of the server, and of its range in each job
	Servers int    // as in Config
	Clients int    // as in Config
	Space   int    // as in Config
	Keys    string // the directory of the TLS credentials; empty without TLS
	Copies  bool   // the process holds replicas
	CopyAt  string // the address of the process that holds its replicas, if any
}

// clientSetup is the first message to a client process.
type clientSetup struct {
	Index      int               // the number of the client, which names its jobs and seeds its keys
	Space      int               // as in Config
	SparseKeys int               // the number of keys in a sparse request, over all servers
	Keys       string            // the directory of the TLS credentials; empty without TLS
	Seconds    float64           // as in Config
	Servers    []serverAddresses // by range
}

// serverAddresses are where a server listens: Data for pulls and pushes, and Copy for the baseline transfer. Copy has
// nothing to do with replicas, unlike serverSetup.Copies and CopyAt.
type serverAddresses struct{ Data, Copy string }

// serverFailure is a server's last message if it fails.
type serverFailure struct{ Err string }

// start starts the servers, each after the process that holds its replicas, and then the clients.
func (b *benchRun) start(ctx context.Context) error {
	var where []serverAddresses
	for i := range b.config.Servers {
		setup := serverSetup{
			Index:   i,
			Servers: b.config.Servers,
			Clients: b.config.Clients,
			Space:   b.config.Space,
			Keys:    b.keys,
		}
		var copies serverAddresses
		if b.config.Replicas == 2 {
			setup.Copies = true
			var err error
			if copies, err = b.startServer(ctx, setup); err != nil {
				return err
			}
		}
		setup.Copies = false
		setup.CopyAt = copies.Data
		a, err := b.startServer(ctx, setup)
		if err != nil {
			return err
		}
		where = append(where, a)
	}
	for i := range b.config.Clients {
		p, err := b.launch(ctx, "client", clientSetup{i, b.config.Space, sparseKeys, b.keys, b.config.Seconds, where})
		if err != nil {
			return err
		}
		b.clients = append(b.clients, p)
	}
	return nil
}

// startServer starts a server process. All processes end when it does.
func (b *benchRun) startServer(ctx context.Context, setup serverSetup) (a serverAddresses, err error) {
	p, err := b.launch(ctx, "server", setup)
	if err != nil {
		return a, err
	}
	b.servers = append(b.servers, p)
	if err := p.decoder.Decode(&a); err != nil {
		return a, fmt.Errorf("server process %d did not start: %w", setup.Index, err)
	}
	b.watching.Go(func() {
		f := serverFailure{Err: "it exited"}
		_ = p.decoder.Decode(&f)
		b.fail(param.Errorf(param.Unknown, "server process %d: %s", setup.Index, f.Err))
	})
	return a, nil
}

// launch starts a process, which ends with ctx or when its input does.
func (b *benchRun) launch(ctx context.Context, role string, setup any) (*childProcess, error) {
	line := b.config.Command(role)
	p := &childProcess{command: exec.CommandContext(ctx, line[0], line[1:]...)}
	p.command.Stderr = os.Stderr
	out, err := p.command.StdoutPipe()
	if err == nil {
		p.in, err = p.command.StdinPipe()
	}
	if err == nil {
		err = p.command.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start a %s process: %w", role, err)
	}
	p.encoder = json.NewEncoder(p.in)
	p.decoder = json.NewDecoder(out)
	return p, p.encoder.Encode(setup)
}

// endGrace is how long processes may take to end by themselves before they are killed. They have nothing to save.
const endGrace = time.Second

// end closes the input of all processes, and waits until they have ended.
func (b *benchRun) end() {
	kill := func() { b.fail(nil) }
	all := append(b.clients, b.servers...)
	for _, p := range all {
		_ = p.in.Close()
	}
	late := time.AfterFunc(endGrace, kill)
	defer late.Stop()
	b.watching.Wait()
	for _, p := range all {
		_ = p.command.Wait() // the exit status does not affect the results
	}
}

// phase has all clients measure at once.
func (b *benchRun) phase(name string) (sum measurement, err error) {
	for _, p := range b.clients {
		if err := p.encoder.Encode(name); err != nil {
			return sum, err
		}
	}
	for i, p := range b.clients {
		var x measurement
		if err := p.decoder.Decode(&x); err != nil {
			return sum, fmt.Errorf("client process %d exited: %w", i, err)
		}
		if x.Err != "" {
			return sum, param.Errorf(param.Unknown, "client process %d: %s", i, x.Err)
		}
		sum.add(x, len(b.clients))
	}
	return sum, nil
}
