package datashard

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature/fitting"
	"parley/internal/job"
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
	spec := fitting.Spec{Label: &job.Label{Column: "y"}, Features: []job.Feature{{Numeric: "x", Scale: 1, Missing: "mean"}, {Numeric: "n", Scale: 1, Missing: "mean"}}}
	for _, path := range []string{dir, filepath.Join(dir, "*/*")} {
		d := openAs(t, Source{Path: job.Location(path), Format: "csv", Spec: spec}, Options{})
		manifestOf(t, d)
		if diff := cmp.Diff(&batch.CSR{Labels: []float32{1, 0}, Offsets: []uint32{0, 2, 5}, Columns: []uint32{0, 1, 0, 1, 2}, Values: []float32{2, 7, 3, 7, 1}}, all(t, d)); diff != "" {
			t.Errorf("%s: %s", path, diff)
		}
	}
}
