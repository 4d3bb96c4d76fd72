package process

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestOutputOnAFullDisk: the cache gives way to a model. One that still does not fit is kept elsewhere.
func TestOutputOnAFullDisk(t *testing.T) {
	t.Parallel()
	p, small := newPlace(t), t.TempDir()
	smallDisk(t, small, "256k")
	entry := filepath.Join(small, "cache", strings.Repeat("a", 64))
	if err := os.MkdirAll(entry, 0o755); err != nil {
		t.Fatal(err)
	}
	fill(t, entry)
	p.write("rows.svm", strings.Repeat("1 1:1 300:1\n0 2:1\n", 20))
	p.write("net.yaml", "{data: {train: rows.svm}, model: {kind: mlp}, optimizer: {kind: adam, rate: 0.01}, "+
		"run: {epochs: 1, checkpoint: {every: off}}}")
	train := []string{"train", "net.yaml", "--data-dir", small, "--force", "output=" + filepath.Join(small, "out")}
	p.ok(append(train, "model.hidden=[8]")...)

	o := p.run(append(train, "model.hidden=[512]")...)
	rescued, _ := filepath.Glob(p.path("rescued-*"))
	if o.code != exitFailed || len(rescued) != 1 || !strings.Contains(o.stderr, filepath.Base(rescued[0])) {
		t.Fatalf("%+v; rescued: %v", o, rescued)
	}
	p.ok("predict", rescued[0], "rows.svm")
}

// TestModelBeyondTheDataDirectory: a node that a command has started keeps a model elsewhere, and cleans up there.
func TestModelBeyondTheDataDirectory(t *testing.T) {
	t.Parallel()
	s, small := newScheduler(t, 2), t.TempDir()
	smallDisk(t, small, "256k")
	s.write("rows.svm", strings.Repeat("1 1:1 300:1\n0 2:1\n", 20))
	s.write("net.yaml", "{data: {train: rows.svm}, model: {kind: mlp, hidden: [512]}, "+
		"optimizer: {kind: adam, rate: 0.01}, run: {epochs: 1, checkpoint: {every: off}}, output: out}")
	s.runAll(exitDone, "", "train", "net.yaml", "--data-dir", small)
	s.ok("predict", "out", "rows.svm")
}

// TestDiskSmallerThanTheModel: a coordinator without a trainer refuses a model that it could never save.
func TestDiskSmallerThanTheModel(t *testing.T) {
	t.Parallel()
	p, small := newPlace(t), t.TempDir()
	smallDisk(t, small, "2m")
	node := startNode(t, "--roles", "coordinator", "--data-dir", small)
	startNode(t, "--roles", "trainer,ps", "--join", node.Bind)
	o := p.run("train", "job.yaml", "data.hash.bits=20", "--cluster", node.Bind)
	if o.code != exitUsage || !strings.Contains(o.stderr, "--data-dir on a larger disk") {
		t.Errorf("%+v", o)
	}
}

// TestDictionariesInTheWayOfTheModel: a job never waits for the space that its own mapped dictionaries take.
func TestDictionariesInTheWayOfTheModel(t *testing.T) {
	longTest(t)
	p, small := newPlace(t), t.TempDir()
	smallDisk(t, small, "20m")
	rows := []byte("a,y\n")
	for i := range 100_000 {
		rows = fmt.Appendf(rows, "%x,%d\n", sha256.Sum256(fmt.Append(nil, i)), i%2)
	}
	p.write("ids.csv", string(rows))
	p.write("ids.yaml", "{data: {train: ids.csv, label: y, features: [{category: a}]}, model: logistic, "+
		"optimizer: adagrad, run: {epochs: 1}}")
	train := []string{"train", "ids.yaml", "--cache-limit", "0"}
	p.env = append(p.env, "TMPDIR="+small, "GOMEMLIMIT=48MiB")

	o := p.run(append(train, "output="+filepath.Join(small, "out"))...)
	if o.code != exitUsage || !strings.Contains(o.stderr, "own scratch files") || strings.Contains(o.stderr, "epoch 1") {
		t.Errorf("with the output on the same disk: %+v", o)
	}
	p.ok(append(train, "output=out")...)
	if left, _ := filepath.Glob(p.path("out/.parley-saving-*")); left != nil {
		t.Errorf("%v is left", left)
	}
}
