package process

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
)

// clickStream is a directory with a stream job, to which a test adds files.
type clickStream struct{ *place }

func newClickStream(t *testing.T) clickStream {
	s := clickStream{newPlace(t)}
	s.write("job.yaml", "data: {train: in, label: y, hash: 8}\nmodel: logistic\n"+
		"run: {until: now, publish: {require: auc>=0.7, always: true}}\noutput: out\n")
	return s
}

// hour returns the time of the file with a number.
func (clickStream) hour(file int) time.Time { return time.Date(2024, 1, 1, file, 0, 0, 0, time.UTC) }

// add writes a file whose labels follow x with a slope.
func (s clickStream) add(file, rows int, slope float64) {
	r := rand.New(rand.NewPCG(uint64(file), 1))
	text := []byte("x,c,y\n")
	for range rows {
		x, label := r.NormFloat64(), 0
		if r.Float64() < 1/(1+math.Exp(-slope*x)) {
			label = 1
		}
		text = fmt.Appendf(text, "%.3f,%c,%d\n", x, 'a'+r.IntN(2), label)
	}
	name := fmt.Sprintf("in/%d.csv", file)
	s.write(name, string(text))
	if err := os.Chtimes(s.path(name), time.Time{}, s.hour(file)); err != nil {
		s.t.Fatal(err)
	}
}

func (s clickStream) train(args ...string) *artifact.Report {
	s.t.Helper()
	s.ok(append([]string{"train", "job.yaml"}, args...)...)
	return s.report("out")
}

func (s clickStream) rollBack(args ...string) (r artifact.StreamRollback) {
	s.t.Helper()
	text := s.ok(append([]string{"model", "rollback", "out", "--json"}, args...)...)
	if err := json.Unmarshal([]byte(text), &r); err != nil || r.SkippedRows == nil {
		s.t.Fatalf("%v: %s", err, text)
	}
	return r
}

// refused runs a command that must fail with a part of a message.
func (s clickStream) refused(code int, message string, args ...string) {
	s.t.Helper()
	if o := s.run(args...); o.code != code || !strings.Contains(o.stderr, message) {
		s.t.Errorf("%v: exit code %d: %s", args, o.code, o.stderr)
	}
}

func warnsOf(r *artifact.Report, code string) bool {
	return slices.ContainsFunc(r.Warnings, func(w param.Warning) bool { return w.Code == code })
}

// TestRollback: after a rollback, a stream has the bits of one that never had the bad rows.
func TestRollback(t *testing.T) {
	t.Parallel()
	clean := newClickStream(t)
	clean.add(1, 1000, 2)
	clean.train()
	clean.add(3, 700, 2)
	want := clean.train()

	s := newClickStream(t)
	s.add(1, 1000, 2)
	good := s.train()
	s.add(2, 9000, -2)
	bad := s.train()
	if !warnsOf(bad, "stream_adapted") || !bad.Stream.Newest().Adapted || warnsOf(want, "stream_adapted") {
		t.Errorf("inverted labels warn of %v, and clean ones of %v", bad.Warnings, want.Warnings)
	}
	r := s.rollBack("--to", "1", "--start", "latest")
	if r.Version != 3 || *r.SkippedRows != 9000 || r.DiscardedRows != 9000 || r.OptimizerReset {
		t.Errorf("got %+v", r)
	}
	if !strings.Contains(s.ok("model", "verify", "out"), good.ModelSHA256) {
		t.Error("the output does not have the model of version 1")
	}
	if idle := s.train(); idle.Stream.Version != 3 || idle.ModelSHA256 != good.ModelSHA256 {
		t.Errorf("without new rows: %+v", idle.Stream)
	}
	s.add(3, 700, 2)
	got := s.train()
	if got.ModelSHA256 != want.ModelSHA256 || got.Rows != 1700 || len(got.Stream.Rollbacks) != 1 || len(got.Stream.Versions) != 4 {
		t.Errorf("after the rollback: %+v", got.Stream)
	}

	// A version needs nothing but the output.
	if err := os.RemoveAll(s.path("out/checkpoints")); err != nil {
		t.Fatal(err)
	}
	r = s.rollBack("--to", "1", "--start", s.hour(3).Format(time.RFC3339))
	if got = s.train("run.publish.keep=9"); got.ModelSHA256 != want.ModelSHA256 || *r.SkippedRows != 9000 {
		t.Errorf("from a time: %+v", got.Stream)
	}
	s.rollBack("--to", "2")
	if got = s.train("run.publish.keep=2"); got.Rows != 10700 || got.Stream.NewRows != 700 {
		t.Errorf("back to the abandoned version: %+v", got.Stream)
	}
	if kept, _ := os.ReadDir(s.path("out/rollback")); len(kept) != 2 {
		t.Errorf("the checkpoints of 2 versions are %v", kept)
	}
}

func TestSuccessorsOfAnAdaptedVersion(t *testing.T) {
	t.Parallel()
	s := newClickStream(t)
	s.add(1, 500, 2)
	s.train()
	for i, adapted := range []bool{true, true, false} { // the third no longer has version 1 to return to
		s.add(2+i, 5000, -2)
		r := s.train("run.publish.keep=2")
		if r.Stream.Newest().Adapted != adapted || warnsOf(r, "stream_adapted") != adapted {
			t.Errorf("run %d: %+v, %v", i, r.Stream.Versions, r.Warnings)
		}
	}
	if o := s.run("model", "rollback", "out", "--to", "3"); o.code != 0 || !strings.Contains(o.stderr, "version 3 had adapted") {
		t.Errorf("got %+v", o)
	}
}

