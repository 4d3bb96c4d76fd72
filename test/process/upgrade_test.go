package process

import (
	"encoding/json"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"parley/internal/net/protocol"
)

// nextBuild returns a command that has the next version of the protocol between nodes (testdata/testhooks.go).
func nextBuild(args ...string) *exec.Cmd {
	c := exec.Command(parleyBinary(), args...)
	c.Env = append(os.Environ(), "PARLEY_TEST_NEXT_PROTOCOL=1")
	c.SysProcAttr = diesWithTests()
	return c
}

// TestUpgrade: all nodes are replaced by those of the next build while a job runs, and it goes back nowhere.
func TestUpgrade(t *testing.T) {
	longTest(t)
	skipUnderRace(t)
	out, err := nextBuild("version", "--json").Output()
	succeed(t, err)
	var next struct{ Protocol uint32 }
	succeed(t, json.Unmarshal(out, &next))
	if next.Protocol != protocol.Version+1 {
		t.Fatalf("the next build has the protocol %d", next.Protocol)
	}
	f := startFaulty(t)
	start := func(args ...string) *agentProcess {
		return startAgentCommand(t, nextBuild(append([]string{"agent"}, f.throttle.flags(args...)...)...))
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
