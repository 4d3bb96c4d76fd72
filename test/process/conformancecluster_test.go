package process

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/process/memory"
	"parley/internal/process/panics"
	"parley/method"
	"parley/node"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// conformanceRunVariable names the directory of a conformanceRun for TestCaseThroughFaults.
const conformanceRunVariable = "PARLEY_TEST_CONFORMANCE_RUN"

// checkOverTCP trains a case with replicas, and with ranges that cut the parameters elsewhere.
func checkOverTCP(t *testing.T, dir string) {
	c := startCaseCluster(t, dir, rpc.TCP{}, node.Server, node.Server, node.Trainer, node.Trainer)
	defer c.close()
	c.submit("tcp", false, "run.ranges=5", "run.replicas=2")
	c.checkModel()
}

// checkThroughFaults runs TestCaseThroughFaults in a process of its own, since channels in global pools cannot be
// shared between virtual and real time.
func checkThroughFaults(t *testing.T, dir string) {
	self, err := os.Executable()
	succeed(t, err)
	c := exec.CommandContext(t.Context(), self, "-test.run=^TestCaseThroughFaults$", "-test.timeout=5m")
	c.Env = append(os.Environ(), conformanceRunVariable+"="+dir, "GOMAXPROCS=1") // cheaper, and must not change the model
	if output, err := c.CombinedOutput(); err != nil {
		t.Errorf("through faults: %v\n%s", err, output)
	}
}

// TestCaseThroughFaults trains a case of TestConformance on several nodes: undisturbed, and then with a killed
// trainer, a stop, a resume on other nodes, a drained server and a killed one. The faults are placed by counting
// messages, and time is virtual, so the speed of the machine has no influence.
func TestCaseThroughFaults(t *testing.T) {
	dir := os.Getenv(conformanceRunVariable)
	if dir == "" {
		t.Skip("TestConformance runs it")
	}
	synctest.Test(t, func(t *testing.T) {
		memory.Process = memory.NewGuard(memory.Measure) // its channels must belong to virtual time
		c := startCaseCluster(t, dir, rpc.NewInProcess(), node.Server, node.Server, node.Trainer, node.Trainer)
		c.submit("undisturbed", false)
		rounds := c.checkModel().Rounds
		messages := c.gate.count()

		c.gate.closeAfter(messages / 4)
		c.submit("disturbed", false)
		c.awaitGate()
		for c.round() == 0 {
			c.advance(1)
		}
		c.remove(node.Trainer).kill()
		c.add(node.Trainer)
		c.advance(messages / 5)
		c.stop()
		c.requireEvent(artifact.EventFailure, "was lost", rounds)
		c.close()

		// A single server is sure to hold a range.
		c = startCaseCluster(t, dir, rpc.NewInProcess(), node.Server, node.Trainer, node.Trainer, node.Trainer)
		c.gate.closeAfter(messages / 12)
		c.submit("disturbed", true)
		c.awaitGate()
		c.add(node.Server)
		c.drain(c.remove(node.Server))
		c.advance(messages / 12)
		c.remove(node.Server).kill()
		c.add(node.Server)
		c.gate.open()
		if c.checkModel().Restarts == 0 {
			t.Error("the killed server has caused no restart")
		}
		c.requireEvent(artifact.EventResume, "from the checkpoint", rounds)
		c.requireEvent(artifact.EventAssignment, "moved from node", rounds)
		c.checkFailedSave(rounds)
	})
}

// checkFailedSave checks that a job whose model cannot be written resumes after its last round.
func (c *caseCluster) checkFailedSave(rounds uint64) {
	models := filepath.Join(c.nodes[0].dir, "jobs")
	succeed(c.t, os.RemoveAll(models))
	succeed(c.t, os.WriteFile(models, nil, 0o644))
	c.submit("unsaved", false)
	if o := c.follow(); o.GetFault() == nil || o.GetCheckpoint() != rounds {
		c.t.Fatalf("the job has the checkpoint of round %d, want %d\n%s", o.GetCheckpoint(), rounds, c.log())
	}
	succeed(c.t, os.Remove(models))
	c.submit("unsaved", true)
	c.checkModel()
	trained := slices.ContainsFunc(c.events, func(e artifact.Event) bool { return e.Kind == artifact.EventEpoch })
	if trained || !strings.Contains(c.log(), fmt.Sprintf("from the checkpoint of round %d\n", rounds)) {
		c.t.Errorf("the resumed job has trained\n%s", c.log())
	}
}

