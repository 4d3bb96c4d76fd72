package process

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	parleyv1 "parley/proto/parley/v1"
)

func (b *background) send(t testing.TB, s syscall.Signal) {
	t.Helper()
	if err := b.cmd.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

var interrupted = regexp.MustCompile(`(?m)^parley: interrupted: job \S+ was stopped; its last checkpoint is at round \d+: continue with parley resume \S*out( --cluster \S+)?$`)

// interrupted checks the end of a training that was interrupted.
func (p *place) interrupted(b *background) {
	p.t.Helper()
	o := p.end(b)
	if o.code != exitInterrupted || !interrupted.MatchString(o.stderr) || o.stdout != "" {
		p.t.Errorf("exit code %d\n%s%s", o.code, o.stdout, o.stderr)
	}
	if p.exists("out/model") || p.exists("out/report.json") {
		p.t.Errorf("an interrupted job has left\n%s", p.list(p.dir))
	}
}

func TestInterruptEmbedded(t *testing.T) {
	t.Parallel()
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		p := newPlace(t)
		b := p.start("train", "job.yaml", "run.epochs=1000000")
		awaitEpoch(t, b)
		b.send(t, s)
		time.Sleep(time.Millisecond) // the gap is the subject: without one the system merges the signals
		b.send(t, s)                 // timeout sends it to the process and to its group
		p.interrupted(b)
	}
}

func TestInterruptCluster(t *testing.T) {
	t.Parallel()
	p, c := newPlace(t), startCluster(t, "coordinator,ps,trainer")
	b := p.start("train", "job.yaml", "run.epochs=1000000", "--cluster", c.address())
	awaitEpoch(t, b)
	b.send(t, syscall.SIGINT)
	p.interrupted(b)
	s := c.poll(t, "that the job is stopped", func(s *parleyv1.JobStatus) bool { return s.GetPhase() == "stopped" })
	if s.GetCause() != "stopped: interrupted" {
		t.Errorf("cause %q", s.GetCause())
	}
	p.ok("train", "job.yaml", "--cluster", c.address()) // nothing is in the next job's way
}

// TestInterruptEarly: a signal before there is a job is an interruption too.
func TestInterruptEarly(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	b := p.start("train", "job.yaml", "--cluster", silent.Addr().String())
	conn, err := silent.Accept() // the command runs and waits for an answer
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	b.send(t, syscall.SIGINT)
	if o := p.end(b); o.code != exitInterrupted || o.stderr != "parley: interrupted\n" || p.exists("out") {
		t.Errorf("exit code %d: %s", o.code, o.stderr)
	}
}

// TestSecondInterrupt: whoever does not want to wait for a coordinator that does
// not answer presses Ctrl-C again.
func TestSecondInterrupt(t *testing.T) {
	longTest(t)
	p, c := newPlace(t), startCluster(t, "coordinator,ps,trainer")
	b := p.start("train", "job.yaml", "run.epochs=1000000", "--cluster", c.address())
	awaitEpoch(t, b)
	c.nodes[0].signal(t, syscall.SIGSTOP)
	b.send(t, syscall.SIGINT)
	says(t, b, "stopping the job ...")
	eventually(t, "a further signal ends the command", func() bool {
		b.cmd.Process.Signal(syscall.SIGINT) // those that follow the first too closely count as the same one
		return b.hasEnded()
	})
	if status := b.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGINT {
		t.Errorf("it ended with %v", b.cmd.ProcessState)
	}
}

// TestAgentTerminated: an agent ends in good order, alone, in a cluster and in
// the middle of a job.
func TestAgentTerminated(t *testing.T) {
	longTest(t)
	p, c := newPlace(t), startCluster(t, "coordinator,ps,trainer", "trainer")
	b := p.start("train", "job.yaml", "run.epochs=1000000", "--cluster", c.address())
	awaitEpoch(t, b)
	for _, n := range []*agentProcess{c.nodes[1], c.nodes[0]} {
		n.signal(t, syscall.SIGTERM)
		o := waitFor(t, n.background, patience)
		if o.code != exitDone || strings.Contains(o.stderr, "goroutine") {
			t.Errorf("exit code %d:\n%s", o.code, o.stderr)
		}
	}
}

