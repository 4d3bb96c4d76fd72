//go:build unix

package modelprocess_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parley/internal/testing/testmodel"
	. "parley/internal/usermodel/modelprocess"
)

func TestProgramThatCannotRun(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "other"), []byte("\x7fELF for another system"), 0o700))
	for _, c := range []struct {
		program Program
		want    []string
	}{
		{Program{TorchFile: "m.py", TorchName: "M", Python: "no-such-python"}, []string{"no-such-python", "model.python", "pip install"}},
		{Program{TorchFile: "m.py", TorchName: "M", Python: "false"}, []string{"status 1", "model.python"}},
		{Program{Command: []string{"no-such-model"}}, []string{"model.command", "no-such-model"}},
		{Program{Dir: dir, Command: []string{dir + "/other"}, Paths: map[string]string{"other": "/home/me/other"}},
			[]string{"/home/me/other", runtime.GOARCH}},
		{Program{Command: []string{"echo", "hello"}}, []string{"status 0", "custom.Serve", "hello"}},
		{Program{Command: inShell("echo hello >&4")}, []string{`begins with "hell"`, "descriptor 4"}},
		{Program{Command: testmodel.Command(), Tables: []string{"item"}}, []string{`"user"`, "add it to model.tables"}},
		{Program{Command: testmodel.Command(), Tables: []string{"items", "user"}}, []string{`names "items"`}},
	} {
		_, err := trainOnce(t.Context(), poolOf(t, c.program, Options{}))
		wantInvalid(t, err, c.want...)
	}
}

func TestEnvironmentHasNoSecrets(t *testing.T) {
	secret := []string{"AWS_SECRET_ACCESS_KEY", "PARLEY_TOKEN", "HF_TOKEN", "HF_HUB_TOKEN", "PYTHON_API_KEY", "DATABASE_URL"}
	for _, name := range secret {
		t.Setenv(name, "hunter2")
	}
	t.Setenv("HTTPS_PROXY", "me:hunter2@proxy.example")
	t.Setenv("HF_HUB_OFFLINE", "1")
	t.Setenv("ATEN_CPU_CAPABILITY", "avx2")
	t.Setenv("PYTHONHASHSEED", "random")
	t.Setenv("PYTHONPATH", "lib")
	var out printed
	pool := poolOf(t, Program{Command: inShell("env"), Tables: tables}, Options{Print: out.add})
	do(t, pool, func(*Process) {})
	pool.Close()
	lib, _ := filepath.Abs("lib")
	wanted := []string{"HF_HUB_OFFLINE=1", "ATEN_CPU_CAPABILITY=avx2", "PYTHONHASHSEED=0", "OMP_NUM_THREADS=1"}
	for _, want := range append(wanted, "PYTHONPATH="+lib) {
		if !slices.Contains(out.all(), want) {
			t.Errorf("the environment lacks %s", want)
		}
	}
	for _, line := range out.all() {
		if strings.Contains(line, "hunter2") {
			t.Errorf("the environment has %s", line)
		}
	}
}

func TestPrintedLinesArrive(t *testing.T) {
	var out printed
	command := inShell(`printf '10%%\r20%%\r\n\033[2J\n'; head -c 100000 /dev/zero | tr '\0' x; echo`, "-fault=print")
	pool := poolOf(t, Program{Command: command, Tables: tables}, Options{Print: out.add})
	_, err := trainOnce(t.Context(), pool)
	must(t, err)
	pool.Close()
	want := []string{"10%", "20%", "\ufffd[2J", strings.Repeat("x", 2000) + "...",
		"the test model prints to stdout", "the test model prints to stderr"}
	if !slices.Equal(out.all(), want) {
		t.Errorf("got %.50q", out.all())
	}
}

func TestFloodDoesNotWaitForTheLog(t *testing.T) {
	var out printed
	trained := make(chan struct{})
	pool := newPool(t, Options{Print: func(line string) {
		<-trained
		out.add(line)
	}}, "-fault=flood")
	_, err := trainOnce(t.Context(), pool)
	close(trained)
	must(t, err)
	pool.Close()
	lines := out.all()
	if len(lines) < 500 || len(lines) > 2000 || !strings.Contains(lines[len(lines)-1], "lines are left out") {
		t.Errorf("got %d lines, and the last is %q", len(lines), lines[len(lines)-1])
	}
}

