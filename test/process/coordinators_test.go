package process

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// coordinating is a cluster with three coordinators, and nodes that work.
type coordinating struct {
	*place
	hosts         *hosts // each node has one, in the order of heads and others; or nil
	heads, others []*agentProcess
	throttle      throttle // of the others
}

func startCoordinators(t *testing.T, workers ...string) *coordinating {
	t.Helper()
	c := &coordinating{place: newPlace(t)}
	c.begin(workers...)
	return c
}

// begin starts the nodes.
func (c *coordinating) begin(workers ...string) {
	c.t.Helper()
	for i := range 3 {
		c.heads = append(c.heads, c.head(i))
	}
	for i, roles := range workers {
		c.others = append(c.others, c.hosts.agent(c.t, 3+i, c.throttle.flags("--roles", roles, "--data-dir", c.folder(3+i), "--join", c.heads[0].Bind)...))
	}
	c.list(3)
}

// head starts a coordinator, or starts it again.
func (c *coordinating) head(i int) *agentProcess {
	c.t.Helper()
	args := []string{"--coordinators", "3", "--roles", "coordinator", "--data-dir", c.folder(i)}
	if c.hosts == nil {
		args = append(args, "--bind", freeAddress(c.t))
	}
	for _, other := range slices.Concat(c.heads, c.others) {
		args = append(args, "--join", other.Bind)
	}
	return c.hosts.agent(c.t, i, args...)
}

// folder is the data folder of a node.
func (c *coordinating) folder(i int) string { return c.path(strconv.Itoa(i)) }

// list waits until there are so many coordinators, of which one leads.
func (c *coordinating) list(n int) (list []coordinatorInfo) {
	c.t.Helper()
	var o outcome
	if !becomes(func() bool {
		o = c.ask("coordinators", "--json")
		hasLeader := o.code == 0 && strings.Contains(o.stdout, `"leader": true`)
		return hasLeader && json.Unmarshal([]byte(o.stdout), &list) == nil && len(list) == n
	}) {
		c.t.Fatalf("there are not %d coordinators: %+v", n, o)
	}
	return list
}

// command starts a command on the cluster, where the last node is.
func (c *coordinating) command(args ...string) *background {
	c.t.Helper()
	last := len(c.others) - 1
	return startCommand(c.t, c.hosts.on(len(c.heads)+last, parley(c.t, append(args, "--cluster", c.others[last].Bind)...)))
}

// ask runs such a command to its end.
func (c *coordinating) ask(args ...string) outcome {
	c.t.Helper()
	return waitFor(c.t, c.command(args...), patience)
}

// leader returns the one that leads.
func (c *coordinating) leader() *agentProcess {
	c.t.Helper()
	for _, m := range c.list(3) {
		for _, h := range c.heads {
			if m.Leader && m.Address == h.Bind {
				return h
			}
		}
	}
	c.t.Fatal("nobody leads")
	return nil
}