// TestDevKilled: agents do not outlive the command that started them, however it
// ends.
func TestDevKilled(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells a process of its parent's death")
	}
	c := parley(t, "dev", "--nodes", "2", "--bind", "127.0.0.1:0")
	c.Env = append(c.Env, "TMPDIR="+t.TempDir())
	b := startCommand(t, c)
	says(t, b, "Ctrl-C stops them")
	b.send(t, syscall.SIGKILL)
	waitFor(t, b, patience)
	for _, n := range devNode.FindAllStringSubmatch(b.out.String(), -1) {
		if !becomes(func() bool { return ended(t, n[2]) }) {
			killProcess(t, n[2])
			t.Errorf("process %s of %s is still there", n[2], n[1])
		}
	}
}

func killProcess(t testing.TB, pid string) {
	t.Helper()
	n, err := strconv.Atoi(pid)
	if err == nil {
		err = syscall.Kill(n, syscall.SIGKILL)
	}
	if err != nil {
		t.Error(err)
	}
}

// ended reports that a process is gone, or has ended and nobody has asked how.
func ended(t testing.TB, pid string) bool {
	t.Helper()
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err != nil || strings.Contains(string(stat), ") Z ")
}

var devNode = regexp.MustCompile(`(?m)^node (\S+)  pid (\d+)$`)

var devPage = regexp.MustCompile(`http://\S+`)

func getPage(t *testing.T, url string) string {
	t.Helper()
	reply, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if err != nil || reply.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", url, reply.Status, err)
	}
	return string(text)
}

// TestDev: a local cluster trains, and ends with Ctrl-C, all of it.
func TestDev(t *testing.T) {
	t.Parallel()
	testDev(t, noKill)
}

// TestDevCoordinators: any node may be killed.
func TestDevCoordinators(t *testing.T) {
	longTest(t)
	testDev(t, killAfterJob, "--coordinators", "3")
}

// TestDevCoordinatorsAtOnce: a node may be killed as soon as the cluster is said to be there.
func TestDevCoordinatorsAtOnce(t *testing.T) {
	longTest(t)
	testDev(t, killAtOnce, "--coordinators", "3")
}

// devKill says when testDev kills a node.
type devKill int

const (
	noKill devKill = iota
	killAtOnce
	killAfterJob
)

func testDev(t *testing.T, kill devKill, flags ...string) {
	p := newPlace(t)
	c := parley(t, append([]string{"dev", "--nodes", "3", "--bind", "127.0.0.1:0"}, flags...)...)
	tmp := t.TempDir()
	c.Env = append(c.Env, "TMPDIR="+tmp)
	b := startCommand(t, c)
	says(t, b, "Ctrl-C stops them")
	nodes := devNode.FindAllStringSubmatch(b.out.String(), -1)
	if len(nodes) != 3 {
		t.Fatalf("%d nodes:\n%s", len(nodes), b.out.String())
	}
	if kill == killAtOnce {
		killProcess(t, nodes[1][2])
	}
	p.ok("train", "job.yaml")
	want := p.report("out").ModelSHA256
	p.ok("train", "job.yaml", "output=other", "--cluster", nodes[2][1])
	if got := p.report("other").ModelSHA256; got != want {
		t.Errorf("hash %s, want %s", got, want)
	}
	if kill == killAfterJob {
		killProcess(t, nodes[1][2])
		p.ok("train", "job.yaml", "output=again", "--cluster", nodes[2][1])
		if got := p.report("again").ModelSHA256; got != want {
			t.Errorf("with two of three coordinators: hash %s, want %s", got, want)
		}
	}
	if page := getPage(t, devPage.FindString(b.out.String())); !strings.Contains(page, `<span class="phase done">done</span>`) || !strings.Contains(page, `<tr id="node-`) {
		t.Errorf("the page of the cluster:\n%s", page)
	}
	b.send(t, syscall.SIGINT)
	if o := waitFor(t, b, patience); o.code != exitDone && o.code != exitInterrupted {
		t.Errorf("exit code %d\n%s", o.code, o.stderr)
	}
	for _, n := range nodes {
		pid, err := strconv.Atoi(n[2])
		if err != nil {
			t.Fatal(err)
		}
		if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
			t.Errorf("process %d of %s is still there: %v", pid, n[1], err)
		}
	}
	if left := p.list(tmp); left != "" {
		t.Errorf("temporary files are left:\n%s", left)
	}
}
