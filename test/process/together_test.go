package process

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestJobsTogether: jobs that share servers and trainers have the hashes that they have alone, one that is
// stopped disturbs no other, and its place is for the one that was queued.
func TestJobsTogether(t *testing.T) {
	longTest(t)
	c := &testCluster{nodes: []*agentProcess{startNode(t, "--roles", "coordinator", "--max-jobs", "3")}, throttle: newThrottle(t)}
	for _, roles := range []string{"ps", "ps", "trainer", "trainer", "trainer"} {
		c.add(t, roles)
	}
	at := func(args ...string) outcome { return runParley(t, append(args, "--cluster", c.address())...) }
	await := func(want ...string) {
		t.Helper()
		var phases []string
		if !becomes(func() bool {
			var answer struct{ Jobs []struct{ Phase string } }
			if err := json.Unmarshal([]byte(at("jobs", "--json").stdout), &answer); err != nil {
				t.Fatal(err)
			}
			phases = nil
			for _, j := range answer.Jobs {
				phases = append(phases, j.Phase)
			}
			return slices.Equal(phases, want)
		}) {
			t.Fatalf("the jobs are %v, want %v", phases, want)
		}
	}

	endless := strings.TrimSpace(at("train", jobFile(t), "--detach", "run.epochs=1000000", "output="+t.TempDir()).stdout)
	settings := func(i int) []string {
		return []string{"model.kind=" + []string{"logistic", "hinge", "linear"}[i], fmt.Sprintf("run.seed=%d", i), faultEpochs(), faultBatch()}
	}
	var jobs []*training
	for i := range 3 {
		jobs = append(jobs, startTraining(t, append(settings(i), "--cluster", c.address())...))
		await(append(slices.Repeat([]string{"training"}, min(i+2, 3)), []string{"queued"}[:i/2]...)...)
	}
	if o := at("job", "stop", endless); o.code != exitDone {
		t.Fatalf("exit code %d: %s", o.code, o.stderr)
	}
	await("stopped", "training", "training", "training")
	c.throttle.release()
	for i, job := range jobs {
		if got, want := job.report(t), trainReport(t, settings(i)...); got.ModelSHA256 != want.ModelSHA256 || got.Restarts != 0 {
			t.Errorf("job %d: hash %s after %d restarts, alone %s", i, got.ModelSHA256, got.Restarts, want.ModelSHA256)
		}
	}
}
