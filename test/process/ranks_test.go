package process

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// scheduler starts the ranks of --cluster env:// on loopback. They share a directory, but no temporary files.
type scheduler struct {
	*place
	port string
	size int
}

func newScheduler(t *testing.T, size int, env ...string) *scheduler {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := &scheduler{place: newPlace(t), size: size}
	_, s.port, _ = net.SplitHostPort(l.Addr().String())
	s.env = append([]string{"MASTER_ADDR=127.0.0.1", "MASTER_PORT=" + s.port, fmt.Sprint("WORLD_SIZE=", size)}, env...)
	return s
}

// rankProcess is a rank with the place that has its temporary files.
type rankProcess struct {
	*background
	place *place
}

func (s *scheduler) rank(number int, env []string, args ...string) rankProcess {
	p := &place{t: s.t, dir: s.dir, tmp: s.t.TempDir(), env: slices.Concat(s.env, []string{fmt.Sprint("RANK=", number)}, env)}
	return rankProcess{p.start(append(args, "--cluster", "env://")...), p}
}

// startAll starts rank 0 last, so that the others have to wait for it.
func (s *scheduler) startAll(args ...string) []rankProcess {
	ranks := make([]rankProcess, s.size)
	for number := s.size - 1; number >= 0; number-- {
		ranks[number] = s.rank(number, nil, args...)
	}
	return ranks
}

// ends waits for a rank, which must have an exit code, say all the given things, and leave no temporary files.
func (r rankProcess) ends(code int, says ...string) outcome {
	r.place.t.Helper()
	o := r.place.end(r.background)
	if o.code != code || slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(o.stderr, text) }) {
		r.place.t.Fatalf("%v: exit code %d, want %d and %q:\n%s", r.cmd.Args[1:], o.code, code, says, o.stderr)
	}
	return o
}

// runAll runs all ranks, which must end with one exit code, and returns the outcome of rank 0.
func (s *scheduler) runAll(code int, says string, args ...string) outcome {
	s.t.Helper()
	ranks := s.startAll(args...)
	o := ranks[0].ends(code, says)
	for _, r := range ranks[1:] {
		if code == exitDone {
			says = "" // the other ranks repeat only an error
		}
		if other := r.ends(code, says); other.stdout != "" {
			s.t.Errorf("a rank other than 0 has printed %s", other.stdout)
		}
	}
	return o
}

func isEmpty(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && len(entries) == 0
}

// kill kills a rank, whose temporary files must vanish all the same.
func (r rankProcess) kill() {
	r.send(r.place.t, syscall.SIGKILL)
	eventually(r.place.t, "the files of a killed rank are removed", func() bool { return isEmpty(r.place.tmp) })
}

func (p *place) sameModel(output, reference string) {
	p.t.Helper()
	if got, want := p.report(output).ModelSHA256, p.report(reference).ModelSHA256; got != want {
		p.t.Errorf("the model in %s has the hash %s, want %s", output, got, want)
	}
}

// slowJob trains for minutes with a throttle, and for a moment without.
var slowJob = []string{"train", "job.yaml", "optimizer.kind=adagrad", "run.epochs=600", "run.checkpoint.every=1s"}

// TestRanks: every command gives the result of a local run, with the secret in a file of the output.
func TestRanks(t *testing.T) {
	longTest(t)
	s := newScheduler(t, 3)
	s.ok("train", "job.yaml", "output=alone")
	s.runAll(exitDone, "starts from scratch", "train", "job.yaml")
	s.sameModel("out", "alone")
	if nodes := s.report("out").Nodes; nodes != 3 {
		t.Errorf("%d nodes took part", nodes)
	}
	s.runAll(exitDone, "already finished", "train", "job.yaml")
	s.runAll(exitUsage, "no such file", "train", "job.yaml", "output=new/out", "data.train.path=none.svm")
	s.runAll(exitDone, "", "predict", "out", "train.svm", "--out", "scores.txt")
	if got, want := s.read("scores.txt"), s.ok("predict", "out", "train.svm"); got != want {
		t.Errorf("predictions:\n%swant\n%s", got, want)
	}
	s.runAll(exitUnmet, "auc", "evaluate", "out", "train.svm", "--require", "auc>1")
	s.runAll(exitDone, "", "tune", "job.yaml", "model.l2=0.1,0.01", "--trials", "1", "--folds", "1")
	alone := s.rank(0, nil, "train", "job.yaml", "output=killed")
	says(t, alone.background, "did not join")
	alone.kill()
	eventually(t, "the secret of a killed rank 0 is removed", func() bool { return isEmpty(s.path("killed")) })
	if left := s.list(s.dir); strings.Contains(left, "secret") || s.exists("new") {
		t.Errorf("these files are left:\n%s", left)
	}
}

