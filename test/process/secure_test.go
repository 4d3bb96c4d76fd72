package process

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// invitation is the line that the first node of a cluster with keys prints for the next one.
var invitation = regexp.MustCompile(`PARLEY_TOKEN=(\S+) parley (agent .*)`)

// joinTokenFile finds the file that the invitation names in a log.
var joinTokenFile = regexp.MustCompile(`the contents of (.*join\.token)`)

// startInvited starts a node by the line that another one has printed.
func startInvited(t *testing.T, first *agentProcess, flags ...string) *agentProcess {
	t.Helper()
	if !becomes(func() bool { return invitation.MatchString(first.errOut.String()) }) {
		t.Fatalf("the node invites nobody:\n%s", first.errOut.String())
	}
	line := invitation.FindStringSubmatch(first.errOut.String())
	c := parley(t, slices.Concat(strings.Fields(line[2]), []string{"--data-dir", t.TempDir()}, flags)...)
	c.Env = append(c.Env, tokenVariable+"=@"+joinTokenFile.FindStringSubmatch(first.errOut.String())[1])
	return startAgentCommand(t, c)
}

// TestSecureCluster: the printed line is all that a second and a third node need. A job has the
// model that it has everywhere, and no secret is in what was said later.
func TestSecureCluster(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	first := startNode(t, "--secure", "--bind", freeAddress(t), "--data-dir", p.path("first"))
	nodes := []*agentProcess{first, startInvited(t, first), startInvited(t, first)}
	admin := "@" + p.path("first/security/admin.token")
	o := p.run("train", jobFile(t), "output="+p.path("a9a"), "--cluster", nodes[2].Bind, "--token", admin)
	if o.code != 0 || !strings.Contains(o.stdout+o.stderr, "f59ebf879f7c6ced") {
		t.Errorf("exit code %d:\n%s%s", o.code, o.stdout, o.stderr)
	}
	if s := p.ok("status", "--cluster", first.Bind, "--token", admin); strings.Count(s, "coordinator,ps,trainer") != 3 {
		t.Errorf("not three nodes:\n%s", s)
	}
	said := first.errOut.String() + nodes[1].errOut.String() + nodes[2].errOut.String()
	for _, file := range []string{"join.token", "admin.token"} {
		if strings.Contains(said, strings.TrimSpace(p.read("first/security/"+file))) {
			t.Errorf("the secret of %s is in a log", file)
		}
	}
	first.kill(t)
	again := startNode(t, "--secure", "--bind", first.Bind, "--data-dir", p.path("first"))
	p.ok("status", "--cluster", again.Bind, "--token", admin)
	if invitation.FindStringSubmatch(again.errOut.String())[1] != "TOKEN" {
		t.Errorf("keys that were there are shown again:\n%s", again.errOut.String())
	}
}

// TestSecureRoles: a job ends well where each node has one role alone, which is all that its certificate is for.
func TestSecureRoles(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	first := startNode(t, "--secure", "--data-dir", p.path("first"), "--roles", "coordinator")
	for _, role := range []string{"ps", "ps", "trainer", "trainer"} {
		startNode(t, "--secure", "--join", first.Bind, "--token", "@"+p.path("first/security/join.token"), "--roles", role)
	}
	p.ok("train", jobFile(t), "output="+p.path("a9a"), "--cluster", first.Bind, "--token", "@"+p.path("first/security/admin.token"))
	if hash := p.report("a9a").ModelSHA256; !strings.HasPrefix(hash, "f59ebf879f7c6ced") {
		t.Errorf("the model is %s", hash)
	}
	id := strings.TrimSpace(p.ok("train", "job.yaml", "--detach", "--cluster", first.Bind, "--token", "@"+p.path("first/security/admin.token")))
	p.ok("wait", id, "--cluster", first.Bind, "--token", "@"+p.path("first/security/admin.token"))
	eventually(t, "a node writes the results", func() bool { return p.exists("out/report.json") })
}

