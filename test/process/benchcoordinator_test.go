package process

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/node"
)

// BenchmarkCoordinator measures what a coordinator costs, by the nodes and jobs of its cluster. Three agents with the
// role coordinator run as they do in a cluster, each in a process of its own. The nodes are simulated in the process of
// the benchmark, which is not counted. An op is ten seconds: three of them have a checkpoint of each job.
//
//	go test ./test/process -run '^$' -bench Coordinator -benchtime 3x
func BenchmarkCoordinator(b *testing.B) {
	for _, nodes := range []int{100, 300, 1000} {
		for _, jobs := range []int{10, 30, 100} {
			b.Run(fmt.Sprintf("nodes=%d/jobs=%d", nodes, jobs), func(b *testing.B) {
				benchmarkCoordinator(b, nodes, jobs, share{workers: 8, ranges: 4, servers: 4, trainers: 8})
			})
		}
		b.Run(fmt.Sprintf("nodes=%d/jobs=1", nodes), func(b *testing.B) { // on all nodes
			benchmarkCoordinator(b, nodes, 1, share{workers: nodes * 4 / 5, ranges: nodes / 5})
		})
	}
}

func benchmarkCoordinator(b *testing.B, nodes, jobs int, share share) {
	ctx, cancel := context.WithCancel(b.Context())
	heads := startHeads(b, jobs)
	f, err := startFleet(ctx, nodes, share, heads[0].Bind, heads[1].Bind, heads[2].Bind)
	if err != nil {
		b.Fatal(err)
	}
	defer func() {
		cancel()
		f.group.Wait()
	}()
	awaitSessions(b, f, 0, nodes)
	for i := range jobs {
		if err := f.submit(ctx, i); err != nil {
			b.Fatal(err)
		}
	}
	eventually(b, "all jobs train", func() bool { return f.training() >= jobs })
	time.Sleep(5 * time.Second) // the next measurement is of the steady state
	leader := leaderAmong(b, heads)
	sent, received, sessions, before := f.sent.Load(), f.received.Load(), f.sessions.Load(), leader.used(b)
	f.slowest.Store(0)
	for b.Loop() {
		time.Sleep(10 * time.Second) // the time of the measurement
	}
	after, seconds := leader.used(b), b.Elapsed().Seconds()
	if n := f.sessions.Load() - sessions; n > 0 {
		b.Errorf("%d nodes have registered anew: the machine was too busy", n)
	}
	b.ReportMetric(1000*(after.cpu-before.cpu).Seconds()/seconds, "cpu-ms/s")
	b.ReportMetric(float64(f.sent.Load()-sent)/seconds, "in/s")
	b.ReportMetric(float64(f.received.Load()-received)/seconds, "out/s")
	b.ReportMetric(float64(after.log-before.log)/seconds*3600/1e6, "log-MB/h")
	b.ReportMetric(float64(after.jobs-before.jobs)/seconds*3600/1e6, "jobs-MB/h")
	b.ReportMetric(float64(after.memory)/1e6, "MB")
	b.ReportMetric(float64(f.slowest.Load())/1e6, "slowest-ack-ms")
	b.ReportMetric(0, "ns/op")
	loseRack(b, f, nodes)
	sessions = f.sessions.Load()
	leaderAmong(b, heads).kill(b)
	b.ReportMetric(awaitSessions(b, f, sessions, nodes).Seconds(), "s-to-next")
}

// leaderAmong returns the coordinator that leads now.
func leaderAmong(b *testing.B, heads []*headProcess) *headProcess {
	b.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		var list []coordinatorInfo
		o := runParley(b, "coordinators", "--json", "--cluster", heads[0].Bind)
		if json.Unmarshal([]byte(o.stdout), &list) == nil && len(list) == len(heads) {
			for _, h := range heads {
				if slices.ContainsFunc(list, func(m coordinatorInfo) bool { return m.Leader && m.Address == h.Bind }) {
					return h
				}
			}
		}
		if time.Since(began) > 30*time.Second {
			b.Fatalf("nobody leads: %+v", o)
		}
	}
}

// loseRack has a tenth of the nodes fall silent at once, and come back. The others should not notice.
func loseRack(b *testing.B, f *fleet, nodes int) {
	sessions := f.sessions.Load()
	f.slowest.Store(0)
	f.cut.Store(true)
	time.Sleep(10 * time.Second) // the time of the measurement
	b.ReportMetric(float64(f.sessions.Load()-sessions), "others-lost-with-rack")
	b.ReportMetric(float64(f.slowest.Load())/1e6, "slowest-ack-ms-with-rack")
	sessions = f.sessions.Load()
	f.cut.Store(false)
	awaitSessions(b, f, sessions, nodes/10)
	time.Sleep(5 * time.Second) // the next measurement is of the steady state
}

// awaitSessions returns how long it took until so many more nodes had registered than before.
func awaitSessions(b *testing.B, f *fleet, before int64, more int) time.Duration {
	began := time.Now()
	for ; f.sessions.Load() < before+int64(more); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			b.Fatalf("after a minute, %d of %d nodes have registered", f.sessions.Load()-before, more)
		}
	}
	return time.Since(began)
}

// startHeads starts three coordinators that take so many jobs, and waits until one of them leads.
func startHeads(b *testing.B, jobs int) (heads []*headProcess) {
	b.Helper()
	for range 3 {
		dir := b.TempDir()
		args := []string{"agent", "--bind", "127.0.0.1:0", "--data-dir", dir, "--roles", "coordinator", "--coordinators", "3", "--max-jobs", strconv.Itoa(jobs), "--log", "warn"}
		for _, h := range heads {
			args = append(args, "--join", h.Bind)
		}
		heads = append(heads, &headProcess{startAgentCommand(b, parley(b, args...)), dir})
	}
	leaderAmong(b, heads)
	return heads
}

// headProcess is an agent that is one of several coordinators.
type headProcess struct {
	*agentProcess
	dir string
}

// usage is what a process has used.
type usage struct {
	cpu               time.Duration
	memory, log, jobs int64 // bytes
}

// used returns what a coordinator has used so far.
func (h *headProcess) used(t testing.TB) (u usage) {
	t.Helper()
	read := func(file string) []string {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", h.cmd.Process.Pid, file))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:])) // a name may have spaces
	}
	number := func(text string) int64 {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	stat := read("stat")
	const tick = 10 * time.Millisecond // of all Linux
	u.cpu = time.Duration(number(stat[11])+number(stat[12])) * tick
	u.memory = number(read("statm")[1]) * int64(os.Getpagesize())
	if info, err := os.Stat(filepath.Join(h.dir, "council", "log")); err == nil {
		u.log = info.Size()
	}
	filepath.WalkDir(filepath.Join(h.dir, node.CoordinatorDir), func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return nil
		}
		if info, err := e.Info(); err == nil {
			u.jobs += info.Size()
		}
		return nil
	})
	return u
}
