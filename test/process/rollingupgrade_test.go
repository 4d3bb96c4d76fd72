package process

import (
	"encoding/json"
	"flag"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	parleyv1 "parley/proto/parley/v1"
)

var upgradeFrom = flag.String("upgrade-from", "", "the binary of a release with earlier training rules, for TestRollingUpgrade")

// TestRollingUpgrade replaces the nodes of an earlier release one by one, under a batch job and a stream. Both finish
// with all their rows, and no node works for a coordinator of the other release. scripts/upgrade.sh runs it.
func TestRollingUpgrade(t *testing.T) {
	if *upgradeFrom == "" {
		t.Skip("needs -upgrade-from")
	}
	for _, order := range []string{"coordinator first", "coordinator last", "Raft group first"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			coordinators := 1
			if order == "Raft group first" {
				coordinators = 3
			}
			u := startUpgrade(t, coordinators)
			if order != "coordinator last" {
				u.replaceCoordinators()
				u.await("the jobs wait for new nodes", func(s *parleyv1.JobStatus) bool { return strings.Contains(s.GetWhy(), "upgrade them") })
				u.replaced = time.Now()
			}
			for _, role := range []string{"ps", "trainer"} {
				u.fresh = append(u.fresh, u.agent(false, "--bind", "127.0.0.1:0", "--roles", role, "--join", u.address, "--data-dir", t.TempDir()))
			}
			for _, a := range u.earlier {
				u.leave(a)
			}
			if order == "coordinator last" {
				u.replaced = time.Now()
				u.replaceCoordinators()
			}
			u.finish()
		})
	}
}

// upgrade is a cluster in a rolling upgrade.
type upgrade struct {
	*place
	t              *testing.T
	throttle       throttle
	address        string
	coordinators   []*agentProcess // the first has the address
	earlier, fresh []*agentProcess // the servers and trainers of the two releases
	batch, stream  string          // job IDs
	replaced       time.Time       // from then on only the new release works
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
		u.coordinators = append(u.coordinators, u.agent(true, args...))
	}
	for _, role := range []string{"ps", "trainer"} {
		u.earlier = append(u.earlier, u.agent(true, "--bind", "127.0.0.1:0", "--roles", role, "--join", u.address, "--data-dir", t.TempDir()))
	}
	u.batch, u.stream = u.submit("batch"), u.submit("stream")
	return u
}

func (u *upgrade) command(earlier bool, args ...string) *exec.Cmd {
	c := parley(u.t, args...)
	if c.Dir = u.dir; earlier {
		c.Path = *upgradeFrom
		// Earlier releases spread every job over all nodes, and have no flag for that.
		c.Args = slices.DeleteFunc(c.Args, func(arg string) bool { return arg == "--all-nodes" })
	}
	return c
}

func (u *upgrade) agent(earlier bool, args ...string) *agentProcess {
	return startAgentCommand(u.t, u.command(earlier, append([]string{"agent"}, u.throttle.flags(args...)...)...))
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

func (u *upgrade) leave(a *agentProcess) {
	u.t.Helper()
	a.signal(u.t, syscall.SIGTERM)
	waitFor(u.t, a.background, patience)
}

// replaceCoordinators restarts each with the flags that it had.
func (u *upgrade) replaceCoordinators() {
	for i, a := range u.coordinators {
		u.leave(a)
		u.coordinators[i] = startAgentCommand(u.t, u.command(false, a.cmd.Args[1:]...))
		eventually(u.t, "the group is complete", func() bool {
			return len(u.coordinators) == 1 || u.run("coordinators", "--check", "--cluster", u.address).code == exitDone
		})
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

// checkEvents checks that a job has continued from a checkpoint, and that each coordinator has used only its own release.
func (u *upgrade) checkEvents(log string) {
	assigned := map[bool]bool{} // by whether the coordinator is the new one
	for line := range strings.Lines(log) {
		var e struct {
			Time       time.Time
			Kind, Node string
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			u.t.Fatal(err)
		}
		if e.Kind != "assignment" && e.Kind != "checkpoint" {
			continue
		}
		isFresh := e.Node == u.fresh[0].Node || e.Node == u.fresh[1].Node
		if assigned[isFresh] = true; isFresh != e.Time.After(u.replaced) {
			u.t.Errorf("a node has worked for a coordinator of the other release: %s", line)
		}
	}
	if len(assigned) != 2 || !strings.Contains(log, "from the checkpoint of round") || strings.Contains(log, "cannot be used") {
		u.t.Errorf("the job has not moved to the new nodes by a checkpoint:\n%s", log)
	}
}
