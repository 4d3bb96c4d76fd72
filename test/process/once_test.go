package process

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/net/rpc"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// TestTrainOnce: a command that a supervisor starts again and again trains one model. It waits
// for the cluster, finds its job after it was killed, and continues it after it was stopped.
func TestTrainOnce(t *testing.T) {
	longTest(t)
	address, output := freeAddress(t), "output="+t.TempDir()
	th := newThrottle(t)
	args := []string{"--cluster", address, "--connect-within", "1m", "--once", "nightly", "--force", output, faultEpochs(), faultBatch(), "run.checkpoint.every=1s"}

	first := startTraining(t, args...)
	says(t, first.background, "waiting up to 1m0s for the cluster")
	c := &testCluster{nodes: []*agentProcess{startNode(t, th.flags("--bind", address)...)}}
	c.poll(t, "training", reached(2))
	first.cmd.Process.Kill()
	<-first.done

	second := startTraining(t, args...)
	awaitFollowing(t, second, 1)
	second.cmd.Process.Signal(syscall.SIGTERM)
	if o := waitFor(t, second.background, patience); o.code != exitInterrupted {
		t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
	}
	if jobs := jobsOf(t, address); len(jobs) != 1 || jobs[0].GetPhase() != "stopped" {
		t.Errorf("the second command did not find and stop the job of the first: %v", jobs)
	}

	th.release()
	want := undisturbed(t)
	for _, try := range []string{"it continues", "it is done"} {
		again := startTraining(t, args...)
		if got := again.report(t).ModelSHA256; got != want {
			t.Errorf("%s: model %s, want %s", try, got, want)
		}
		if said := again.errOut.String(); strings.Contains(said, startsOver) {
			t.Errorf("%s, but warns:\n%s", try, said)
		}
		if jobs := jobsOf(t, address); len(jobs) != 2 {
			t.Errorf("%s: the cluster knows %v", try, jobs)
		}
	}
}

// startsOver is in the warning of a run that ignores the checkpoints of an earlier one.
const startsOver = "this run starts over"

// TestOnceFindsAStoppingJob: a command that is repeated while the job of its interrupted predecessor is still stopping
// continues that job. The first command does start over, and says so.
func TestOnceFindsAStoppingJob(t *testing.T) {
	longTest(t)
	address, output, th := freeAddress(t), t.TempDir(), newThrottle(t)
	earlier := filepath.Join(output, "checkpoints", "earlier")
	if err := errors.Join(os.MkdirAll(earlier, 0o755), os.WriteFile(filepath.Join(earlier, "manifest.json"), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	args := []string{"--cluster", address, "--once", "nightly", "output=" + output, faultEpochs(), faultBatch()}
	c := &testCluster{nodes: []*agentProcess{startNode(t, th.flags("--bind", address)...)}}
	first := startTraining(t, args...)
	c.poll(t, "training", reached(2))
	awaitFollowing(t, first, 1)
	first.cmd.Process.Kill()
	<-first.done
	if said := first.errOut.String(); !strings.Contains(said, startsOver) {
		t.Errorf("the first command does not warn of the earlier checkpoint:\n%s", said)
	}

	second := startTraining(t, args...)
	awaitFollowing(t, second, 1)
	// This is the request of the first command, which takes effect only now.
	cl := clientOf(t, address)
	defer cl.Close()
	if _, err := cl.Stop(t.Context(), jobsOf(t, address)[0].GetJob(), "interrupted"); err != nil {
		t.Fatal(err)
	}
	awaitFollowing(t, second, 2)
	th.release()
	if got, want := second.report(t).ModelSHA256, undisturbed(t); got != want {
		t.Errorf("model %s, want %s", got, want)
	}
}

// awaitFollowing waits until a command has begun to follow a number of jobs.
func awaitFollowing(t *testing.T, command *training, jobs int) {
	t.Helper()
	if !becomes(func() bool { return strings.Count(command.errOut.String(), "on the cluster of") >= jobs }) {
		t.Fatalf("the command follows fewer than %d jobs: %s", jobs, command.errOut.String())
	}
}

func clientOf(t *testing.T, address string) *client.Client {
	t.Helper()
	cl, err := client.Connect(context.Background(), rpc.TCP{}, address)
	if err != nil {
		t.Fatal(err)
	}
	return cl
}

func jobsOf(t *testing.T, address string) []*parleyv1.JobStatus {
	t.Helper()
	cl := clientOf(t, address)
	defer cl.Close()
	s, err := cl.Status(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return s.GetJobs()
}
