package crossval

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
)

func TestMerge(t *testing.T) {
	files := func(texts ...string) (paths []string) {
		for _, text := range texts {
			paths = append(paths, write(t, "fold.csv", text))
		}
		return paths
	}
	// Rows are ordered as numbers, and a row that several folds share keeps the order of the folds.
	var out strings.Builder
	must(t, Merge(&out, files("row,x\n2,a\n10,\"b,\nc\"\n", "row,x\n", "row,x\n1,d\n2,e\n9,f\n5000000000,g\n")))
	same(t, "the merged file", out.String(), "row,x\n1,d\n2,a\n2,e\n9,f\n10,\"b,\nc\"\n5000000000,g\n")

	const good = "row,x\n1,a\n"
	for text, fault := range map[string]string{
		"":                 "EOF",
		"row,x,y\n2,a,b\n": "wrong number of fields",
		"row,x\n2,a\n3\n":  "wrong number of fields",
		"row,x\ntwo,a\n":   "invalid syntax",
		good + "two,a\n":   "invalid syntax",
	} {
		wantError(t, Merge(io.Discard, files(good, text)), fault)
	}
	wantError(t, Merge(io.Discard, append(files(good), filepath.Join(t.TempDir(), "missing"))), "missing")
	_, closed := io.Pipe()
	closed.Close()
	wantError(t, Merge(closed, files(good)), "closed pipe")
}
