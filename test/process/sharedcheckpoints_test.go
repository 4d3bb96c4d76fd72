package process

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// manifests returns those of the checkpoints in team that jobs of a name have written.
func (p *place) manifests(name string) []string {
	found, _ := filepath.Glob(p.path("team/*-" + name + "-*/manifest.json")) // the pattern is valid
	return found
}

// TestSharedCheckpoints: jobs in separate processes share a location. None deletes the checkpoints of
// another, and a job that still runs is not resumed.
func TestSharedCheckpoints(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	trains := func(b *background, output string) *background {
		eventually(p.t, "an epoch", func() bool {
			return p.exists(output+"/job.json") && strings.Contains(p.read(output+"/events.jsonl"), `"kind":"epoch"`)
		})
		return b
	}
	interrupt := func(b *background) {
		if err := b.cmd.Process.Signal(syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		if o := waitFor(t, b, patience); o.code != exitInterrupted {
			t.Fatalf("%+v", o)
		}
	}
	train := []string{"train", "job.yaml", "run.epochs=1000000", "run.checkpoint.to=team", "run.checkpoint.keep=1"}
	interrupt(trains(p.start(append(train, "name=first", "output=first")...), "first"))
	before := p.manifests("first")
	interrupt(trains(p.start(append(train, "name=second", "output=second", "model.l2=0.01")...), "second"))
	if after := p.manifests("first"); len(before) != 1 || !slices.Equal(before, after) || len(p.manifests("second")) != 1 {
		t.Fatalf("the first job had %v, and there is\n%s", before, p.list(p.path("team")))
	}

	resumed := p.start("resume", "first")
	t.Cleanup(func() { _ = resumed.cmd.Process.Kill() }) // it may have ended
	eventually(p.t, "the resume", func() bool { return strings.Contains(p.read("first/events.jsonl"), "resumes from the checkpoint") })
	if err := resumed.cmd.Process.Signal(syscall.SIGSTOP); err != nil { // it keeps its lock, and leaves the cores to others
		t.Fatal(err)
	}
	if o := waitFor(t, p.start("resume", "first"), patience); o.code != exitUsage || !strings.Contains(o.stderr, "is still running with the same output") {
		t.Errorf("a second resume: %+v", o)
	}
}
