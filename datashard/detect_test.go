package datashard

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/rows/batch"
)

// TestFirstBytesTell reads files whose names do not say how they are written.
func TestFirstBytesTell(t *testing.T) {
	spec := fitting.Spec{Label: &job.Label{Column: "y"}, Features: []job.Feature{{Numeric: "x", Scale: 1, Missing: "mean"}}}
	lines, table := `{"y":1,"x":2}`+"\n"+`{"y":0,"x":3}`+"\n", "y,x\n1,2\n0,3\n"
	for _, c := range []struct{ name, text, format string }{
		{"rows.data", lines, ""},
		{"rows.json", lines, ""},
		{"part-00000", gzipped(lines), ""},
		{"part-00000", zstdded(lines), ""},
		{"rows.csv", gzipped(table), "csv"},
		{"rows.csv", zstdded(table), ""},
		{"rows.csv.gz", gzipped("y,x\n") + gzipped("1,2\n") + gzipped("0,3\n"), ""},
	} {
		dir := folder(t, c.name, c.text)
		for _, path := range []string{dir, filepath.Join(dir, c.name)} {
			d := openAs(t, Source{Path: job.Location(path), Format: c.format, Spec: spec}, Options{})
			manifestOf(t, d)
			if diff := cmp.Diff(&batch.CSR{Labels: []float32{1, 0}, Offsets: []uint32{0, 1, 2}, Columns: []uint32{0, 0}, Values: []float32{2, 3}}, all(t, d)); diff != "" {
				t.Errorf("%s: %s", c.name, diff)
			}
		}
	}
}

// TestForeignFilesAreNamed refuses files of other programs by what they are.
func TestForeignFilesAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"ORC\x0A\x04\x08\x01":                   "is an ORC file, which cannot be read: convert it to Parquet",
		"Obj\x01\x04\x14avro.codec":             "is an Avro file",
		"SQLite format 3\x00\x10":               "is a SQLite database",
		"PK\x03\x04\x14\x00[Content_Types].xml": "is an Excel workbook",
		"PK\x03\x04\x14\x00rows.csv":            "is a zip archive",
		"\x80\x04\x95\x10\x00":                  "is a Python pickle",
		gzipped("RDX3\nX\n\x00\x00\x00\x03"):    "is an R data file",
		"<!DOCTYPE html><html>":                 "is a web page",
	} {
		dir := folder(t, "rows", text)
		for _, format := range []string{"", "csv", "parquet"} {
			_, err := Open(t.Context(), Source{Path: job.Location(dir), Format: format, Spec: label(numberX)}, Options{})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q as %q: %v", text[:3], format, err)
			}
		}
	}
}

// TestLettersAreText reads text that begins with the letters of another format.
func TestLettersAreText(t *testing.T) {
	for _, name := range []string{"ORC", "PAR1", "RDX", "BZh9"} {
		dir := folder(t, "rows.csv", name+",y\n5,1\n6,0\n")
		spec := fitting.Spec{Label: &job.Label{Column: "y"}, Features: []job.Feature{{Numeric: name, Scale: 1, Missing: "mean"}}}
		d := openAs(t, Source{Path: job.Location(dir), Spec: spec}, Options{})
		manifestOf(t, d)
		if diff := cmp.Diff([]float32{5, 6}, all(t, d).Values); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
