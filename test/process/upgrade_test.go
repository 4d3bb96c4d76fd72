package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/net/protocol"
)

// nextBuild builds Parley with the next version of the protocol between nodes.
func nextBuild(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs("../../internal/net/protocol/protocol.go")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	line := "const Version = %d\n"
	raised := strings.Replace(string(text), fmt.Sprintf(line, protocol.Version), fmt.Sprintf(line, protocol.Version+1), 1)
	if raised == string(text) {
		t.Fatalf("%s does not have the version as a constant", path)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "protocol.go")
	succeed(t, os.WriteFile(file, []byte(raised), 0o644))
	program, err := buildParley(dir, path, file)
	succeed(t, err)
	return program
}

// TestUpgrade: all nodes are replaced by those of the next build while a job runs, and it goes back nowhere.
func TestUpgrade(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	program := nextBuild(t)
	f := startFaulty(t)
	start := func(args ...string) *agentProcess {
		c := exec.Command(program, append([]string{"agent"}, f.throttle.flags(args...)...)...)
		c.SysProcAttr = diesWithTests()
		return startAgentCommand(t, c)
	}
	leave := func(a *agentProcess) {
		t.Helper()
		a.signal(t, syscall.SIGTERM)
		if o := waitFor(t, a.background, patience); o.code != 0 {
			t.Errorf("a node that leaves: exit code %d\n%s", o.code, a.errOut.String())
		}
	}
	f.middle()
	f.strike("all nodes are replaced by the next build")
	for role, nodes := range map[string][]*agentProcess{"ps": f.servers, "trainer": f.trainers} {
		for _, old := range nodes {
			f.nodes = append(f.nodes, start("--bind", "127.0.0.1:0", "--roles", role, "--join", f.address(), "--data-dir", t.TempDir()))
			leave(old)
		}
	}
	leave(f.coordinator)
	f.nodes[0] = start("--bind", f.coordinator.Bind, "--roles", "coordinator", "--data-dir", f.data)
	f.sameWithoutRewind()
}
