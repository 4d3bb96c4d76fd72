package process

import (
	"errors"
	"os"
	"testing"

	"parley/internal/artifact"
	"parley/node/client"
)

// TestResumeWithoutCheckpoint: a job that died before its first checkpoint begins anew, and may
// replace the model in its output if it was begun with --force.
func TestResumeWithoutCheckpoint(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	p.ok("train", "job.yaml")
	const holds = "out/model already holds a finished model: choose another output, or replace it with --force"
	long := []string{"run.epochs=200", "run.checkpoint.every=1h"}
	p.ok(append([]string{"train", "job.yaml", "output=alone"}, long...)...)
	p.refused(exitUsage, holds, append([]string{"train", "job.yaml"}, long...)...)
	unfinished := func() bool { return client.Replaces(p.path("out")) }
	for tries := 0; !unfinished() && tries < 20; tries++ { // on a busy machine it can end before it is killed
		b := p.start(append([]string{"train", "job.yaml", "--force", "--chaos", "slow=trainer-0:1000x"}, long...)...)
		eventually(t, "the job begins", func() bool { return unfinished() || b.hasEnded() })
		if err := b.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
			t.Fatal(err)
		}
		<-b.done
		if err := errors.Join(os.RemoveAll(p.tmp), os.Mkdir(p.tmp, 0o755)); err != nil { // it could not do that itself
			t.Fatal(err)
		}
	}
	if !p.exists("out/model/" + artifact.ModelFile) {
		t.Fatal("the finished model is gone")
	}
	p.ok("resume", "out")
	if got, want := p.report("out").ModelSHA256, p.report("alone").ModelSHA256; got != want {
		t.Errorf("resumed: the model has the hash %s, want %s", got, want)
	}
	p.refused(exitUsage, "out contains a finished model, so there is nothing to resume: use parley train --force to retrain it", "resume", "out")
}
