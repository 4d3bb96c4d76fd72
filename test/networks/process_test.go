//go:build linux

package networks

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// process is a parley command that was started in a namespace.
type process struct {
	cmd            *exec.Cmd
	stdout, stderr output
	done           chan struct{}
}

// output collects what a process writes, and may be read meanwhile.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// start starts parley. It ends with the test at the latest.
func (n *namespace) start(args ...string) *process {
	n.t.Helper()
	program, err := binary()
	check(n.t, err)
	p := &process{cmd: exec.Command(program, args...), done: make(chan struct{})}
	// With one thread, a throttled job has the same pace on every machine. Nothing is inherited, such as a proxy.
	p.cmd.Env = []string{"GOMAXPROCS=1", "HOME=" + n.dir, "TMPDIR=" + n.dir}
	p.cmd.Stdout = &p.stdout
	p.cmd.Stderr = &p.stderr
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	n.do(p.cmd.Start)
	go func() {
		p.cmd.Wait()
		close(p.done)
	}()
	n.t.Cleanup(func() {
		p.cmd.Process.Kill()
		<-p.done
	})
	return p
}

// run runs a command that must succeed, and returns its standard output.
func (n *namespace) run(args ...string) string {
	n.t.Helper()
	p := n.start(args...)
	if !p.endsWithin(patience) || p.exitCode() != 0 {
		n.t.Fatalf("on %s: parley %s has not succeeded:\n%s", n.name, strings.Join(args, " "), &p.stderr)
	}
	return p.stdout.String()
}

func (p *process) endsWithin(limit time.Duration) bool {
	select {
	case <-p.done:
		return true
	case <-time.After(limit):
		return false
	}
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// exitCode may be called once the process has ended.
func (p *process) exitCode() int { return p.cmd.ProcessState.ExitCode() }

// reportLog shows the end of a process's log if the test has failed, and keeps all of it with -logs.
func (n *namespace) reportLog(p *process) {
	const shownLines = 12
	text := p.stderr.String()
	if *logDir != "" {
		dir := filepath.Join(*logDir, n.t.Name())
		check(n.t, os.MkdirAll(dir, 0o755))
		check(n.t, os.WriteFile(filepath.Join(dir, n.name+".log"), []byte(text), 0o644))
	}
	if n.t.Failed() {
		lines := strings.Split(strings.TrimSpace(text), "\n")
		n.t.Logf("the log on %s ends with:\n%s", n.name, strings.Join(lines[max(0, len(lines)-shownLines):], "\n"))
	}
}
