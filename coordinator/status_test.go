package coordinator

import "testing"

func TestOnlyWantedCheckpointsAreMissed(t *testing.T) {
	f := running(t, "run.checkpoint=off")
	if warning := f.Status(f.now).Warning; warning != "" {
		t.Errorf("a job that has turned them off has the warning %q", warning)
	}
	f = running(t)
	f.checkpoints.offReason = "no shared storage"
	if warning := f.Status(f.now).Warning; warning != "no checkpoints: no shared storage" {
		t.Errorf("a job that cannot have them has the warning %q", warning)
	}
}
