package convert

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard"
	"parley/internal/job"
)

// TestSample reads files of pyarrow, pandas, Polars, DuckDB and Spark. Those of a folder must give
// its cells.csv, which experiments/readers has compared with what was written, cell by cell.
func TestSample(t *testing.T) {
	paths, err := filepath.Glob("testdata/sample/*/*-*")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no files: %v", err)
	}
	for _, path := range paths {
		want, err := os.ReadFile(filepath.Join(filepath.Dir(path), "cells.csv"))
		if err != nil {
			t.Fatal(err)
		}
		header, _, _ := strings.Cut(string(want), "\n")
		_, got, err := run(t, datashard.Source{Path: job.Location(path), Select: strings.Split(header, ",")}, "cells.csv", Options{})
		if err != nil {
			t.Error(err)
		} else if got != string(want) {
			t.Errorf("%s (-want +got)\n%s", path, cmp.Diff(string(want), got))
		}
	}
}
