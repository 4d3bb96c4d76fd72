//go:build unix

package modelprocess_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parley/internal/param"
	"parley/internal/testing/testmodel"
	. "parley/internal/usermodel/modelprocess"
)

func TestMain(m *testing.M) {
	testmodel.ServeIfAsked()
	if len(os.Args) > 1 {
		switch os.Args[1] {
		case "scripted":
			serveScript(os.Args[2])
		case "parent":
			runParent(os.Args[2], os.Args[3:])
		}
	}
	goleak.VerifyTestMain(m)
}

// runParent is a program that has one batch computed, for the tests that kill or suspend it. It prints the model's lines,
// and then the error.
func runParent(timeout string, command []string) {
	program := Program{Dir: "/", Command: command, Tables: tables}
	program.Timeout, _ = time.ParseDuration(timeout)
	pool := NewPool(program, Options{Print: func(line string) { fmt.Println(line) }})
	calls := 0
	err := pool.Do(context.Background(), func(p *Process) error {
		fmt.Println(p.PID())
		calls++
		return train(context.Background(), p)
	})
	fmt.Println(calls, err)
	pool.Close()
	os.Exit(0)
}

var tables = []string{"item", "user"}

// newPool returns a pool of the test model, which is closed with the test.
func newPool(t testing.TB, options Options, arguments ...string) *Pool {
	return poolOf(t, Program{Command: testmodel.Command(arguments...), Tables: tables}, options)
}

func poolOf(t testing.TB, program Program, options Options) *Pool {
	if program.Dir == "" {
		program.Dir = t.TempDir()
	}
	if program.Timeout == 0 {
		program.Timeout = time.Minute
	}
	pool := NewPool(program, options)
	t.Cleanup(pool.Close)
	return pool
}

// inShell returns a command that runs a script, and then the test model.
func inShell(script string, arguments ...string) []string {
	return append([]string{"/bin/sh", "-c", script + "\n" + `exec "$@"`, "sh"}, testmodel.Command(arguments...)...)
}

func train(ctx context.Context, p *Process) error {
	r := testmodel.Batch(Gradients, 8)
	return p.Compute(ctx, r, testmodel.Destinations(p.Module(), r))
}

// trainOnce has a batch computed, and returns the ids of the processes that have got it.
func trainOnce(ctx context.Context, pool *Pool) (pids []int, err error) {
	err = pool.Do(ctx, func(p *Process) error {
		pids = append(pids, p.PID())
		return train(ctx, p)
	})
	return pids, err
}

func do(t testing.TB, pool *Pool, use func(p *Process)) {
	t.Helper()
	must(t, pool.Do(t.Context(), func(p *Process) error {
		use(p)
		return nil
	}))
}

func compute(t testing.TB, p *Process, r *Request) *Result {
	t.Helper()
	result := testmodel.Destinations(p.Module(), r)
	must(t, p.Compute(t.Context(), r, result))
	return result
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantInvalid(t *testing.T, err error, parts ...string) {
	t.Helper()
	if param.KindOf(err) != param.Invalid {
		t.Fatalf("got %v, want an invalid error with %q", err, parts)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("the error lacks %q: %v", part, err)
		}
	}
}

// eventually waits for something that another process does.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out before %s", what)
		}
	}
}

// isRunning is false for a zombie too, which an orphan remains in a container without an init process.
func isRunning(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if _, noProc := os.Stat("/proc/self"); noProc != nil {
		stat, err = exec.Command("ps", "-o", "stat=", "-p", strconv.Itoa(pid)).Output()
	}
	state := string(stat[strings.LastIndexByte(string(stat), ')')+1:])
	return err == nil && !strings.HasPrefix(strings.TrimSpace(state), "Z")
}

// printed collects the lines of a pool.
type printed struct {
	mu    sync.Mutex
	lines []string
}

func (p *printed) add(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lines = append(p.lines, line)
}

func (p *printed) all() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lines
}