// TestLeaderKilled: a job and the command that follows it go on with another coordinator, without a pause
// of the rounds. The one that comes back knows what it has missed.
func TestLeaderKilled(t *testing.T) {
	longTest(t)
	c := &coordinating{place: newPlace(t), throttle: newThrottle(t)}
	c.begin("ps", "ps", "trainer", "trainer")
	done := strings.TrimSpace(c.ok("train", "job.yaml", "--detach", "--cluster", c.others[0].Bind))
	c.ok("wait", done, "--cluster", c.others[0].Bind)
	job := c.start("train", jobFile(t), "output="+c.path("a9a"), "--cluster", c.others[0].Bind, faultEpochs(), faultBatch())
	awaitEpoch(t, job)
	first := c.leader()
	for i := range c.heads { // each keeps the model, so that any of them may be lost
		model := fmt.Sprintf("%d/jobs/%s/model/model.json", i, done)
		eventually(t, model, func() bool { return c.exists(model) })
	}
	first.kill(t)
	second := c.leader()
	if second == first {
		t.Fatal("the one that was killed leads")
	}
	c.throttle.release()
	if o := c.end(job); o.code != 0 {
		t.Fatalf("the job: %+v", o)
	}
	r := c.report("a9a")
	if want := undisturbed(t); r.ModelSHA256 != want || r.RoundsRepeated != 0 {
		t.Errorf("the model is %s, and undisturbed %s; %d rounds repeated", r.ModelSHA256, want, r.RoundsRepeated)
	}
	if jobs := c.ok("jobs", "--cluster", c.others[1].Bind); !strings.Contains(jobs, done) {
		t.Errorf("the next coordinator does not know the job of before:\n%s", jobs)
	}
	c.ok("job", "fetch", done, "fetched", "--cluster", c.others[1].Bind)
	for _, m := range c.list(3) {
		if !m.Alive {
			c.ok("coordinators", "--remove", m.ID, "--cluster", c.others[0].Bind)
		}
	}
	c.list(2)
	second.signal(t, syscall.SIGTERM)
	<-second.done
	if o := c.run("train", "job.yaml", "output=x", "--cluster", c.others[0].Bind); o.code != exitUnreachable || !strings.Contains(o.stderr, "a quorum (majority) of its coordinators must be running") {
		t.Errorf("one of two takes a job, or does not say why not: %+v", o)
	}
}

// TestLeaderDrained: the coordinator that leads may be a server and a trainer too. When it is told to end, others take its work,
// and no round is lost.
func TestLeaderDrained(t *testing.T) {
	longTest(t)
	c := &coordinating{place: newPlace(t), throttle: newThrottle(t)}
	for i := range 3 {
		args := c.throttle.flags("--coordinators", "3", "--data-dir", c.folder(i))
		for _, other := range c.heads {
			args = append(args, "--join", other.Bind)
		}
		c.heads = append(c.heads, startNode(t, args...))
	}
	c.others = c.heads
	job := c.start("train", jobFile(t), "output="+c.path("a9a"), "--cluster", c.heads[0].Bind, faultEpochs(), faultBatch())
	awaitEpoch(t, job)
	first := c.leader()
	first.signal(t, syscall.SIGTERM)
	if o := waitFor(t, first.background, patience); o.code != 0 {
		t.Errorf("the coordinator: exit code %d\n%s", o.code, first.errOut.String())
	}
	c.throttle.release()
	if o := c.end(job); o.code != 0 {
		t.Fatalf("the job: %+v", o)
	}
	if r := c.report("a9a"); r.ModelSHA256 != undisturbed(t) || r.RoundsRepeated != 0 {
		t.Errorf("the model is %s, and %d rounds were done again", r.ModelSHA256, r.RoundsRepeated)
	}
}

// TestGroupFromFolder: a coordinator that has worked alone becomes the first of three. Its jobs are there, and
// one that was interrupted goes on.
func TestGroupFromFolder(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	alone := startNode(t, newThrottle(t).flags("--data-dir", p.path("0"))...)
	done := strings.TrimSpace(p.ok("train", "job.yaml", "--detach", "--cluster", alone.Bind))
	p.ok("wait", done, "--cluster", alone.Bind)
	running := strings.TrimSpace(p.ok("train", jobFile(t), "output="+p.path("a9a"), "--detach", "--cluster", alone.Bind, faultEpochs(), faultBatch(), "run.checkpoint.every=1s"))
	(&testCluster{nodes: []*agentProcess{alone}}).awaitRounds(t, 1)
	alone.kill(t)
	first := startNode(t, "--data-dir", p.path("0"), "--coordinators", "3")
	c := &coordinating{place: p, heads: []*agentProcess{first}, others: []*agentProcess{first}}
	for _, dir := range []string{"1", "2"} {
		c.heads = append(c.heads, startNode(t, "--data-dir", p.path(dir), "--coordinators", "3", "--join", first.Bind))
	}
	c.list(3)
	p.ok("wait", running, "--cluster", c.heads[2].Bind)
	jobs := p.ok("jobs", "--cluster", c.heads[1].Bind)
	if !strings.Contains(jobs, done) || !strings.Contains(jobs, running) {
		t.Errorf("jobs are missing:\n%s", jobs)
	}
	if !becomes(func() bool { return p.exists("a9a/report.json") }) {
		t.Fatalf("no results:\n%s", p.ok("job", "why", running, "--cluster", first.Bind))
	}
	if got, want := p.report("a9a").ModelSHA256, undisturbed(t); got != want {
		t.Errorf("the model is %s, and undisturbed %s", got, want)
	}
	for _, dir := range []string{"1", "2"} { // all remember the same
		if !p.exists(dir + "/coordinator/" + done + "/outcome.bin") {
			t.Errorf("coordinator %s does not have the job of before", dir)
		}
	}
}

