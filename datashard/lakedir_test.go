package datashard

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// folder makes a folder of files, given as name, text, name, text, …
func folder(t *testing.T, files ...string) string {
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(dir, files[i])
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(files[i+1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestFolderOfHadoop reads what Spark and Hadoop leave: marks beside the data, parts
// without a byte, and a folder for the rows without a value.
func TestFolderOfHadoop(t *testing.T) {
	dir := folder(t, "_SUCCESS", "", "_committed_1", "{}", "n=7/part-0.csv", "y,x\n1,2\n", "n=7/part-1.csv", "", "n=__HIVE_DEFAULT_PARTITION__/part-0.csv", "y,x\n0,3\n")
	spec := feature.Spec{Label: &job.Label{Column: "y"}, Features: []job.Feature{{Numeric: "x", Scale: 1, Missing: "mean"}, {Numeric: "n", Scale: 1, Missing: "mean"}}}
	for _, path := range []string{dir, filepath.Join(dir, "*/*")} {
		d := openAs(t, Source{Path: path, Format: "csv", Spec: spec}, Options{})
		manifestOf(t, d)
		if diff := cmp.Diff(&batch.CSR{Labels: []float32{1, 0}, Offsets: []uint32{0, 2, 5}, Columns: []uint32{0, 1, 0, 1, 2}, Values: []float32{2, 7, 3, 7, 1}}, all(t, d)); diff != "" {
			t.Errorf("%s: %s", path, diff)
		}
	}
}

// TestManifestWithEmptyFiles uses a manifest of an earlier version, which counts _SUCCESS
// and parts without a byte among the files.
func TestManifestWithEmptyFiles(t *testing.T) {
	dir := folder(t, "_SUCCESS", "", "part-0.svm", "1 1:2\n", "part-1.svm", "", "part-2.svm", "0 1:3\n")
	d := openLegacy(t, dir, Options{})
	manifestOf(t, d)
	want, old := all(t, d), *d.last.Manifest()
	old.Files = []plan.File{{Path: "_SUCCESS"}, old.Files[0], {Path: "part-1.svm"}, old.Files[1]}
	old.Shards = append(plan.Shards(nil), old.Shards...)
	for i := range old.Shards {
		pieces := append([]plan.ShardPiece(nil), old.Shards[i].Pieces...)
		for k := range pieces {
			pieces[k].File = 1 + 2*pieces[k].File
		}
		old.Shards[i].Pieces = pieces
	}
	again := openLegacy(t, dir, Options{})
	if err := use(again, &old); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, all(t, again)); diff != "" {
		t.Error(diff)
	}
}
