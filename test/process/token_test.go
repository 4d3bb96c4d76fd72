package process

import (
	"encoding/json"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/net/pki"
)

// TestTokens: each role may do what it is for, only with its own jobs, and only until its token is
// revoked. parley login spares the token.
func TestTokens(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	n := startNode(t, "--secure", "--data-dir", p.path("node"))
	cluster, admin := []string{"--cluster", n.Bind}, "@"+p.path("node/security/admin.token")
	with := func(token string, args ...string) []string { return append(append(args, cluster...), "--token", token) }
	token := map[string]string{}
	for name, role := range map[string]string{"ann": "submit", "bob": "submit", "graphs": "read"} {
		token[name] = strings.TrimSpace(p.ok(with(admin, "token", "create", "--role", role, "--name", name, "--expires", "1d")...))
	}
	for says, args := range map[string][]string{
		"already exists":            with(admin, "token", "create", "--role", "read", "--name", "ann"),
		"unknown token role":        with(admin, "token", "create", "--role", "root"),
		"give --role":               with(admin, "token", "create"),
		"give a duration such as":   with(admin, "token", "create", "--role", "read", "--expires", "-1h"),
		"permission denied for the": with(token["ann"], "token", "create", "--role", "admin"),
		"unknown token \"carl\"":    with(admin, "token", "revoke", "carl"),
		"requires the role admin":   with(token["graphs"], "train", "job.yaml"),
		"this requires the role":    with(token["ann"], "backup", "all.tar"),
		"requires an admin token":   append([]string{"token", "list"}, cluster...),
	} {
		if o := p.run(args...); o.code != exitUsage || !strings.Contains(o.stderr, says) {
			t.Errorf("%q: exit code %d, want %q:\n%s", args, o.code, says, o.stderr)
		}
	}

	p.ok(with(token["ann"], "train", "job.yaml")...)
	var jobs struct{ Jobs []struct{ Job, User string } }
	if err := json.Unmarshal([]byte(p.ok(with(token["graphs"], "jobs", "--json")...)), &jobs); err != nil || len(jobs.Jobs) != 1 || jobs.Jobs[0].User != "ann" {
		t.Fatalf("%+v, %v", jobs, err)
	}
	id := jobs.Jobs[0].Job
	if o := p.run(with(token["bob"], "job", "rm", id)...); o.code != exitUsage || !strings.Contains(o.stderr, "was submitted by ann") {
		t.Errorf("another's job: %+v", o)
	}
	p.ok(with(token["ann"], "job", "rm", id)...)

	if o := p.fed(token["bob"]+"\n", "login", n.Bind); o.code != 0 {
		t.Errorf("login: %+v", o)
	}
	p.ok(append([]string{"status"}, cluster...)...)
	if info, err := os.Stat(p.path(".config/parley/tokens.json")); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file with tokens: %v, %v", info, err)
	}
	p.ok("logout", n.Bind)
	if o := p.run(append([]string{"status"}, cluster...)...); o.code != exitUsage {
		t.Errorf("after logout: %+v", o)
	}
	p.ok(with(admin, "token", "revoke", "bob", "graphs")...)
	if o := p.run(with(token["bob"], "status")...); o.code != exitUsage || !strings.Contains(o.stderr, "was revoked") {
		t.Errorf("after it was revoked: %+v", o)
	}
	if list := p.ok(with(admin, "token", "list")...); strings.Contains(list, "bob") || !strings.Contains(list, "ann") || strings.Contains(list, token["ann"]) {
		t.Errorf("the tokens:\n%s", list)
	}
	if log := n.errOut.String(); !strings.Contains(log, "by=ann") || !strings.Contains(log, "do=revoke token=bob") {
		t.Errorf("the log does not name who has changed what:\n%s", log)
	}
}

// TestRotateDuringJob: all keys are replaced while a job runs, and while one of its trainers is stopped.
// The model is the same.
func TestRotateDuringJob(t *testing.T) {
	longTest(t)
	p, th := newPlace(t), newThrottle(t)
	first := startNode(t, th.flags("--secure", "--data-dir", p.path("first"))...)
	startInvited(t, first, th.flags()...)
	away := startInvited(t, first, th.flags()...)
	old := "@" + p.path("old.token")
	p.write("old.token", p.read("first/security/admin.token"))
	job := p.start("train", jobFile(t), "output="+p.path("a9a"), "--cluster", first.Bind, "--token", old, faultEpochs(), faultBatch())
	awaitEpoch(t, job)
	away.signal(t, syscall.SIGSTOP)
	rotated := strings.Fields(p.ok("keys", "rotate", "--cluster", first.Bind, "--token", old, "--keep", "1h"))
	time.Sleep(time.Second) // the length of the absence is the subject
	away.signal(t, syscall.SIGCONT)
	if len(rotated) != 2 || rotated[1] != strings.TrimSpace(p.read("first/security/admin.token")) || "@"+rotated[1] == old {
		t.Errorf("it prints %q", rotated)
	}
	late := startInvited(t, first, th.flags()...) // by the token of before
	for _, token := range []string{old, rotated[1]} {
		eventually(t, "four nodes", func() bool {
			return strings.Count(p.ok("status", "--cluster", late.Bind, "--token", token), "coordinator,ps,trainer") == 4
		})
	}
	th.release()
	if o := p.end(job); o.code != 0 {
		t.Fatalf("the job: %+v", o)
	}
	if got, want := p.report("a9a").ModelSHA256, undisturbed(t); got != want {
		t.Errorf("the model is %s, and undisturbed %s", got, want)
	}
}

// TestKeysInFolder: the keys of a folder change without a node, and a node that uses the folder sees it.
func TestKeysInFolder(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("keys", "create", "node/security")
	if ignored := p.read("node/security/.gitignore"); ignored != "*\n" {
		t.Errorf("Git ignores %q of the credentials, and not all of them", ignored)
	}
	n := startNode(t, "--secure", "--data-dir", p.path("node"))
	token := strings.TrimSpace(p.ok("token", "create", "--role", "read", "--keys", "node/security"))
	p.ok("status", "--cluster", n.Bind, "--token", token)
	if _, err := pki.ParseToken(token); err != nil {
		t.Error(err)
	}
	if o := p.run("keys", "rotate", "--keys", "node/security", "--keep", "1s"); o.code != exitUsage || !strings.Contains(o.stderr, "at least 1m0s") {
		t.Errorf("%+v", o)
	}
	if o := p.run("keys", "create", "short", "--life", "1s"); o.code != exitUsage || p.exists("short") {
		t.Errorf("%+v", o)
	}
}
