package main

import (
	"strings"
	"testing"
)

func TestChooseFormat(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		command, out, format, keep string
		want                       string // the format, or a part of the error
	}{
		{"transform", "v.npy", "", "", "npy"},
		{"transform", "s3://bucket/V.NPY", "", "", "npy"},
		{"transform", "", "npy", "", "npy"},
		{"transform", "v.npy/", "", "", "parquet"},
		{"transform", "v.bin", "", "", "lines"},
		{"transform", "v.tsv", "", "", "lines"},
		{"transform", "v.npz", "csv", "", "csv"},
		{"transform", "v.npz", "", "", "cannot write .npz files"},
		{"transform", "v.npy", "", "id", "holds only the vectors"},
		{"transform", "v.npy", "csv", "", "contradicts the extension"},
		{"transform", "v.npy.gz", "", "", "can be compressed"},
		{"transform", "parts/", "npy", "", "is a single file"},
		{"predict", "p.npy", "", "", "cannot write .npy files"},
		{"predict", "p.xlsx", "", "id", "cannot write .xlsx files"},
		{"predict", "", "npy", "", "the formats are"},
		{"predict", "p.csv.gz", "", "id", "csv"},
	} {
		f := scoreFlags{out: c.out}
		f.Vectors = c.command == "transform"
		f.Format = c.format
		f.rows.Keep = strings.Fields(c.keep)
		err := f.chooseFormat()
		if err == nil && f.Format != c.want || err != nil && !(strings.Contains(c.want, " ") && strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: format %s, error %v", c, f.Format, err)
		}
	}
}