// caseCluster is a coordinator with servers and trainers in this process. It runs one job at a time.
type caseCluster struct {
	t       *testing.T
	dir     string // of the conformanceRun
	gate    *messageGate
	address string // of the coordinator
	nodes   []*caseNode
	client  *client.Client
	job     string // its ID
	events  []artifact.Event
}

type caseNode struct {
	*node.Node
	role string
	dir  string
	kill func() // breaks its connections, and waits for its end
}

func startCaseCluster(t *testing.T, dir string, network rpc.Network, roles ...string) *caseCluster {
	c := &caseCluster{t: t, dir: dir, gate: &messageGate{Network: network}}
	c.address = c.add(node.Coordinator).Address()
	for _, role := range roles {
		c.add(role)
	}
	var err error
	c.client, err = client.Connect(t.Context(), c.gate, c.address)
	succeed(t, err)
	t.Cleanup(func() { c.client.Close() })
	return c
}

func (c *caseCluster) add(role string) *caseNode {
	dir := c.t.TempDir()
	n, err := node.New(node.Config{
		Network: c.gate, Bind: "127.0.0.1:0", Peer: c.address, Roles: []string{role}, DataDir: dir,
		Version: "test", Limits: coordinator.DefaultLimits, Logger: slog.New(slog.DiscardHandler),
	})
	succeed(c.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = n.Run(ctx) }) // fails when it is killed
	added := &caseNode{n, role, dir, sync.OnceFunc(func() {
		n.Close()
		cancel()
		running.Wait()
	})}
	c.t.Cleanup(added.kill)
	c.nodes = append(c.nodes, added)
	<-n.Registered()
	return added
}

func (c *caseCluster) close() {
	for _, n := range c.nodes {
		n.kill()
	}
}

// remove returns the oldest node with a role, for the caller to end.
func (c *caseCluster) remove(role string) *caseNode {
	i := slices.IndexFunc(c.nodes, func(n *caseNode) bool { return n.role == role })
	oldest := c.nodes[i]
	c.nodes = slices.Delete(c.nodes, i, i+1)
	return oldest
}

func (c *caseCluster) drain(n *caseNode) {
	n.Drain(c.t.Context())
	n.kill()
}

func (c *caseCluster) submit(output string, resume bool, overrides ...string) {
	j, err := job.Load(filepath.Join(c.dir, "job.yaml"), append(overrides, "output="+output))
	succeed(c.t, err)
	if j.Model.Init != "" {
		initial, err := warmstart.New(panics.Must(artifact.Open(j.Model.Init.Full())), nil)
		succeed(c.t, err)
		succeed(c.t, initial.Apply(j))
	}
	if dir := j.Model.StartFrom; dir != "" {
		earlier, report := panics.Must(artifact.Open(dir.Full())), panics.Must(artifact.ReadReport(dir.Full()))
		j.StartingPoint, err = warmstart.StartingPoint(j, method.HooksOf(j), earlier, report)
		succeed(c.t, err)
	}
	c.job, err = c.client.Submit(c.t.Context(), j, resume)
	succeed(c.t, err)
}

// awaitGate waits until training is held at the gate, and heartbeats have told the coordinator the round.
func (c *caseCluster) awaitGate() {
	c.t.Helper()
	select {
	case <-c.gate.reached():
		time.Sleep(300 * time.Millisecond) // virtual time
	case <-time.After(time.Minute):
		c.t.Fatalf("training has not reached the next fault: %v\n%s", c.follow().GetFault(), c.log())
	}
}

func (c *caseCluster) advance(messages int) {
	c.t.Helper()
	c.gate.closeAfter(messages)
	c.awaitGate()
}

func (c *caseCluster) round() uint64 {
	status, err := c.client.Status(c.t.Context(), c.job)
	succeed(c.t, err)
	return status.GetJobs()[0].GetRound()
}

// stop interrupts a job that is held at the gate.
func (c *caseCluster) stop() {
	time.Sleep(3 * time.Second) // a checkpoint is half a second ahead, at the mean speed so far
	_, err := c.client.Stop(c.t.Context(), c.job, "test")
	succeed(c.t, err)
	c.gate.open()
	if c.follow().GetFault() == nil {
		c.t.Fatalf("the job has completed although it was stopped\n%s", c.log())
	}
}

// follow waits for the end of the job, and collects its events.
func (c *caseCluster) follow() *parleyv1.Outcome {
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Minute)
	defer cancel()
	c.events = nil
	outcome, err := c.client.Follow(ctx, c.job, c)
	if err != nil {
		c.t.Fatalf("%v\n%s", err, c.log())
	}
	return outcome
}

