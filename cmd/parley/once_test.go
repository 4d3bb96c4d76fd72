package main

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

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
	time.Sleep(2 * time.Second) // nobody answers yet
	c := &testCluster{nodes: []*agentProcess{startNode(t, th.flags("--bind", address)...)}}
	c.poll(t, time.Minute, "training", reached(2))
	first.cmd.Process.Kill()
	<-first.done

	second := startTraining(t, args...)
	for deadline := time.Now().Add(time.Minute); !strings.Contains(second.errOut.String(), "on the cluster of"); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the second command follows no job: %s", second.errOut.String())
		}
	}
	second.cmd.Process.Signal(syscall.SIGTERM)
	if o := waitFor(t, second.background, time.Minute); o.code != exitInterrupted {
		t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
	}
	if jobs := jobsOf(t, address); len(jobs) != 1 || jobs[0].GetPhase() != "stopped" {
		t.Errorf("the second command did not find and stop the job of the first: %v", jobs)
	}

	th.release()
	want := undisturbed(t)
	for _, try := range []string{"it continues", "it is done"} {
		if got := startTraining(t, args...).report(t).ModelSHA256; got != want {
			t.Errorf("%s: model %s, want %s", try, got, want)
		}
		if jobs := jobsOf(t, address); len(jobs) != 2 {
			t.Errorf("%s: the cluster knows %v", try, jobs)
		}
	}
}

func jobsOf(t *testing.T, address string) []*parleyv1.JobStatus {
	t.Helper()
	cl, err := client.Connect(context.Background(), rpc.TCP{}, address)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	s, err := cl.Status(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return s.GetJobs()
}
