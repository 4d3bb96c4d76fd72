package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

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
	file, program := filepath.Join(dir, "protocol.go"), filepath.Join(dir, "parley")
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {path: file}})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{file: raised, file + ".json": string(overlay)} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", file+".json", "-o", program, ".")
	build.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "XDG_CACHE_HOME=") }) // runTests has set it
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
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
		c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return startAgentCommand(t, c)
	}
	leave := func(a *agentProcess) {
		t.Helper()
		a.signal(t, syscall.SIGTERM)
		if o := waitFor(t, a.background, 30*time.Second*slack); o.code != 0 {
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
