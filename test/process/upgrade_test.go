package process

import (
	"cmp"
	"encoding/json"
	"flag"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/net/protocol"
	parleyv1 "parley/proto/parley/v1"
)

var upgradeFrom = flag.String("upgrade-from", "", "the binary of the earlier release in TestUpgrade")

// TestUpgrade follows the manual's steps under a batch job and a stream, which both finish with all their rows. Before
// and after, the cluster refuses the nodes and clients of the other release. scripts/upgrade.sh runs it from a real
// release. Otherwise this build plays the earlier one, under another number (testdata/testhooks.go).
func TestUpgrade(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	sizes := []int{3}
	if *upgradeFrom != "" {
		sizes = append(sizes, 1)
	}
	for _, coordinators := range sizes {
		t.Run(strconv.Itoa(coordinators)+" coordinators", func(t *testing.T) {
			u := startUpgrade(t, coordinators)
			u.checkRefused(false)
			u.stop(u.coordinators)
			u.stop(u.workers)
			u.replaced = time.Now()
			u.restart(u.coordinators)
			u.restart(u.workers)
			u.checkRefused(true)
			u.finish()
		})
	}
}

// upgrade is a cluster that is being upgraded.
type upgrade struct {
	*place
	t             *testing.T
	throttle      throttle
	address       string
	coordinators  []*agentProcess // the first has the address
	workers       []*agentProcess // a server and a trainer
	batch, stream string          // job IDs
	replaced      time.Time       // from then on the new release runs
}

const upgradeRows = 600 // of table.csv

// startUpgrade starts both jobs on the earlier release, and waits for their checkpoints.
func startUpgrade(t *testing.T, coordinators int) *upgrade {
	u := &upgrade{place: newPlace(t), t: t, throttle: newThrottle(t), address: freeAddress(t)}
	table, err := os.ReadFile("testdata/conformance/table.csv")
	if err != nil {
		t.Fatal(err)
	}
	u.write("table.csv", string(table))
	u.write("in/0.csv", string(table))
	const features = "label: sold, features: [{numeric: a}, {numeric: b}, {category: city}]"
	u.write("batch.yaml", "{data: {train: table.csv, holdout: 0.2, "+features+"}, model: {kind: logistic, l2: 1e-3}, "+
		"run: {epochs: 300, batch: 32, workers: 2, checkpoint: {every: 1s}}, output: batch}")
	u.write("stream.yaml", "{data: {train: {path: in, format: csv}, "+features+"}, model: logistic, "+
		"run: {until: forever, publish: {every: 1s}, checkpoint: {every: 1s}}, output: stream}")
	u.runEarlier("train", "batch.yaml", "output=undisturbed")

	for i := range coordinators {
		args := []string{"--bind", u.address, "--roles", "coordinator", "--data-dir", t.TempDir()}
		if i > 0 {
			args = append(args, "--join", u.address)
			args[1] = freeAddress(t)
		}
		if coordinators > 1 {
			args = append(args, "--coordinators", strconv.Itoa(coordinators))
		}
		u.coordinators = append(u.coordinators, u.agent(args...))
	}
	for _, role := range []string{"ps", "trainer"} {
		u.workers = append(u.workers, u.agent("--bind", freeAddress(t), "--roles", role, "--join", u.address, "--data-dir", t.TempDir()))
	}
	u.batch, u.stream = u.submit("batch"), u.submit("stream")
	return u
}

func (u *upgrade) command(earlier bool, args ...string) *exec.Cmd {
	c := parley(u.t, args...)
	c.Dir = u.dir
	if earlier {
		c.Path = cmp.Or(*upgradeFrom, c.Path)
		c.Env = append(c.Environ(), "PARLEY_TEST_EARLIER_RELEASE=1")
	}
	return c
}

// agent starts a node of the earlier release.
func (u *upgrade) agent(args ...string) *agentProcess {
	return startAgentCommand(u.t, u.command(true, append([]string{"agent"}, u.throttle.flags(args...)...)...))
}

func (u *upgrade) runEarlier(args ...string) string {
	u.t.Helper()
	o := waitFor(u.t, startCommand(u.t, u.command(true, args...)), patience)
	if o.code != exitDone {
		u.t.Fatalf("%v: exit code %d\n%s", args, o.code, o.stderr)
	}
	return o.stdout
}

