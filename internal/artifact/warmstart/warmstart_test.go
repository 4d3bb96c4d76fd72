package warmstart

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// cities is a softmax model that was trained with version 3 of the rules for reading columns.
const cities = "../../../model/testdata/cities"

func load(t *testing.T, overrides ...string) *job.Job {
	t.Helper()
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, []byte("{data: {train: {path: homes.csv}, label: {column: city}}, model: {kind: softmax, init: earlier}, output: out}"), 0o644); err != nil {
		t.Fatal(err)
	}
	j, err := job.Load(path, overrides)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestApply(t *testing.T) {
	m, err := New(panics.Must(artifact.Open(cities)), nil)
	if err != nil {
		t.Fatal(err)
	}
	j := load(t)
	if err := m.Apply(j); err != nil || j.Model.InitSHA256 != m.stored.SHA256() || j.Data.Earlier == "" || j.Data.Rules != 3 {
		t.Errorf("error %v, hash %q, rules %d", err, j.Model.InitSHA256, j.Data.Rules)
	}
	for override, want := range map[string]string{
		"model.kind=linear": "is a softmax model, but model.kind is linear",
		"data.hash.bits=4":  "different data.hash",
	} {
		if err := m.Apply(load(t, override)); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", override, err, want)
		}
	}
}

func TestCheckFeatures(t *testing.T) {
	was := []job.Feature{{Numeric: "size", Bins: 4}}
	if err := checkFeatures("m", was, []job.Feature{{Numeric: "age"}, {Numeric: "size", Bins: 4}}); err != nil {
		t.Errorf("a new feature: %v", err)
	}
	if err := checkFeatures("m", was, []job.Feature{{Numeric: "age"}, {Numeric: "size", Bins: 8}}); err == nil || !strings.Contains(err.Error(), "data.features[1]") {
		t.Errorf("different bins: %v", err)
	}
}
