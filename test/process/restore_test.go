package process

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// TestRestoreGroup: a Raft group with TLS comes back from a backup, at other addresses, with its jobs,
// models and tokens. Then one member loses its disk, which shows until it is replaced.
func TestRestoreGroup(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	lost := startNode(t, "--secure", "--coordinators", "1", "--data-dir", p.path("lost"))
	admin := strings.TrimSpace(p.read("lost/security/admin.token"))
	p.write("admin.token", admin)
	as := func(token string, at *agentProcess, args ...string) []string {
		return append(args, "--cluster", at.Bind, "--token", "@"+p.path(token+".token"))
	}
	p.write("ann.token", p.ok(as("admin", lost, "token", "create", "--role", "submit", "--name", "ann")...))
	id := strings.TrimSpace(p.ok(as("ann", lost, "train", "job.yaml", "--detach")...))
	p.ok(as("ann", lost, "wait", id)...)
	if o := p.run(as("ann", lost, "backup", "ann.tar", "--credentials")...); o.code == exitDone || p.exists("ann.tar") {
		t.Errorf("a token of the role submit gets the credentials: %+v", o)
	}
	if o := p.run(as("admin", lost, "backup", "plain.tar")...); o.code != exitDone || !strings.Contains(o.stderr, "--credentials") || strings.Contains(p.read("plain.tar"), admin) {
		t.Errorf("a backup without credentials: %+v", o)
	}
	p.ok(as("admin", lost, "backup", "all.tar", "--credentials")...)
	lost.kill(t)

	p.ok("restore", "all.tar", "--data-dir", "0")
	if info, err := os.Stat(p.path("0/security")); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the folder of keys: %v, %v", info, err)
	}
	var group []*agentProcess
	start := func(dir string) *agentProcess {
		if !p.exists(dir) {
			if err := os.CopyFS(p.path(dir+"/security"), os.DirFS(p.path("0/security"))); err != nil {
				t.Fatal(err)
			}
		}
		args := []string{"--secure", "--coordinators", "3", "--roles", "coordinator", "--http", "127.0.0.1:0", "--data-dir", p.path(dir)}
		for _, other := range group {
			args = append(args, "--join", other.Bind)
		}
		return startNode(t, args...)
	}
	for _, dir := range []string{"0", "1", "2"} {
		group = append(group, start(dir))
	}
	check := func() outcome { return p.run(as("ann", group[1], "coordinators", "--check")...) }
	eventually(p.t, "the group", func() bool { return check().code == exitDone && p.exists("1/jobs/"+id+"/model/model.json") })
	if o := p.run("restore", "all.tar", "--data-dir", "lost"); o.code != exitUsage {
		t.Errorf("a folder in use is overwritten: %+v", o)
	}

	group[0].kill(t)
	gone := group[0].Bind
	group = slices.Delete(group, 0, 1)
	replacement := start("3")
	eventually(p.t, "a leader", func() bool { return strings.Contains(check().stderr, "only 2 of 3 coordinators") })
	p.ok(as("ann", group[0], "job", "fetch", id, "fetched")...)
	if got, want := p.report("fetched").ModelSHA256, p.report("out").ModelSHA256; got != want {
		t.Errorf("the model has the hash %s, want %s", got, want)
	}
	if o, s := check(), p.ok(as("ann", group[0], "status")...); o.code != exitFailed || !strings.Contains(s, "warning: only 2 of 3 coordinators") {
		t.Errorf("the group looks healthy: %+v\n%s", o, s)
	}
	health := func() outcome { return p.run("health", "--http", replacement.HTTP) }
	eventually(p.t, "the new coordinator to say that it is outside", func() bool { return strings.Contains(health().stderr, "a vacancy in the Raft group") })
	for line := range strings.Lines(p.ok(as("ann", group[0], "coordinators")...)) {
		if strings.Contains(line, gone) {
			p.ok(as("admin", group[0], "coordinators", "--remove", strings.Fields(line)[0])...)
		}
	}
	eventually(p.t, "the replacement", func() bool { return check().code == exitDone && health().code == exitDone })
}
