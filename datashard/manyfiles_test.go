package datashard

import (
	"os"
	"testing"

	"parley/datashard/format/decoder"
	"parley/datashard/format/fileheader"
	"parley/internal/job"
	"parley/internal/plan"
)

// TestFilesShareTheirHeader: a header for each of thousands of small files would take more memory than their rows.
func TestFilesShareTheirHeader(t *testing.T) {
	d, err := Start(t.Context(), Source{Path: job.Location(listFiles(t, "parquet", listRows(4), 2)), Spec: listSpec()}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	var headers [2]*fileheader.Header
	for i := range headers {
		s, err := d.splits.open(t.Context(), plan.SplitID{File: i, Parts: 1})
		if err != nil {
			t.Fatal(err)
		}
		headers[i] = s.Header
	}
	if headers[0] != headers[1] {
		t.Error("two files with one schema have a header each")
	}
}

func TestManyTextFilesAreNotKeptOpen(t *testing.T) {
	rows, spec := listRows(decoder.MaxOpenSplits+10), listSpec(job.Feature{Numeric: "e"})
	many := openAs(t, Source{Path: job.Location(listFiles(t, "jsonl", rows, 1)), Spec: spec}, Options{})
	one := openAs(t, Source{Path: job.Location(listFiles(t, "jsonl", rows, len(rows))), Spec: spec}, Options{})
	if a, b := manifestOf(t, many), manifestOf(t, one); a.SHA256 != b.SHA256 || string(a.Transform) != string(b.Transform) {
		t.Error("many files give other rows than one")
	}
	if _, open := dataOf(many, len(rows)-1).At.(*os.File); open {
		t.Error("the last file is still open")
	}
}
