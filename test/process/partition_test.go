package process

import (
	"path/filepath"
	"testing"

	"parley/internal/artifact"
)

// TestPartition pulls the cable of a trainer in the middle of a job.
func TestPartition(t *testing.T) {
	longTest(t)
	h, th := newHosts(t, 2), newThrottle(t)
	first := h.agent(t, 0, "--roles", "coordinator,ps")
	h.agent(t, 0, th.flags("--roles", "trainer", "--join", first.Bind)...)
	far := h.agent(t, 1, th.flags("--roles", "trainer", "--join", first.Bind)...)
	output := filepath.Join(t.TempDir(), "out")
	job := &training{startCommand(t, h.on(0, parley(t, "train", jobFile(t), "--json", "output="+output, "--cluster", first.Bind, faultEpochs(), faultBatch()))), output}
	says(t, job.background, "epoch 1:")
	mend := h.pull(1)
	says(t, job.background, "training resumed")
	mend()
	job.awaitEvent(t, "the disconnected trainer rejoined", func(e artifact.Event) bool {
		return e.Kind == artifact.EventJoin && string(e.Node) == far.Node
	})
	th.release()
	r := job.report(t)
	if want := undisturbed(t); r.ModelSHA256 != want || r.Restarts < 1 {
		t.Errorf("hash %s, want %s; %d restarts, want 1 or more", r.ModelSHA256, want, r.Restarts)
	}
	for _, e := range job.events(t) {
		if e.Kind == artifact.EventFailure || e.Kind == artifact.EventRecovery {
			t.Logf("%s: %s", e.Kind, e.Message)
		}
	}
}