// TestRanksFail: the job survives other ranks, and continues from its checkpoint after all have been preempted, and
// after rank 0 has been killed.
func TestRanksFail(t *testing.T) {
	longTest(t)
	s, th := newScheduler(t, 3, "PARLEY_SECRET=a secret of some length"), newThrottle(t)
	s.ok(append(slowJob, "output=alone")...)
	ranks := s.startAll(th.flags(slowJob...)...)
	says(t, ranks[0].background, "epoch 1:")
	for _, r := range ranks {
		r.send(t, syscall.SIGTERM)
	}
	ranks[0].ends(exitInterrupted, "its last checkpoint is at round")
	ranks[1].ends(exitInterrupted)
	ranks[2].ends(exitInterrupted)
	s.runAll(exitUsage, "the data or settings have changed; use parley train to start from scratch, with --resume=false", append(slowJob, "run.seed=2")...)

	ranks = s.startAll(th.flags(slowJob...)...)
	says(t, ranks[0].background, "resumes from the checkpoint")
	ranks[0].kill()
	ranks[1].ends(exitUnreachable, "rank 1 on", "has lost rank 0")
	ranks[2].ends(exitUnreachable, "rank 2 on", "has lost rank 0")

	ranks = s.startAll(th.flags(slowJob...)...)
	says(t, ranks[0].background, "resumes from the checkpoint")
	awaitEpoch(t, ranks[0].background)
	ranks[1].kill()
	ranks[2].send(t, syscall.SIGTERM)
	ranks[2].ends(exitInterrupted, "rank 2 on")
	again := s.rank(1, nil, slowJob...)
	says(t, ranks[0].background, "joined")
	th.release()
	ranks[0].ends(exitDone)
	again.ends(exitDone)
	s.sameModel("out", "alone")
}

// TestRanksRefuse: whoever does not belong to a launch is turned away with the reason.
func TestRanksRefuse(t *testing.T) {
	longTest(t)
	s := newScheduler(t, 4, "PARLEY_SECRET=a secret of some length")
	train := []string{"train", "job.yaml", "--connect-within", "1m"}
	first, second := s.rank(0, nil, train...), s.rank(1, nil, train...)
	host, _ := os.Hostname()
	s.rank(2, []string{"PARLEY_SECRET=another secret"}, train...).ends(exitUsage, "rank 2 on "+host, "has another secret")
	s.rank(2, []string{"WORLD_SIZE=3"}, train...).ends(exitUsage, "the same WORLD_SIZE")
	s.rank(2, []string{"PARLEY_SECRET="}, "train", "job.yaml", "--connect-within", "2s").ends(exitUsage, "it has no secret", "PARLEY_SECRET")
	s.rank(0, nil, train...).ends(exitUsage, "port "+s.port+" is in use")
	s.rank(0, []string{"PARLEY_SECRET="}, "train", "job.yaml", "output=s3://bucket/out").ends(exitUsage, "needs a secret")
	says(t, first.background, "rank 2, rank 3 of 4 ranks did not join")
	s.rank(1, nil, "train", "job.yaml", "--connect-within", "1s").ends(exitUnreachable, "has this rank already")
	if o := s.run("status", "--cluster", "127.0.0.1:"+s.port); o.code != exitUsage || !strings.Contains(o.stderr, "requires authentication") {
		t.Errorf("a command without the secret: exit code %d\n%s%s", o.code, o.stdout, o.stderr)
	}
	first.send(t, syscall.SIGINT)
	if o := first.ends(exitInterrupted); strings.Contains(o.stderr+second.ends(exitInterrupted).stderr, "of some length") {
		t.Errorf("the secret was printed")
	}

	s.rank(0, nil, "train", "job.yaml", "--connect-within", "1s").ends(exitUnreachable, "after 1s, rank 1, rank 2, rank 3 of 4 ranks did not join")
	s.rank(1, nil, "train", "job.yaml", "--connect-within", "1s").ends(exitUnreachable, "did not reach rank 0 at 127.0.0.1:"+s.port)
	s.write("out/.parley-secret-"+s.port, "readable by all")
	s.rank(0, []string{"PARLEY_SECRET="}, train...).ends(exitUsage, "is not a secret that only this user can read")
}

