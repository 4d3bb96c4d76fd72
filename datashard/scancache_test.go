package datashard

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/location"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// TestScanOnce: files that have not changed are not read again, and any change of them or of
// what is made of them shows.
func TestScanOnce(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("files have no stamps here")
	}
	dir := write(t, "a", generate(300, 4), "b", generate(20, 5))
	kept := &disk{blocks: map[string]*batch.CSR{}, texts: map[string][]byte{}}
	options := Options{Blocks: kept}
	scan := func(options Options) *plan.Manifest {
		t.Helper()
		m, err := open(t, dir, options).Scan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return m.Manifest
	}
	want := scan(options)
	if diff := cmp.Diff(scan(options), want); diff != "" || len(kept.texts) != 2 {
		t.Fatalf("%d texts, %s", len(kept.texts), diff)
	}
	for key := range kept.texts { // which shows whether it was taken
		var other unitScan
		if err := json.Unmarshal(kept.texts[key], &other); err != nil {
			t.Fatal(err)
		}
		other.Splits[0].Hash++
		kept.texts[key], _ = json.Marshal(&other)
	}
	if m := scan(options); m.SHA256 == want.SHA256 {
		t.Error("the files were read again")
	}
	if m, err := openAs(t, Source{Path: job.Location(dir), Spec: fitting.Spec{Hash: &job.Hash{Bits: 9}}}, options).Scan(t.Context()); err != nil || m.Manifest.SHA256 != want.SHA256 {
		t.Errorf("with other settings: %v, %v", m, err)
	}
	for key := range kept.texts {
		kept.texts[key] = []byte(`{"Rows":1}`)
	}
	if diff := cmp.Diff(scan(options), want); diff != "" {
		t.Errorf("what fits no files was taken: %s", diff)
	}

	clear(kept.texts)
	scan(options)
	path := filepath.Join(dir, "b")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	changed := strings.Replace(string(text), "1", "2", 1)
	for { // the same size and time of writing, and another time of change when the clock has gone on
		if err := os.WriteFile(path, []byte(changed), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, info.ModTime(), info.ModTime()); err != nil {
			t.Fatal(err)
		}
		if now, err := os.Stat(path); err != nil || location.StampOf(now) != location.StampOf(info) {
			break
		}
	}
	if got, fresh := scan(options), scan(Options{}); got.SHA256 == want.SHA256 || got.SHA256 != fresh.SHA256 {
		t.Error("a change of a file does not show")
	}
}