// submit returns the ID of a job once it has a checkpoint.
func (u *upgrade) submit(name string) string {
	u.t.Helper()
	id := strings.TrimSpace(u.runEarlier("train", name+".yaml", "--detach", "--cluster", u.address))
	eventually(u.t, "a checkpoint", func() bool {
		found, _ := filepath.Glob(u.path(name + "/checkpoints/*/manifest.json"))
		return len(found) > 0
	})
	return id
}

// stop ends some nodes at once, as systemctl stop would on each machine.
func (u *upgrade) stop(nodes []*agentProcess) {
	u.t.Helper()
	began := time.Now()
	for _, a := range nodes {
		a.signal(u.t, syscall.SIGTERM)
	}
	for _, a := range nodes {
		if o := waitFor(u.t, a.background, patience); o.code != exitDone {
			u.t.Errorf("a node that is stopped: exit code %d\n%s", o.code, a.errOut.String())
		}
	}
	u.t.Logf("%d nodes have stopped in %v", len(nodes), time.Since(began).Round(100*time.Millisecond))
}

// restart starts some nodes with the new release, and with the flags that they had.
func (u *upgrade) restart(nodes []*agentProcess) {
	for i, a := range nodes {
		nodes[i] = startAgentCommand(u.t, u.command(false, a.cmd.Args[1:]...))
	}
}

// checkRefused has a node and a client of one release call the cluster, which runs the other.
func (u *upgrade) checkRefused(earlier bool) {
	u.t.Helper()
	release := "0.0.1"
	if *upgradeFrom != "" {
		release = strings.Fields(u.runEarlier("version"))[1]
	}
	for _, args := range [][]string{
		{"agent", "--bind", "127.0.0.1:0", "--roles", "trainer", "--join", u.address, "--data-dir", u.t.TempDir()},
		{"status", "--cluster", u.address},
		{"train", "batch.yaml", "output=refused", "--detach", "--cluster", u.address},
	} {
		o := waitFor(u.t, startCommand(u.t, u.command(earlier, args...)), patience)
		u.t.Logf("parley %s: exit code %d: %s", args[0], o.code, o.stderr)
		namesBoth := strings.Contains(o.stderr, "Parley "+release) && strings.Contains(o.stderr, "Parley "+protocol.Release)
		if o.code == exitDone || !namesBoth {
			u.t.Errorf("parley %s was not refused with both versions", args[0])
		}
	}
}

// await waits for a state of the stream job, which was submitted last.
func (u *upgrade) await(what string, until func(*parleyv1.JobStatus) bool) {
	u.t.Helper()
	cluster := testCluster{nodes: u.coordinators}
	cluster.poll(u.t, what, until)
}

// finish gives the stream a second file, lets both jobs end, and checks them.
func (u *upgrade) finish() {
	eventually(u.t, "the group is complete", func() bool {
		return len(u.coordinators) == 1 || u.run("coordinators", "--check", "--cluster", u.address).code == exitDone
	})
	u.throttle.release()
	u.write("1.csv", u.read("table.csv"))
	if err := os.Rename(u.path("1.csv"), u.path("in/1.csv")); err != nil {
		u.t.Fatal(err)
	}
	u.await("the stream has all rows", func(s *parleyv1.JobStatus) bool { return s.GetRows() >= 2*upgradeRows })
	u.ok("job", "stop", u.stream, "--cluster", u.address)
	u.ok("wait", u.batch, "--cluster", u.address)

	got, want := u.report("batch"), u.report("undisturbed")
	u.t.Logf("the batch job has the objective %v, and %v on the earlier release", got.Objective, want.Objective)
	if got.Rows != want.Rows || !(math.Abs(float64(got.Objective/want.Objective)-1) < 0.01) {
		u.t.Errorf("the batch job has %d rows, and %d on the earlier release", got.Rows, want.Rows)
	}
	if rows := u.report("stream").Rows; rows != 2*upgradeRows {
		u.t.Errorf("the stream has learned %d rows", rows)
	}
	for _, id := range []string{u.batch, u.stream} {
		u.checkEvents(u.ok("job", "events", id, "--json", "--cluster", u.address))
	}
}

// checkEvents checks that a job has continued from a checkpoint after the upgrade.
func (u *upgrade) checkEvents(log string) {
	continued := false
	for line := range strings.Lines(log) {
		var e struct {
			Time    time.Time
			Message string
		}
		succeed(u.t, json.Unmarshal([]byte(line), &e))
		continued = continued || e.Time.After(u.replaced) && strings.Contains(e.Message, "the checkpoint of round")
	}
	if !continued || strings.Contains(log, "cannot be used") {
		u.t.Errorf("the job has not continued from a checkpoint:\n%s", log)
	}
}