// TestGroupGrowsAndShrinks: a group of one grows to three, loses its first member and shrinks to one, all during one job. The
// command knows only the first one, which stands still. It hears each event once, and so does a stream by HTTP.
func TestGroupGrowsAndShrinks(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	c := &coordinating{place: newPlace(t)}
	first := startNode(t, "--coordinators", "1", "--roles", "coordinator", "--data-dir", c.folder(0))
	c.heads = []*agentProcess{first}
	c.others = []*agentProcess{startNode(t, "--roles", "ps", "--http", "127.0.0.1:0", "--join", first.Bind)}
	trainer := startNode(t, newThrottle(t).flags("--roles", "trainer", "--join", first.Bind)...)
	job := c.start("train", jobFile(t), "output="+c.path("a9a"), "--cluster", first.Bind, faultEpochs(), faultBatch())
	awaitEpoch(t, job)
	trainer.kill(t) // so the job lasts, however fast this machine is
	id := regexp.MustCompile(`a9a-[0-9a-f]{6}`).FindString(job.errOut.String())
	stream, err := http.Get("http://" + c.others[0].HTTP + "/v1/jobs/" + id + "/events")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	heard := make(chan string, 1)
	go func() { text, _ := io.ReadAll(stream.Body); heard <- string(text) }()

	c.heads = append(c.heads, c.head(1), c.head(2))
	members := c.list(3)
	// The command is told the members twice a second and shows nothing of it, so there is no condition to wait for.
	time.Sleep(3 * time.Second)
	first.signal(t, syscall.SIGSTOP)
	c.ok("coordinators", "--cluster", c.others[0].Bind, "--remove", members[slices.IndexFunc(members, func(m coordinatorInfo) bool { return m.Address == first.Bind })].ID)
	members = c.list(2)
	c.ok("coordinators", "--cluster", c.others[0].Bind, "--remove", members[slices.IndexFunc(members, func(m coordinatorInfo) bool { return m.Leader })].ID)
	c.list(1)
	startNode(t, "--roles", "trainer", "--join", c.others[0].Bind)

	if o := c.end(job); o.code != 0 {
		t.Fatalf("the job: %+v", o)
	}
	if r := c.report("a9a"); r.ModelSHA256 != undisturbed(t) || r.RoundsRepeated != 0 {
		t.Errorf("the model is %s, and %d rounds were done again", r.ModelSHA256, r.RoundsRepeated)
	}
	text, events := <-heard, readFile(t, c.path("a9a/events.jsonl"))
	if got, want := strings.Count(text, "event: event\n"), strings.Count(events, "\n"); got != want || !strings.Contains(text, "event: outcome") {
		t.Errorf("the stream has %d events, and the command %d; it ends with %s", got, want, text[max(0, len(text)-300):])
	}
}

