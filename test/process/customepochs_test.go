package process

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// Without run.epochs, a model that overfits within a few epochs gets only these. Its trials leave no trace in it.
func TestCustomModelSearchesItsEpochs(t *testing.T) {
	longTest(t)
	p := newCustomPlace(t)
	searched := p.train("searched", "run.epochs=null", "run.batch=128", "--servers", "2")
	given := p.train("given", fmt.Sprint("run.epochs=", searched.Epochs), "run.batch=128")
	if searched.ModelSHA256 != given.ModelSHA256 || hasWarning(searched, "overfits") {
		t.Errorf("model %s, want %s; warnings: %v", searched.ModelSHA256, given.ModelSHA256, searched.Warnings)
	}
	if events := readFile(t, filepath.Join(p.dir, "searched/events.jsonl")); strings.Count(events, "tried ") < 2 {
		t.Errorf("there was no search:\n%s", events)
	}
}

// The replicas have a copy of the best epoch too, so the loss of a server costs no training.
func TestBestEpochOutlastsAServer(t *testing.T) {
	longTest(t)
	p, c := newCustomPlace(t, "-sleep=4ms"), new(testCluster)
	keys := []string{"run.epochs=30", "run.stop={patience: 6, min_delta: 1}", "run.checkpoint=off", "run.ranges=4"}
	want := p.train("alone", "run.epochs=1").ModelSHA256
	for _, roles := range []string{"coordinator,trainer", "ps", "ps"} {
		p.addNode(c, roles)
	}
	job := p.start(append([]string{"train", "job.yaml", "--cluster", c.address(), "run.replicas=2"}, keys...)...)
	c.awaitRounds(t, 150)
	c.nodes[2].kill(t)
	if o := waitFor(t, job, patience); o.code != 0 {
		t.Fatalf("exit code %d:\n%s", o.code, o.stderr)
	}
	r, events := p.report("run"), p.read("run/events.jsonl")
	restored := fmt.Sprintf(`the ranges are restored to round %d"`, r.Rounds)
	if r.ModelSHA256 != want || !strings.Contains(events, "failover") || !strings.Contains(events, restored) {
		t.Errorf("model %s, want %s:\n%s", r.ModelSHA256, want, events)
	}
}

// Early stopping restores its best epoch from the servers' copy, and so needs neither checkpoints nor more training.
func TestCustomModelKeepsItsBestEpoch(t *testing.T) {
	p := newCustomPlace(t)
	stopped := p.train("stopped", "run.epochs=30", "run.stop.patience=1", "run.checkpoint=off", "--servers", "2")
	given := p.train("given", fmt.Sprint("run.epochs=", stopped.Epochs))
	if stopped.ModelSHA256 != given.ModelSHA256 {
		t.Errorf("model %s, but that of %d epochs is %s", stopped.ModelSHA256, stopped.Epochs, given.ModelSHA256)
	}
	events := readFile(t, filepath.Join(p.dir, "stopped/events.jsonl"))
	if !strings.Contains(events, fmt.Sprintf(`the ranges are restored to round %d"`, stopped.Rounds)) {
		t.Errorf("the best epoch was not restored:\n%s", events)
	}
}
