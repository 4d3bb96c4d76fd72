package agent_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
	"parley/method/linear"
	"parley/node"
	"parley/node/agent"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// hooks maps the output of a job to a func() that its work calls in many places. The hook uses within to choose one.
var hooks sync.Map

// within reports whether the name of a calling function contains a text.
func within(function string) bool {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	for {
		frame, more := frames.Next()
		found := strings.Contains(frame.Function, function)
		if found || !more {
			return found
		}
	}
}

func init() {
	rangeSpecs := *agent.RangeSpecs
	*agent.RangeSpecs = func(m *parleyv1.Create) ([]ps.Spec, error) {
		specs, err := rangeSpecs(m)
		for i, spec := range specs {
			j, _ := job.Decode(m.GetSpec()) // rangeSpecs has checked it
			hook, hooked := hooks.Load(j.Output)
			rule, isRule := spec.Method.(optim.Rule)
			if hooked && isRule {
				specs[i].Method = hookedRule{rule, hook.(func())}
			}
		}
		return specs, err
	}
	*agent.NewHost = func(config trainer.Config) *trainer.Host {
		found, hooked := hooks.Load(config.Plan.Job.Output)
		if hooked {
			hook := found.(func())
			hook()
			config.Model = hookedModel{config.Model.(*linear.Model), hook}
			config.Slow = func(compute func()) {
				hook()
				compute()
			}
			fullBatch := config.FullBatch
			config.FullBatch = func(h *trainer.Host) trainer.FullBatch { return hookedFullBatch{fullBatch(h), hook} }
		}
		return trainer.NewHost(config)
	}
}

type hookedRule struct {
	optim.Rule
	hook func()
}

func (r hookedRule) Slots() int {
	r.hook()
	return r.Rule.Slots()
}

func (r hookedRule) Pulled() int {
	r.hook()
	return r.Rule.Pulled()
}

func (r hookedRule) Combine(dst, src, change []float32, touched []uint32, round optim.RoundInfo, penalized int) {
	r.hook()
	r.Rule.Combine(dst, src, change, touched, round, penalized)
}

type hookedModel struct {
	*linear.Model
	hook func()
}

func (m hookedModel) Learn(b *batch.Block, state []float32) ([]float32, float64) {
	m.hook()
	return m.Model.Learn(b, state)
}

func (m hookedModel) Evaluate(rows *batch.CSR, keep func(int) bool, weights []float32, into *metric.Summary) {
	m.hook()
	m.Model.Evaluate(rows, keep, weights, into)
}

type hookedFullBatch struct {
	trainer.FullBatch
	hook func()
}

func (f hookedFullBatch) Prepare(a trainer.Assignment) error {
	f.hook()
	return f.FullBatch.Prepare(a)
}

func (f hookedFullBatch) Read(front *trainer.Worker) (bool, error) {
	f.hook()
	return f.FullBatch.Read(front)
}

// cluster runs nodes on loopback. It is their network and their empty block cache, which call the hook that is stored
// under the cluster itself, for all jobs.
type cluster struct {
	rpc.TCP
	t      *testing.T
	ctx    context.Context
	log    *os.File
	data   string
	nodes  []*node.Node
	client *client.Client
}

func (c *cluster) hook() {
	hook, hooked := hooks.Load(c)
	if hooked {
		hook.(func())()
	}
}

func (c *cluster) Get(string, uint64, int64, int64, *batch.RowBuffer) (*batch.CSR, error) {
	c.hook()
	return nil, nil
}

func (c *cluster) Put(string, uint64, *batch.CSR) error { return nil }

func (c *cluster) Recall(string, time.Time) ([]byte, func([]byte)) {
	c.hook()
	return nil, nil
}

func (c *cluster) Dial(address string, class rpc.Class) (rpc.Conn, error) {
	conn, err := c.TCP.Dial(address, class)
	return hookedConn{conn, c.hook}, err
}

type hookedConn struct {
	rpc.Conn
	hook func()
}

func (c hookedConn) Invoke(ctx context.Context, method string, request, reply any, options ...grpc.CallOption) error {
	c.hook()
	return c.Conn.Invoke(ctx, method, request, reply, options...)
}

