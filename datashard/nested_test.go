package datashard

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"parley/internal/job"
)

func TestSkippedDirectoriesAreReported(t *testing.T) {
	dir, rows := t.TempDir(), &fstest.MapFile{Data: []byte("1 1:1\n")}
	if err := os.CopyFS(dir, fstest.MapFS{"a.svm": rows, "2026/07/b.md": rows, "empty/_SUCCESS": rows}); err != nil {
		t.Fatal(err)
	}
	d, err := Start(t.Context(), Source{Path: job.Location(dir)}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	m, err := d.Scan(t.Context())
	if err != nil || m.Manifest.Rows != 1 || len(m.Manifest.Warnings) != 1 || !strings.Contains(m.Manifest.Warnings[0].Message, "(1, such as "+dir+"/2026)") {
		t.Errorf("got %+v and %v", m, err)
	}
}
