package process

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

// TestCrashIsNoUsageError: supervisors do not restart after exit code 2, which is Go's for a crash.
func TestCrashIsNoUsageError(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		first  bool // it is process 1, as in a container
		signal syscall.Signal
		want   string
	}{
		{"crash", false, syscall.SIGSEGV, "signal: aborted"},
		{"crash of process 1", true, syscall.SIGSEGV, "exit status 134"},
		{"stop of process 1", true, syscall.SIGTERM, "exit status 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			agent := parley(t, "agent", "--bind", "127.0.0.1:0", "--data-dir", t.TempDir())
			if c.first {
				probe := parley(t, "version")
				asFirstProcess(t, probe)
				asFirstProcess(t, agent)
				if err := probe.Start(); err != nil {
					t.Skipf("user %d cannot make a PID namespace: %v", os.Getuid(), err)
				}
				probe.Wait()
			}
			a := startAgentCommand(t, agent)
			agent.Process.Signal(c.signal)
			o := waitFor(t, a.background, patience)
			if got := agent.ProcessState.String(); got != c.want || c.signal == syscall.SIGSEGV && !strings.Contains(o.stderr, "SIGSEGV") {
				t.Errorf("%s, want %s:\n%.2000s", got, c.want, o.stderr)
			}
		})
	}
}