func (c hookedConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	c.hook()
	return c.Conn.NewStream(ctx, desc, method, options...)
}

func startCluster(t *testing.T, roles ...string) *cluster {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	c := &cluster{t: t, ctx: ctx, data: t.TempDir()}
	var err error
	c.log, err = os.Create(filepath.Join(t.TempDir(), "log"))
	c.check(err)
	t.Cleanup(func() { c.log.Close() })
	rows := []byte("a,b,c,y\n")
	for i := range 640 {
		rows = fmt.Appendf(rows, "%d.5,%d.5,c%d,%d\n", i%7, i%11, i%13, (i%7+i%3)/5)
	}
	c.check(os.WriteFile(filepath.Join(c.data, "rows.csv"), rows, 0o644))
	c.add("coordinator")
	for _, r := range roles {
		c.add(r)
	}
	c.client, err = client.Connect(ctx, c, c.nodes[0].Address())
	c.check(err)
	t.Cleanup(func() { c.client.Close() })
	return c
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// add runs a node until the test ends or stop is called.
func (c *cluster) add(role string) (stop func()) {
	config := node.Config{Network: c, Blocks: c, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", Roles: []string{role},
		DataDir: c.t.TempDir(), Version: "test", Limits: coordinator.DefaultLimits, Logger: slog.New(slog.NewTextHandler(c.log, nil))}
	if len(c.nodes) > 0 {
		config.Peer = c.nodes[0].Address()
	}
	n, err := node.New(config)
	c.check(err)
	c.nodes = append(c.nodes, n)
	ctx, stop := context.WithCancel(c.ctx)
	var running sync.WaitGroup
	running.Go(func() { _ = n.Run(ctx) })
	c.t.Cleanup(running.Wait)
	c.await(n.Registered())
	return stop
}

func (c *cluster) await(done <-chan struct{}) {
	c.t.Helper()
	select {
	case <-done:
	case <-c.ctx.Done():
		c.t.Fatal("timed out")
	}
}

func (c *cluster) submit(hook func(), overrides ...string) string {
	c.t.Helper()
	text := fmt.Appendf(nil, `
data: {train: {path: %s, format: csv}, label: y}
model: logistic
run: {workers: 4, ranges: 3}
output: %s`, c.data, c.t.TempDir())
	j, err := job.Parse("job.yaml", text, overrides)
	c.check(err)
	hooks.Store(j.Output, hook)
	id, err := c.client.Submit(c.ctx, j, false)
	c.check(err)
	return id
}

func minibatch(more ...string) []string {
	return append([]string{"optimizer.kind=adagrad", "run.batch=16", "run.epochs=5"}, more...)
}

// result is how a job has ended.
type result struct {
	artifact.Report
	fault, events string
}

func (r *result) Event(e artifact.Event) {
	r.events += fmt.Sprintf("%s %s: %s\n", e.Time.Format(time.StampMilli), e.Kind, e.Message)
}

func (r *result) Status(*parleyv1.JobStatus) {}

func (c *cluster) follow(id string) *result {
	c.t.Helper()
	r := new(result)
	outcome, err := c.client.Follow(c.ctx, id, r)
	c.check(err)
	r.fault = outcome.GetFault().GetMessage()
	if r.fault == "" {
		c.check(json.Unmarshal(outcome.GetReport(), &r.Report))
	}
	return r
}

// undisturbed checks that a job has trained the same model as another, without a restart. Quick runs allow for a
// lease that expires on an overloaded machine: if heartbeats waited for a held round, no job would finish.
func (c *cluster) undisturbed(got, want *result) {
	c.t.Helper()
	overloaded := os.Getenv("PARLEY_LONG_ROUND") == "" && strings.Contains(got.events, "lease expired")
	restarted := got.Restarts > 0 || got.RoundsRepeated > 0
	if got.fault != "" || got.ModelSHA256 != want.ModelSHA256 || restarted && !overloaded {
		c.t.Fatalf("%d restarts, model %q, want %q:\n%s", got.Restarts, got.ModelSHA256, want.ModelSHA256, got.events)
	}
}
