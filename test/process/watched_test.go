package process

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"parley/internal/net/rpc"
	"parley/node/client"
)

// A crowd is what watches a job: many event streams, one of which is never read, and
// scrapes of the metrics.
const (
	crowdStreams = 200
	crowdScrapes = 50 // a second
)

// crowd watches a job until stop is called.
func crowd(t testing.TB, address, job string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	for i := range crowdStreams {
		var dialer net.Dialer
		if i == 0 {
			dialer.Control = shrinkReceiveBuffer
		}
		c, err := dialer.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(c, "GET /v1/jobs/%s/events HTTP/1.1\r\nHost: %s\r\n\r\n", job, address)
		context.AfterFunc(ctx, func() { c.Close() })
		if i > 0 {
			group.Go(func() { io.Copy(io.Discard, struct{ io.Reader }{c}) })
		}
	}
	group.Go(func() {
		tick := time.NewTicker(time.Second / crowdScrapes)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				metricsOf(t, address)
			}
		}
	})
	return func() { cancel(); group.Wait() }
}

// shrinkReceiveBuffer lets a connection that is not read fill up soon.
func shrinkReceiveBuffer(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 2048) })
}

// metricsOf scrapes a node.
func metricsOf(t testing.TB, address string) string {
	r, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		t.Error(err)
		return ""
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Errorf("%d %v", r.StatusCode, err)
	}
	return string(text)
}

// metricOf returns the value of a metric without labels.
func metricOf(t testing.TB, text, name string) float64 {
	t.Helper()
	m := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindStringSubmatch(text)
	if m == nil {
		t.Fatalf("no %s in\n%s", name, text)
	}
	v, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// mostForCrowd is how much a node may grow in bytes while it serves a crowd, and trains.
const mostForCrowd = 128 << 20

// TestCrowd: while a job trains, the one client that never reads is dropped, the others are
// not, and the node's memory stays.
func TestCrowd(t *testing.T) {
	skipIfShort(t)
	node := startNode(t, "--http", "127.0.0.1:0")
	run := startTraining(t, "run.epochs=1000000", "run.workers=1", "run.batch=16384", "--cluster", node.Bind)
	c := &testCluster{nodes: []*agentProcess{node}}
	job := c.poll(t, "a round", reached(1)).GetJob()
	before := metricOf(t, metricsOf(t, node.HTTP), "process_resident_memory_bytes")
	stop := crowd(t, node.HTTP, job)
	defer stop()
	begin := time.Now()
	var text string
	eventually(t, "a watcher is dropped", func() bool {
		text = metricsOf(t, node.HTTP)
		return metricOf(t, text, "parley_http_dropped_streams_total") > 0
	})
	grown := metricOf(t, text, "process_resident_memory_bytes") - before
	t.Logf("dropped after %.1f s, %.1f MB more", time.Since(begin).Seconds(), grown/1e6)
	if open := metricOf(t, text, "parley_http_event_streams"); open != crowdStreams-1 {
		t.Errorf("%v streams are open, want %d", open, crowdStreams-1)
	}
	if grown > mostForCrowd*slower {
		t.Errorf("the node has taken %.0f bytes", grown)
	}
	if err := run.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if o := waitFor(t, run.background, patience); o.code != exitInterrupted {
		t.Errorf("exit code %d:\n%s", o.code, o.stderr)
	}
}

// BenchmarkWatched trains one job, by turns alone and watched by a crowd, and tells how
// much slower its rounds are with it. The crowd's own work, on the same cores, is in that.
func BenchmarkWatched(b *testing.B) {
	node := startNode(b, "--http", "127.0.0.1:0")
	startTraining(b, "run.epochs=1000000", "--cluster", node.Bind)
	c := &testCluster{nodes: []*agentProcess{node}}
	job := c.poll(b, "a round", reached(1)).GetJob()
	cl, err := client.Connect(b.Context(), rpc.TCP{}, node.Bind)
	if err != nil {
		b.Fatal(err)
	}
	defer cl.Close()
	// next returns the round that the job has come to, when that has just changed.
	next := func() (round uint64, at time.Time) {
		for first := true; ; first = false {
			s, err := cl.Status(b.Context(), job)
			if err != nil {
				b.Fatal(err)
			}
			now := s.GetJobs()[0].GetRound()
			if !first && now != round {
				return now, time.Now()
			}
			round = now
			time.Sleep(5 * time.Millisecond)
		}
	}
	pace := func() float64 {
		from, begin := next()
		time.Sleep(watchedFor)
		to, end := next()
		return float64(to-from) / end.Sub(begin).Seconds()
	}
	watched := func() float64 {
		defer crowd(b, node.HTTP, job)()
		return pace()
	}
	var alone, with float64
	for b.Loop() { // each way round: the machine may become slower meanwhile
		alone += pace()
		with += watched()
		with += watched()
		alone += pace()
	}
	b.ReportMetric(100*(alone/with-1), "%slower")
}

// watchedFor is how long the pace of a job is measured at a time.
const watchedFor = 2 * time.Second