// TestDevSecure: the commands that parley dev prints reach its cluster, and others do not.
func TestDevSecure(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	c := parley(t, "dev", "--nodes", "2", "--bind", "127.0.0.1:0", "--secure")
	c.Env = append(c.Env, "TMPDIR="+t.TempDir())
	b := startCommand(t, c)
	says(t, b, "In a browser")
	status := regexp.MustCompile(`parley (status --cluster \S+) (--token \S+)`).FindStringSubmatch(b.out.String())
	if status == nil {
		t.Fatalf("it says:\n%s", b.out.String())
	}
	if s := p.ok(strings.Fields(status[1] + " " + status[2])...); strings.Count(s, "coordinator,ps,trainer") != 2 {
		t.Errorf("not two nodes:\n%s", s)
	}
	if o := p.run(strings.Fields(status[1])...); o.code != exitUsage {
		t.Errorf("without the token the exit code is %d:\n%s%s", o.code, o.stdout, o.stderr)
	}
	b.send(t, syscall.SIGINT)
	waitFor(t, b, patience)
}

// TestSecureErrors: whoever has no right token is told what to do.
func TestSecureErrors(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("keys", "create", "foreign")
	secure := startNode(t, "--secure", "--data-dir", p.path("first"))
	plain := startNode(t)
	gone := freeAddress(t)
	join, admin := "@"+p.path("first/security/join.token"), "@"+p.path("first/security/admin.token")
	for _, c := range []struct {
		code int
		says string
		args []string
	}{
		{exitUsage, "requires authentication: give a token", []string{"status", "--cluster", secure.Bind}},
		{exitUsage, "does not use TLS", []string{"status", "--cluster", plain.Bind, "--token", admin}},
		{exitUsage, "a different cluster than the token", []string{"status", "--cluster", secure.Bind, "--token", "@foreign/admin.token"}},
		{exitUsage, "a join token is only for nodes", []string{"status", "--cluster", secure.Bind, "--token", join}},
		{exitUsage, "invalid token", []string{"status", "--cluster", secure.Bind, "--token", "secret"}},
		{exitUsage, "no such file", []string{"status", "--cluster", secure.Bind, "--token", "@none"}},
		{exitUnreachable, "no response from " + gone, []string{"status", "--cluster", gone, "--token", admin}},
		{exitUsage, "--token requires --cluster", []string{"train", "job.yaml", "--token", admin}},

		{exitUsage, "requires TLS and authentication", []string{"agent", "--bind", "127.0.0.1:0", "--join", secure.Bind}},
		{exitUsage, "has no token to join", []string{"agent", "--bind", "127.0.0.1:0", "--secure", "--join", secure.Bind}},
		{exitUsage, "a different cluster than the token", []string{"agent", "--bind", "127.0.0.1:0", "--secure", "--join", secure.Bind, "--token", "@foreign/join.token"}},
		{exitUsage, "cannot join with the admin token", []string{"agent", "--bind", "127.0.0.1:0", "--secure", "--join", secure.Bind, "--token", admin}},
		{exitUsage, "does not use TLS", []string{"agent", "--bind", "127.0.0.1:0", "--secure", "--join", plain.Bind, "--token", join}},
		{exitUsage, "--token requires --join", []string{"agent", "--bind", "127.0.0.1:0", "--secure", "--token", join}},
		{exitUsage, "add --secure", []string{"agent", "--bind", "127.0.0.1:0", "--join", secure.Bind, "--token", join}},
		{exitUsage, "mutually exclusive", []string{"agent", "--bind", "127.0.0.1:0", "--secure", "--insecure"}},
		{exitUsage, "not a loopback address", []string{"dev", "--bind", "0.0.0.0:0"}},
	} {
		o := p.run(c.args...)
		if o.code != c.code || !strings.Contains(o.stderr, c.says) {
			t.Errorf("%q: exit code %d, want %d and %q:\n%s", c.args, o.code, c.code, c.says, o.stderr)
		}
		if last := o.stderr[strings.LastIndex(strings.TrimSpace(o.stderr), "\n")+1:]; !strings.HasPrefix(last, "parley: ") {
			t.Errorf("%q: the reason is not one line:\n%s", c.args, o.stderr)
		}
	}
}