// TestGroupRestarted: all coordinators die just when a job is done. Those that did not lead are started again,
// without any flag of the group. One alone says whom it misses. Two find each other, and have the model. The third comes back when the job is removed,
// and removes its model too.
func TestGroupRestarted(t *testing.T) {
	longTest(t)
	c := startCoordinators(t, "ps,trainer")
	leader := c.leader()
	job := c.start("train", "job.yaml", "--cluster", leader.Bind)
	if o := c.end(job); o.code != 0 {
		t.Fatalf("the job: %+v", o)
	}
	for _, n := range slices.Concat(c.heads, c.others) {
		n.kill(t)
	}
	var back []*agentProcess
	for i, n := range c.heads {
		if n == leader {
			continue
		}
		back = append(back, startNode(t, "--roles", "coordinator", "--bind", n.Bind, "--data-dir", c.folder(i)))
		if len(back) > 1 {
			break
		}
		if o := c.run("jobs", "--cluster", n.Bind); o.code != exitUnreachable || !strings.Contains(o.stderr, "1 more of its 3") || !strings.Contains(o.stderr, "at "+leader.Bind) {
			t.Errorf("one of three does not say whom it misses: %+v", o)
		}
	}
	c.others = back
	c.list(3)
	id, last := regexp.MustCompile(`\S+-[0-9a-f]{6}`).FindString(job.errOut.String()), slices.Index(c.heads, leader)
	c.ok("job", "fetch", id, "fetched", "--cluster", back[0].Bind)
	c.ok("job", "rm", id, "--cluster", back[0].Bind)
	model := fmt.Sprintf("%d/jobs/%s", last, id)
	if !c.exists(model) {
		t.Fatal("the leader has never had the model")
	}
	startNode(t, "--roles", "coordinator", "--data-dir", c.folder(last))
	eventually(t, "the model of the removed job is deleted", func() bool { return !c.exists(model) })
}

// TestBesideOneAlone: coordinators that are started for a group do not disturb one that has jobs and works alone. They say
// what to do.
func TestBesideOneAlone(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	c := &coordinating{place: newPlace(t), others: []*agentProcess{startNode(t)}}
	done := strings.TrimSpace(c.ok("train", "job.yaml", "--detach", "--cluster", c.others[0].Bind))
	for i := range 3 {
		c.heads = append(c.heads, c.head(i))
	}
	says(t, c.heads[0].background, "restart that one with --coordinators 3")
	if jobs := c.ok("jobs", "--cluster", c.heads[0].Bind); !strings.Contains(jobs, done) {
		t.Errorf("the job is gone:\n%s", jobs)
	}
}

// TestGroupWithKeys: all coordinators have the folder of keys. When the first one is gone, a node that has joined by it leads
// commands and new nodes to the others.
func TestGroupWithKeys(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	c := &coordinating{place: newPlace(t)}
	c.ok("keys", "create", c.path("keys"))
	var join []string
	for i := range 3 {
		if err := os.CopyFS(filepath.Join(c.folder(i), "security"), os.DirFS(c.path("keys"))); err != nil {
			t.Fatal(err)
		}
		c.heads = append(c.heads, startNode(t, append([]string{"--secure", "--coordinators", "3", "--roles", "coordinator", "--data-dir", c.folder(i)}, join...)...))
		join = []string{"--join", c.heads[0].Bind}
	}
	member := []string{"--secure", "--token", "@" + c.path("keys/join.token")}
	server := startNode(t, append(member, "--roles", "ps", "--join", c.heads[0].Bind)...)
	admin := []string{"--cluster", server.Bind, "--token", "@" + c.path("keys/admin.token")}
	eventually(t, "three coordinators", func() bool {
		return strings.Count(c.run(append([]string{"coordinators"}, admin...)...).stdout, "\n") >= 4
	})
	c.heads[0].kill(t)
	startNode(t, append(member, "--roles", "trainer", "--join", server.Bind)...)
	c.ok(append([]string{"train", "job.yaml"}, admin...)...)
}

// coordinatorInfo is an element of what parley coordinators --json prints.
type coordinatorInfo struct {
	ID, Address   string
	Leader, Alive bool
}
