package agent_test

import (
	"context"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"parley/internal/artifact"
	"parley/internal/linalg/parallel"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// submitHeld submits a job, and returns when a function is blocked in it, some rounds after the start.
//
// A job with replicas is held only once these are ready. Before that training does not wait for them, so blocking one
// would hold nothing up. Meanwhile its batches get ever slower, or this short job could end before they are ready.
func (c *cluster) submitHeld(function string, overrides []string) (id string, release func()) {
	held, release := context.WithCancel(c.ctx)
	starting, started := context.WithCancel(c.ctx)
	defer started()
	if !slices.Contains(overrides, "run.replicas=2") {
		started()
	}
	reached := make(chan struct{})
	var calls, batches atomic.Int64
	id = c.submit(func() {
		if starting.Err() == nil && within("hookedModel.Learn") {
			n := batches.Add(1)
			clock.Sleep(starting, time.Duration(n*n)*100*time.Microsecond)
		}
		if starting.Err() == nil || !within(function) {
			return
		}
		n := calls.Add(1)
		if n == 12 {
			close(reached)
		}
		if n >= 12 {
			<-held.Done()
		}
	}, overrides...)
	if outcome, err := c.client.Follow(starting, id, onReplicated(started)); starting.Err() == nil {
		c.t.Fatalf("the job has ended before its replicas were ready: %v, %v", outcome.GetFault(), err)
	}
	c.await(reached)
	return id, release
}

// onReplicated is a watcher that is called when each range of a job has a replica that is ready.
type onReplicated func()

func (f onReplicated) Event(e artifact.Event) {
	if e.Code == artifact.CodeReplicated {
		f()
	}
}

func (onReplicated) Status(*parleyv1.JobStatus) {}

// TestLongRound: during one round, checkpoints are due, a server leaves, others join, and further jobs run.
// PARLEY_LONG_ROUND=60s makes the round outlast all timeouts.
func TestLongRound(t *testing.T) {
	length, err := time.ParseDuration(os.Getenv("PARLEY_LONG_ROUND"))
	full := err == nil
	if !full {
		length = 300 * time.Millisecond
	}
	for _, test := range []struct{ name, function, replicas string }{
		{"server", "hookedRule.Combine", "1"},
		{"server with replicas", "applyAsUpdate", "2"},
		{"replica", "ApplyReplicated", "2"},
		{"trainer", "hookedModel.Learn", "1"},
		{"trainer with replicas", "hookedModel.Learn", "2"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, "ps", "trainer", "trainer")
			stop := c.add("ps")
			leaving := c.nodes[4]
			want := c.follow(c.submit(func() {}, minibatch()...))
			id, release := c.submitHeld(test.function, minibatch("run.checkpoint.every=1s", "run.replicas="+test.replicas))
			var draining sync.WaitGroup
			time.Sleep(1200 * time.Millisecond) // a checkpoint is ordered first, since none begins during a move
			for i := range 3 {
				time.Sleep(length / 3)
				c.undisturbed(c.follow(c.submit(func() {}, minibatch()...)), want)
				_, err := c.client.Status(c.ctx, id)
				c.check(err)
				for _, n := range c.nodes[:4] {
					response, err := http.Get("http://" + n.HTTP() + "/metrics")
					c.check(err)
					response.Body.Close()
				}
				if i == 0 {
					c.add("ps")
					c.add("trainer")
					draining.Go(func() {
						leaving.Drain(c.ctx)
						stop()
					})
				}
			}
			release()
			got := c.follow(id)
			draining.Wait()
			t.Log(got.events)
			c.undisturbed(got, want)
			if !strings.Contains(got.events, "moved from node") || full && strings.Contains(got.events, "failure:") {
				t.Error("want a move and no failure")
			}
		})
	}
}

// TestPanicFailsOneJob: jobs panic in each kind of work, on nodes where another job is in the middle of a round.
func TestPanicFailsOneJob(t *testing.T) {
	c := startCluster(t, "ps", "ps", "trainer", "trainer")
	want := c.follow(c.submit(func() {}, minibatch()...))
	bystander, release := c.submitHeld("hookedRule.Combine", minibatch())
	replicated := minibatch("run.replicas=2", "run.epochs=1000")
	fullBatch := []string{"optimizer.kind=lbfgs"}
	stream := []string{"run.until=now", "data.hash=8"}
	referenced := map[string]weak.Pointer[string]{} // by the ranges and the models of the failed jobs
	for function, overrides := range map[string][]string{
		"makeRanges":               minibatch(),
		"hookedRule.Combine":       minibatch(),
		"(*Range).Pull":            minibatch(),
		"(*Server).Snapshot":       stream,
		"startReplication":         replicated,
		"(*HandoverService).Adopt": replicated,
		"ApplyReplicated":          replicated,
		"(*cluster).Get":           minibatch(), // sampling, on whichever goroutine first needs the rows
		"(*cluster).Recall":        minibatch(), // scanning
		"setUp":                    minibatch(),
		"(*serverLink).stream":     minibatch(),
		"(*batchPrefetcher).build": minibatch(),
		"hookedModel.Learn":        minibatch(),
		"hookedFullBatch.Prepare":  fullBatch,
		"hookedFullBatch.Read":     fullBatch,
		"Contribute":               fullBatch,
		"(*evaluator).evaluate":    minibatch(),
		"scoreWorker":              stream,
		"(*Client).Ranges":         minibatch(), // saving
	} {
		cause := new("injected in " + function)
		referenced[function] = weak.Make(cause)
		hook := func() {
			if within(function) {
				parallel.Do(2, 1<<30, func(int) { panic(*cause) })
			}
		}
		hooks.Store(c, hook)
		got := c.follow(c.submit(hook, overrides...))
		if !strings.Contains(got.fault, "panic on node 127.0.0.1:") || !strings.Contains(got.fault, *cause) {
			t.Errorf("%s: the job ends with %q", function, got.fault)
		}
	}
	hooks.Clear()
	release()
	c.undisturbed(c.follow(bystander), want)
	c.undisturbed(c.follow(c.submit(func() {}, minibatch()...)), want)
	for function, p := range referenced {
		for tries := 0; p.Value() != nil && tries < 1000; tries++ {
			time.Sleep(10 * time.Millisecond)
			runtime.GC()
		}
		if p.Value() != nil {
			t.Errorf("%s: the failed job is still in memory", function)
		}
	}
	log, err := os.ReadFile(c.log.Name())
	c.check(err)
	if !strings.Contains(string(log), "isolation_test.go") {
		t.Error("the log has no stack")
	}
}