func TestMemoryIsCountedAndLimited(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux measures often, and with the children")
	}
	// The script does not exec, so the memory is that of its child.
	command := inShell(`"$@"; exit`, "-fault=memory")
	pool := poolOf(t, Program{Command: command, Tables: tables}, Options{MemoryLimit: func() int64 { return 150 << 20 }})
	do(t, pool, func(p *Process) {
		eventually(t, "the memory is measured", func() bool { return pool.Bytes() > 1<<20 })
		score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", p.PID()))
		if string(score) != "1000\n" {
			t.Errorf("oom_score_adj is %q (%v)", score, err)
		}
	})
	pids, err := trainOnce(t.Context(), pool)
	wantInvalid(t, err, "out of memory", "may take 150 MB")
	if len(pids) != 1 || pool.Bytes() != 0 {
		t.Errorf("the processes were %v, and %d bytes are still counted", pids, pool.Bytes())
	}
}

func TestKilledProcessLeavesNoOpenMPMarker(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has /dev/shm")
	}
	pool := poolOf(t, Program{Command: inShell(`: >/dev/shm/__KMP_REGISTERED_LIB_$$_$(id -u) && exec "$@"`), Tables: tables}, Options{})
	var marker string
	do(t, pool, func(p *Process) { marker = fmt.Sprintf("/dev/shm/__KMP_REGISTERED_LIB_%d_%d", p.PID(), os.Getuid()) })
	_, err := os.Stat(marker)
	must(t, err)
	if pool.Close(); os.Remove(marker) == nil {
		t.Errorf("%s is left", marker)
	}
}

// A node may need more memory for a while, as for a checkpoint. The limit then falls below what the process has.
func TestProcessThatKeepsItsSizeSurvivesALowerLimit(t *testing.T) {
	var limit atomic.Int64
	limit.Store(1 << 40)
	pool := poolOf(t, Program{Command: inShell(`exec "$@"`), Tables: tables}, Options{MemoryLimit: limit.Load})
	do(t, pool, func(p *Process) {
		eventually(t, "the memory is measured", func() bool { return pool.Bytes() > 0 || runtime.GOOS != "linux" })
		limit.Store(1)
		for began := time.Now(); time.Since(began) < 100*time.Millisecond; {
			must(t, train(t.Context(), p))
		}
	})
}

// startChild is a script that leaves a child running, which has all the pipes, and prints its id.
const startChild = "sleep 60 & echo $!"

func isNumber(line string) bool { return strings.Trim(line, "0123456789") == "" }

func TestChildrenEndWithTheProcess(t *testing.T) {
	for _, arguments := range [][]string{nil, {"-fault=exit"}} {
		var out printed
		pool := poolOf(t, Program{Command: inShell(startChild, arguments...), Tables: tables}, Options{Print: out.add})
		_, err := trainOnce(t.Context(), pool)
		if (err != nil) != (arguments != nil) {
			t.Errorf("got %v", err)
		}
		pool.Close()
		child, err := strconv.Atoi(out.all()[slices.IndexFunc(out.all(), isNumber)])
		must(t, err)
		eventually(t, "the child has ended", func() bool { return !isRunning(child) })
	}
}

// startParent runs runParent in a process, and returns a function that reads its next line.
func startParent(t *testing.T, timeout string, command []string) (*os.Process, func() string) {
	parent := exec.Command(testmodel.Command()[0], append([]string{"parent", timeout}, command...)...)
	pipe, err := parent.StdoutPipe()
	must(t, err)
	must(t, parent.Start())
	t.Cleanup(func() {
		_ = parent.Process.Kill()
		_ = parent.Wait()
	})
	lines := bufio.NewScanner(pipe)
	return parent.Process, func() string {
		lines.Scan()
		return lines.Text()
	}
}

func TestNothingOutlivesAKilledParent(t *testing.T) {
	parent, next := startParent(t, "1m", inShell(startChild, "-fault=hang"))
	var pids []int
	for range 2 {
		pid, err := strconv.Atoi(next())
		if err != nil || !isRunning(pid) {
			t.Fatalf("process %d does not run: %v", pid, err)
		}
		pids = append(pids, pid)
	}
	must(t, parent.Kill())
	eventually(t, "the model and its child have ended", func() bool { return !slices.ContainsFunc(pids, isRunning) })
}

func TestSuspensionIsNoHang(t *testing.T) {
	t.Parallel()
	parent, next := startParent(t, "1s", testmodel.Command("-sleep=300ms"))
	model, err := strconv.Atoi(next())
	must(t, err)
	time.Sleep(50 * time.Millisecond) // the batch has begun
	must(t, parent.Signal(syscall.SIGSTOP))
	must(t, syscall.Kill(model, syscall.SIGSTOP))
	time.Sleep(1200 * time.Millisecond)
	must(t, parent.Signal(syscall.SIGCONT))
	time.Sleep(50 * time.Millisecond) // the parent looks at the clock before the reply can come
	_ = syscall.Kill(model, syscall.SIGCONT)
	if got := next(); got != "1 <nil>" {
		t.Errorf("got %q, want one call without an error", got)
	}
}
