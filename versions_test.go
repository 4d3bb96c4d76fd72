package parley

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/artifact"
)

const dailyJob = `
data:
  train: {path: lake, last_partitions: 1}
  test: test.csv
  label: late
  features: [{numeric: x}]
  cache: off
model: {kind: logistic}
run: {publish: {require: "auc>=0.7"}}
output: models
`

// writeRows writes rows whose label grows with sign * x.
func writeRows(t *testing.T, path string, seed uint64, sign float64) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	text := "x,late\n"
	for range 200 {
		x := random.NormFloat64()
		text += fmt.Sprintf("%.3f,%t\n", x, sign*2*x > random.NormFloat64())
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// checkModel fails unless a directory has the model with a hash.
func checkModel(t *testing.T, dir, sha256 string) {
	t.Helper()
	m, err := artifact.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if m.SHA256() != sha256 {
		t.Errorf("%s has the model %s, want %s", dir, m.SHA256(), sha256)
	}
}

func TestVersions(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("job.yaml", []byte(dailyJob), 0o644); err != nil {
		t.Fatal(err)
	}
	writeRows(t, "test.csv", 99, 1)
	train := func(version, current int, want error) *Result {
		t.Helper()
		r, err := Train(t.Context(), Request{JobFile: "job.yaml"})
		if !errors.Is(err, want) || r == nil || r.Version != version || r.Current != current {
			t.Fatalf("got %+v and %v, want version %d, the current version %d and %v", r, err, version, current, want)
		}
		checkModel(t, r.ModelDir, r.SHA256)
		return r
	}

	writeRows(t, "lake/day=1/rows.csv", 1, 1)
	first := train(1, 1, nil)
	writeRows(t, "lake/day=2/rows.csv", 2, 1)
	train(2, 2, nil)
	if done, err := Rollback(t.Context(), RollbackRequest{Output: "models/", To: 1}); err != nil || done.Version != 3 {
		t.Fatal(done, err)
	}
	train(2, 3, nil) // it only repeats the second day
	writeRows(t, "lake/day=3/rows.csv", 3, -1)
	rejected := train(0, 3, ErrRejected)
	if r := rejected.Requirements; len(r) != 1 || r[0].Text != "auc>=0.7" || r[0].Passed || !(r[0].Value < 0.5) {
		t.Errorf("the requirements are %+v", r)
	}
	checkModel(t, "models", first.SHA256)

	h, err := Versions(t.Context(), "models")
	if err != nil || len(h.Versions) != 3 || h.Rejected == nil {
		t.Fatal(h, err)
	}
	for _, v := range append(h.Versions, *h.Rejected) {
		checkModel(t, v.ModelDir, v.SHA256)
	}
	if v := h.Versions[2]; v.Number != 3 || v.RollbackOf != 1 || v.Window != (Window{"day", "1", "1", 1}) {
		t.Errorf("the rollback is %+v", v)
	}
	if done, err := Promote(t.Context(), h.Rejected.ModelDir, "models"); err != nil || done.Version != 4 {
		t.Fatal(done, err)
	}
	checkModel(t, "models", rejected.SHA256)
	if h, err = Versions(t.Context(), "models"); err != nil || h.Rejected != nil {
		t.Errorf("after the promotion: %+v, %v", h, err)
	}
}

func TestInvalidChangesOfVersions(t *testing.T) {
	ctx, empty := t.Context(), t.TempDir()
	errorOf := func(_ any, err error) error { return err }
	for want, err := range map[string]error{
		"no published versions": errorOf(Versions(ctx, empty)),
		"output is empty":       errorOf(Versions(ctx, "")),
		"set Output, and To":    errorOf(Rollback(ctx, RollbackRequest{Output: empty})),
		"Start must be":         errorOf(Rollback(ctx, RollbackRequest{Output: empty, To: 1, Start: "earliest"})),
		empty:                   errorOf(Rollback(ctx, RollbackRequest{Output: empty, To: 1})),
		"absent":                errorOf(Promote(ctx, "absent", empty)),
	} {
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want an invalid request with %q", err, want)
		}
	}
}
