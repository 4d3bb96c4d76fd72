package launch

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parley/datashard"
	"parley/internal/param"
	"parley/node"
	"parley/node/client"
)

// TestMain lets the test binary be the program that a launch copies to its hosts, and a stand-in for ssh.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "ssh" {
		os.Exit(actAsSSH())
	}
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

const isolatedVariable = "PARLEY_TEST_ISOLATED"

// isolated runs a test again with a network and processes of its own, after a script that sets the network up.
// It reports whether this is that run.
func isolated(t *testing.T, script string) bool {
	if os.Getenv(isolatedVariable) != "" {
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
	run := inside("env", isolatedVariable+"=1", os.Args[0], "-test.timeout=3m", "-test.run=^"+t.Name()+"$")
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

// loopback returns settings that keep members on the loopback interface.
func loopback(t *testing.T) Settings {
	return Settings{Within: time.Minute, DataDir: t.TempDir(), Network: "127.0.0.0/8"}
}

func freePort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
}

// recordWarnings returns a process, and a function that counts how often a text occurs in its warnings.
func recordWarnings() (Process, func(text string) int) {
	var mu sync.Mutex
	p, all := testProcess(), ""
	p.Warn = func(text string) {
		mu.Lock()
		defer mu.Unlock()
		all += text + "\n"
	}
	return p, func(text string) int {
		mu.Lock()
		defer mu.Unlock()
		return strings.Count(all, text)
	}
}

func entries(dir string) (names []string) {
	all, _ := os.ReadDir(dir)
	for _, e := range all {
		names = append(names, e.Name())
	}
	return names
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func wantInvalid(t *testing.T, err error, text string) {
	t.Helper()
	wantError(t, err, text)
	same(t, text, param.KindOf(err), param.Invalid)
}

func wantUnreachable(t *testing.T, err error, text string) {
	t.Helper()
	wantError(t, err, text)
	same(t, text+" counts as unreachable", errors.Is(err, client.ErrUnreachable), true)
}
