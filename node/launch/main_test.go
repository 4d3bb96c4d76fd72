package launch

import (
	"context"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"parley/datashard"
	"parley/node"
)

// TestMain lets the test binary be the program that a launch copies to its hosts.
func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != HostCommand {
		os.Exit(m.Run())
	}
	signal.Ignore(syscall.SIGPIPE)
	outageTimeout, _ = time.ParseDuration(os.Getenv("OUTAGE"))
	closedTimeout, _ = time.ParseDuration(os.Getenv("CLOSED"))
	var err error
	if len(os.Args) > 2 {
		err = Attach(os.Args[2])
	} else {
		err = ServeHost(context.Background(), testProcess())
	}
	if err != nil {
		log.Fatal(err)
	}
}

func testProcess() Process {
	return Process{Version: "0.0.0", Logger: slog.New(slog.DiscardHandler), Warn: func(text string) { log.Print(text) },
		Cache:  func(Settings) datashard.BlockCache { return nil },
		Inject: func(*node.Node, []string) error { return nil }}
}

// isolated runs a test again with a network and processes of its own, after a script that sets the network up.
// It reports whether this is that run.
func isolated(t *testing.T, script string) bool {
	const variable = "PARLEY_TEST_ISOLATED"
	if os.Getenv(variable) != "" {
		return true
	}
	t.Parallel()
	inside := func(command ...string) *exec.Cmd {
		shell := []string{"--net", "--pid", "--kill-child", "sh", "-ec", "ip link set lo up\n" + script + "\n\"$@\"", "-"}
		return exec.Command("unshare", append(shell, command...)...)
	}
	if out, err := inside("true").CombinedOutput(); err != nil {
		t.Skipf("needs root, namespaces and iproute2: %v: %s", err, out)
	}
	run := inside("env", variable+"=1", os.Args[0], "-test.timeout=3m", "-test.run=^"+t.Name()+"$")
	if out, err := run.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	return false
}

// eventually waits until a condition holds.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}
