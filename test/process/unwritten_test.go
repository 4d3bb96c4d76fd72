package process

import (
	"os"
	"strings"
	"testing"
)

// TestWaitForUnwrittenResults: a detached job whose output is outside --outputs does not look like a success.
func TestWaitForUnwrittenResults(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("allowed/empty", "")
	node := startNode(t, "--outputs", p.path("allowed"))
	o := p.run("train", "job.yaml", "--detach", "--cluster", node.Bind)
	id := strings.TrimSpace(o.stdout)
	if o.code != exitDone || !strings.Contains(o.stderr, "--outputs") || !strings.Contains(o.stderr, "parley job fetch "+id) {
		t.Errorf("the submission does not warn: %+v", o)
	}
	if o := p.run("wait", id, "--cluster", node.Bind); o.code != exitFailed || o.stdout != "job "+id+" is done\n" || !strings.Contains(o.stderr, "parley job fetch "+id) {
		t.Errorf("without a model in the output: %+v", o)
	}
	p.ok("job", "fetch", id, "out", "--cluster", node.Bind)
	if o := p.run("wait", id, "--cluster", node.Bind); o.code != exitDone || o.stderr != "" {
		t.Errorf("with the model in the output: %+v", o)
	}

	// A followed job: first the events find no room, and then the report cannot be written either.
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("there is no device that is always full:", err)
	}
	p.write("full/empty", "")
	if err := os.Symlink("/dev/full", p.path("full/events.jsonl")); err != nil {
		t.Fatal(err)
	}
	train := []string{"train", "job.yaml", "output=full", "--force", "--cluster", node.Bind}
	if o := p.run(train...); o.code != exitFailed || !strings.Contains(o.stderr, "is done and its model is in full") || !p.exists("full/model/model.json") {
		t.Errorf("no room for the events: %+v", o)
	}
	if err := os.Remove(p.path("full/report.json")); err != nil {
		t.Fatal(err)
	}
	p.write("full/report.json/in the way", "")
	if o := p.run(train...); o.code != exitFailed || !strings.Contains(o.stderr, "is done, but its results could not be written to full") || !strings.Contains(o.stderr, "parley job fetch") {
		t.Errorf("the report cannot be written: %+v", o)
	}
}
