package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/report/comparison"
)

// A version may have only the files of its model, and a report.
func TestRunsOfVersions(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../test/process/testdata/0.6.0/linear")); err != nil {
		t.Fatal(err)
	}
	report := `{"window": {"key": "dt", "first": "1", "last": "5"}, "publication": {"published": false}}`
	if err := os.WriteFile(filepath.Join(dir, artifact.ReportFile), []byte(report), 0o644); err != nil {
		t.Fatal(err)
	}
	run, err := readRun(dir)
	if err != nil {
		t.Fatal(err)
	}
	if run.Settings["model.kind"] == nil {
		t.Errorf("the settings are %s", run.Settings)
	}
	var table strings.Builder
	if err := printRuns(&table, []*comparison.Run{run}); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(table.String()), " ")
	if !strings.HasSuffix(text, "window dt=1..5 version rejected") {
		t.Error(table.String())
	}
}