// Event and Status implement client.Watcher.
func (c *caseCluster) Event(e artifact.Event)     { c.events = append(c.events, e) }
func (c *caseCluster) Status(*parleyv1.JobStatus) {}

func (c *caseCluster) log() (text string) {
	for _, e := range c.events {
		if e.Kind != artifact.EventEpoch {
			text += fmt.Sprintf("%s: %s\n", e.Kind, e.Message)
		}
	}
	return text
}

// requireEvent checks that an event has happened after the first round and before the last one had ended.
func (c *caseCluster) requireEvent(kind artifact.EventKind, text string, rounds uint64) {
	c.t.Helper()
	for _, e := range c.events {
		if e.Kind == kind && strings.Contains(e.Message, text) && e.Round != nil && *e.Round > 0 && uint64(*e.Round) < rounds {
			return
		}
	}
	c.t.Errorf("no event %q in the middle of the %d rounds\n%s", text, rounds, c.log())
}

// checkModel waits for the end of the job, and compares its results with those of a single process.
func (c *caseCluster) checkModel() *artifact.Report {
	c.t.Helper()
	outcome := c.follow()
	if fault := outcome.GetFault(); fault != nil {
		c.t.Fatalf("%s\n%s", fault.GetMessage(), c.log())
	}
	got := new(artifact.Report)
	succeed(c.t, json.Unmarshal(outcome.GetReport(), got))
	want, err := artifact.ReadReport(filepath.Join(c.dir, "out"))
	succeed(c.t, err)
	if got.ModelSHA256 != want.ModelSHA256 || got.PlanSHA256 != want.PlanSHA256 || reportSummary(got) != reportSummary(want) {
		c.t.Errorf("\n got model %.12s, plan %.12s, %s\nwant model %.12s, plan %.12s, %s",
			got.ModelSHA256, got.PlanSHA256, reportSummary(got), want.ModelSHA256, want.PlanSHA256, reportSummary(want))
	}
	fetched := c.t.TempDir()
	_, err = c.client.Fetch(c.t.Context(), c.job, "", fetched, false)
	succeed(c.t, err)
	if modelFilesDigest(c.t, filepath.Join(fetched, "model")) != modelFilesDigest(c.t, filepath.Join(c.dir, "moved")) {
		c.t.Error("the files of the model differ from those of a single process")
	}
	return got
}

// messageGate is a network that counts the messages from trainers to servers, and can hold them.
type messageGate struct {
	rpc.Network
	mu     sync.Mutex
	passed int
	hold   *messageHold // nil while the gate is open
}

// messageHold holds all messages after the first limit.
type messageHold struct {
	limit    int
	reached  chan struct{} // gets a value when a message is held
	released chan struct{} // is closed when the hold ends
}

func (g *messageGate) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.passed
}

func (g *messageGate) open() { g.set(nil) }

func (g *messageGate) closeAfter(messages int) {
	g.set(&messageHold{g.count() + messages, make(chan struct{}, 1), make(chan struct{})})
}

func (g *messageGate) set(hold *messageHold) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.hold != nil {
		close(g.hold.released)
	}
	g.hold = hold
}

func (g *messageGate) reached() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.hold.reached
}

// admit counts a message, or returns the hold that it must wait for.
func (g *messageGate) admit() *messageHold {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.hold != nil && g.passed >= g.hold.limit {
		return g.hold
	}
	g.passed++
	return nil
}

func (g *messageGate) Dial(address string, class rpc.Class) (rpc.Conn, error) {
	conn, err := g.Network.Dial(address, class)
	if err != nil || class != rpc.Data {
		return conn, err
	}
	return gatedConn{conn, g}, nil
}

type gatedConn struct {
	rpc.Conn
	gate *messageGate
}

func (c gatedConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := c.Conn.NewStream(ctx, desc, method, options...)
	if err != nil || method != "/parley.v1.Exchange/Exchange" {
		return stream, err
	}
	return gatedStream{stream, c.gate}, nil
}

type gatedStream struct {
	grpc.ClientStream
	gate *messageGate
}

func (s gatedStream) SendMsg(message any) error {
	for hold := s.gate.admit(); hold != nil; hold = s.gate.admit() {
		select {
		case hold.reached <- struct{}{}:
		case <-hold.released:
		case <-s.Context().Done():
			return s.Context().Err()
		}
	}
	// Virtual time passes only when all goroutines wait, so rounds cannot overtake an order or a checkpoint.
	time.Sleep(time.Nanosecond)
	return s.ClientStream.SendMsg(message)
}