func TestRollbackAdviceSkipsAdaptedVersions(t *testing.T) {
	t.Parallel()
	s := newClickStream(t)
	s.add(1, 500, 2)
	s.train()
	s.add(2, 5000, -2)
	s.train()
	s.add(3, 20000, 2) // the inverted version 2 fails on these
	warnings := fmt.Sprint(s.train().Warnings)
	if !strings.Contains(warnings, "on rows 5501 to") || !strings.Contains(warnings, "--to 1 ") {
		t.Errorf("got %s", warnings)
	}
}

func TestRollbackIsRefused(t *testing.T) {
	t.Parallel()
	s := newClickStream(t)
	s.add(1, 300, 2)
	s.train()
	refused := func(code int, message string, args ...string) {
		t.Helper()
		s.refused(code, message, append([]string{"model", "rollback", "out"}, args...)...)
	}
	refused(2, "--to must be")
	refused(2, "has no version 2", "--to", "2")
	refused(2, "--start must be", "--to", "1", "--start", "earliest")
	refused(2, "would be learned twice", "--to", "1", "--start", "2020-01-01")
	refused(2, "nowhere", "--to", "1", "--start", "latest", "--source", "nowhere/in")
	refused(2, "another stream", "--to", "1", "--start", "latest", "--source", "out")
	s.refused(2, "give the output", "model", "rollback", "job.yaml", "--to", "1")

	store := checkpoint.Folder(s.path("out/checkpoints"))
	found, _, err := checkpoint.Complete(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	id := found[0].Manifest.Job
	if err := checkpoint.Announce(t.Context(), store, id, checkpoint.Owner{}); err != nil {
		t.Fatal(err)
	}
	stop := checkpoint.Hold(store, id)
	refused(2, "running", "--to", "1")
	stop()

	s.write("out/versions/1/baseline.json", "{}")
	refused(1, "baseline.json", "--to", "1")
	if s.exists("out/versions/2") {
		t.Error("a refused rollback has published a version")
	}
}

// TestStreamOfEarlierRelease continues an output whose version 1 has 500 good rows, and version 2 another 1,500 with
// inverted labels. The checkpoint of version 1 is gone.
func TestStreamOfEarlierRelease(t *testing.T) {
	t.Parallel()
	s := clickStream{newPlace(t)}
	_ = os.Remove(s.path("job.yaml"))
	if err := os.CopyFS(s.dir, os.DirFS("testdata/0.2.1/stream")); err != nil {
		t.Fatal(err)
	}
	s.add(2, 100, -2)
	if r := s.train(); r.Rows != 2100 || len(r.Stream.Versions) != 3 || r.Stream.Versions[0].Published.IsZero() {
		t.Errorf("continued: %+v", r.Stream)
	}
	if r := s.rollBack("--to", "1", "--start", "latest"); !r.OptimizerReset || *r.SkippedRows != 1600 {
		t.Errorf("got %+v", r)
	}
	if r := s.train(); r.Rows != 500 {
		t.Errorf("without new rows: %+v", r.Stream)
	}
	for file := 3; file < 5; file++ {
		s.add(file, 200, 2) // all are scored before any is learned from
		if r := s.train(); r.Rows != int64(100+200*file) || r.Metrics.Train["auc"] < 0.75 {
			t.Errorf("after the rollback: %d rows, %v", r.Rows, r.Metrics.Train)
		}
	}
}

func TestStreamStart(t *testing.T) {
	t.Parallel()
	s := newClickStream(t)
	s.add(1, 300, -2)
	s.add(2, 2000, 2)
	s.refused(2, "from data.train.start on, has no rows", "train", "job.yaml", "data.train.start=latest")
	s.refused(2, "must be earliest, latest", "train", "job.yaml", "data.train.start=5")
	s.refused(2, "offsets of 0 or more", "train", "job.yaml", "data.train.start={1.csv: -1}")
	first := s.train("data.train.start=2024-01-01T01:30:00Z", "data.features=[{numeric: x}]")
	if first.Rows != 2000 || warnsOf(first, "stream_start_ignored") {
		t.Errorf("from a time: %d rows, %v", first.Rows, first.Warnings)
	}

	// Another feature and another penalty, with the weights and after the rows of the first job.
	offsets, _ := json.Marshal(first.Stream.Offsets)
	changed := []string{"model.init=out/versions/1", "model.l2=1e-6", "run.publish.keep=1", "data.train.start=" + string(offsets)}
	s.add(3, 200, 2)
	if r := s.train(append(changed, "--force")...); r.Rows != 200 || r.Metrics.Train["auc"] < 0.75 {
		t.Errorf("from offsets: %d rows, %v", r.Rows, r.Metrics.Train)
	}
	s.add(4, 100, 2) // version 1 is pruned by now
	if r := s.train(append(changed[:3], "data.train.start=latest")...); r.Rows != 300 || !warnsOf(r, "stream_start_ignored") {
		t.Errorf("continued: %d rows, %v", r.Rows, r.Warnings)
	}
}

func TestStreamPrunesCheckpointsOfAnotherRate(t *testing.T) {
	t.Parallel()
	s := newClickStream(t)
	s.add(1, 300, 2)
	s.train()
	markers, _ := filepath.Glob(s.path("out/checkpoints/*/done"))
	for _, name := range markers { // a stopped job has none
		_ = os.Remove(name)
	}
	s.add(2, 300, 2)
	s.train("optimizer.rate=0.05", "run.checkpoint.keep=1")
	if left, _ := filepath.Glob(s.path("out/checkpoints/*/manifest.json")); len(left) != 1 {
		t.Errorf("checkpoints: %v", left)
	}
}
