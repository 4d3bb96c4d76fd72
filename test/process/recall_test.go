package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestResumeFitsNothing resumes a job with a large dictionary, a split by time and a bad row. Its list of bad rows
// stays. Without the fitted data of its checkpoints, it fits the rows again.
func TestResumeFitsNothing(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	rows := []byte("at,id,y\n1,x\n")
	for i := range 60_000 {
		rows = fmt.Appendf(rows, "%d,a-rather-long-identifier-%d,%d\n", i, i*7919%1000003, i%3%2)
	}
	p.write("ids.csv", string(rows))
	p.write("ids.yaml", `data:
  train: ids.csv
  label: y
  features: [{category: id}]
  min_count: 1
  holdout: 0.1
  split: {time: at}
  quality: {max_bad_rows: 1}
model: logistic
optimizer: {kind: adagrad, rate: 0.1}
run: {epochs: 6, batch: 4096, workers: 2}
output: out
`)
	p.ok("train", "ids.yaml", "output=alone")
	b := p.start("train", "ids.yaml", "--chaos", "slow=trainer-0:200x")
	awaitEpoch(t, b)
	b.send(t, syscall.SIGINT)
	p.interrupted(b)
	if err := os.CopyFS(p.path("lost"), os.DirFS(p.path("out"))); err != nil {
		t.Fatal(err)
	}
	fitted, _ := filepath.Glob(p.path("lost/checkpoints/*/9000*.part"))
	if len(fitted) < 2 {
		t.Fatalf("the fitted data is in %v, want the dictionary in files of its own", fitted)
	}
	if err := os.WriteFile(fitted[1], []byte("damaged"), 0o644); err != nil {
		t.Fatal(err)
	}

	for output, isRecalled := range map[string]bool{"out": true, "lost": false} {
		p.ok("resume", output)
		events := p.read(output + "/events.jsonl")
		if strings.Contains(events, "takes its features from the checkpoint") != isRecalled ||
			!strings.Contains(events, "resumes from the checkpoint") {
			t.Errorf("%s: the events are\n%s", output, events)
		}
		if got, want := p.report(output).ModelSHA256, p.report("alone").ModelSHA256; got != want {
			t.Errorf("%s: the model has the hash %s, want %s", output, got, want)
		}
		if got, want := p.read(output+"/quarantine.jsonl"), p.read("alone/quarantine.jsonl"); got != want {
			t.Errorf("%s: the bad rows are %s, want %s", output, got, want)
		}
	}
}