// TestResumeFlag: --resume takes a finished model for its own only if the job and the rows are the same.
func TestResumeFlag(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	p.write("test.svm", smallData())
	var table strings.Builder
	for i := range 200 {
		fmt.Fprintf(&table, "%d,%d,c%d\n", i%7, i%7*3+i%2, i%3)
	}
	p.write("rows.csv", "x,y,kind\n"+table.String())
	const finished = "the job has already finished"
	for _, c := range []struct {
		args                 []string
		output, file, change string
	}{
		{[]string{"job.yaml"}, "out", "train.svm", "other data"},
		{[]string{"job.yaml", "output=tested", "data.test.path=test.svm"}, "tested", "test.svm", "other test data"},
		{[]string{"rows.csv", "--label", "y"}, "runs/rows", "rows.csv", "other data"},
	} {
		args := slices.Concat([]string{"train", "--resume", "--json"}, c.args)
		report := p.ok(args...)
		p.write(c.file, p.read(c.file)) // only its time changes
		if o := p.run(append(args, "run.max_trainers=1")...); o.code != exitDone || o.stdout != report || !strings.Contains(o.stderr, finished) {
			t.Errorf("%v again: exit code %d\n%s%s", args, o.code, o.stdout, o.stderr)
		}
		if o := p.run(append(args, "run.seed=2")...); o.code != exitUsage || !strings.Contains(o.stderr, "model of another job") {
			t.Errorf("%v with another seed: exit code %d\n%s", args, o.code, o.stderr)
		}
		if err := os.Remove(p.path(c.output + "/report.json")); err != nil { // as if it was killed just before writing that
			t.Fatal(err)
		}
		if p.ok(args...); !p.exists(c.output + "/report.json") {
			t.Errorf("%v has not completed its output", args)
		}
		p.write(c.file, strings.Replace(p.read(c.file), "\n1", "\n0", 1))
		if o := p.run(args...); o.code != exitUsage || !strings.Contains(o.stderr, "model of "+c.change) {
			t.Errorf("%v with other rows: exit code %d\n%s", args, o.code, o.stderr)
		}
		if o := p.run(append(args, "--force")...); o.code != exitDone || strings.Contains(o.stderr, finished) {
			t.Errorf("%v with --force: exit code %d\n%s", args, o.code, o.stderr)
		}
	}
}

// TestAgentWithoutTerminal: an agent keeps its data directory to itself, survives the end of its standard error, and
// drains on SIGHUP. Commands find it by PARLEY_CLUSTER.
func TestAgentWithoutTerminal(t *testing.T) {
	longTest(t)
	p, state := newPlace(t), t.TempDir()
	// Under nohup the agent would inherit that SIGHUP is ignored. A signal that is handled here starts with its default.
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	c := parley(t, "agent", "--bind", "127.0.0.1:0", "--data-dir", state)
	out, _ := c.StdoutPipe()
	errOut, _ := c.StderrPipe()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer c.Process.Kill()
	var ready struct{ Bind string }
	if err := json.NewDecoder(out).Decode(&ready); err != nil {
		t.Fatal(err)
	}
	for _, pipe := range []io.Closer{out, errOut} {
		pipe.Close()
	}
	host, _ := os.Hostname()
	p.refused(exitUsage, fmt.Sprintf("the data directory %s is in use by another agent (process %d on %s): give each agent its own --data-dir", state, c.Process.Pid, host),
		"agent", "--bind", "127.0.0.1:0", "--data-dir", state)
	p.refused(exitUsage, "the data directory job.yaml is a file, or lies below one: choose another with --data-dir", "agent", "--data-dir", "job.yaml")
	p.env = []string{"PARLEY_CLUSTER=" + ready.Bind}
	p.ok("train", "job.yaml", "output=local")
	p.ok("train", "job.yaml", "name=remote", "--cluster", ready.Bind) // which the agent logs
	if jobs := p.ok("jobs"); strings.Count(jobs, "done") != 1 || !strings.Contains(jobs, "remote-") {
		t.Errorf("the cluster should have only the job with --cluster:\n%s", jobs)
	}
	c.Process.Signal(syscall.SIGHUP)
	defer time.AfterFunc(time.Minute, func() { c.Process.Kill() }).Stop()
	if err := c.Wait(); err != nil {
		t.Errorf("after SIGHUP: %v", err)
	}
}
