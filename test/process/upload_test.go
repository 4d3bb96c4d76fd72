package process

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestUploads compares local jobs with those of nodes that may not read their files.
func TestUploads(t *testing.T) {
	t.Parallel()
	p := scoringPlace(t)
	for i := range 4 {
		p.write(fmt.Sprintf("k=v/parts/day=%d/rows.csv", i), gzipped(t, p.read("train.csv")))
		p.write(fmt.Sprintf("docs/%d/%d.txt", i%2, i), strings.Repeat([]string{"red ripe apples ", "ripe green pears "}[i%2], i+2))
	}
	p.write("k=v/parts/unread/notes.txt", "x\n")
	p.write("docs.yaml", "data: {train: docs, label: folder}\nmodel: {kind: logistic, l2: 0.1}\n")
	table, _ := filepath.Abs("../../datashard/testdata/lakes/iceberg-positions/data")
	p.write("lake.yaml", "data: {train: "+table+", label: id}\nmodel: linear\nrun: {epochs: 1, workers: 2}\n")
	first := startNode(t, "--data-roots", t.TempDir())
	at := " --cluster " + first.Bind
	p.says(t, exitUsage, "the trainers take no uploads", "train job.yaml output=a"+at)
	startNode(t, "--data-roots", t.TempDir(), "--max-uploads", "1MB", "--join", first.Bind)
	for _, args := range []string{"docs.yaml", "lake.yaml", "job.yaml model.init=data/out optimizer.kind=adagrad",
		"job.yaml data.train.path=k=v/parts data.test.path=k=v/parts/d*/*.csv"} {
		p.says(t, exitDone, "", "train --force "+args+" output=b")
		model, warnings := p.read("b/model/model.json"), p.report("b").Warnings
		p.says(t, exitDone, "uploaded", "train --force "+args+" output=b"+at)
		if p.read("b/model/model.json") != model || !slices.Equal(p.report("b").Warnings, warnings) {
			t.Errorf("%s: the models or the warnings differ", args)
		}
	}
	p.says(t, exitDone, "train.csv is already on the cluster", "tune job.yaml model.l2=0.1..1 --trials 1 --folds 1"+at)
	const evaluate = "evaluate b k=v/parts --against data/out --json"
	if p.says(t, exitDone, "uploaded b", evaluate+at).stdout != p.says(t, exitDone, "", evaluate).stdout {
		t.Error("the evaluations differ")
	}
}
