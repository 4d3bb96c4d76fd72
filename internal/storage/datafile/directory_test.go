package datafile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestBeside(t *testing.T) {
	for path, want := range map[string]bool{
		"part-0.csv": false, "day=1/part-0.csv": false, "_day=1/part-0.csv": false, "a_b$folder$.csv": false, "x_/y.csv": false,
		"_SUCCESS": true, "_committed_123": true, "_temporary/0/part-0.csv": true, "day=1/_SUCCESS": true, ".part-0.csv.crc": true,
		"day=1_$folder$": true, "sub_$folder$": true, "day=1/.x": true,
	} {
		if got := IsSidecar(path); got != want {
			t.Errorf("%s: %v", path, got)
		}
	}
}

// write makes files in a folder, each with its own name in it.
func write(t *testing.T, names ...string) string {
	dir := t.TempDir()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestList(t *testing.T) {
	dir := write(t, "_SUCCESS", "b.csv", "a.csv", ".a.csv.crc", "day=2/x.csv", "day=1/y.csv", "day=1/_SUCCESS", "other/z.csv", "metadata/notes.txt")
	got, _, err := listRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	for i := range got {
		got[i], _ = filepath.Rel(dir, got[i])
	}
	if diff := cmp.Diff([]string{"a.csv", "b.csv", "day=1/y.csv", "day=2/x.csv"}, got); diff != "" {
		t.Error(diff)
	}
}

// TestTablesAreRefused gives folders of tables, and parts of such folders.
func TestTablesAreRefused(t *testing.T) {
	for _, c := range []struct{ kind, records, folder string }{
		{"Delta", "t/_delta_log/00000000000000000000.json", "t"},
		{"Delta", "t/_delta_log/00000000000000000000.json", "t/city=Oslo/day=1"},
		{"Iceberg", "t/metadata/v1.metadata.json", "t"},
		{"Iceberg", "t/metadata/00006-abc.metadata.json", "t/data"},
		{"Hudi", "t/.hoodie/hoodie.properties", "t"},
	} {
		dir := write(t, c.records, c.folder+"/part-0.parquet")
		_, _, err := listRoot(filepath.Join(dir, c.folder))
		if err == nil || !strings.Contains(err.Error(), tableName(c.kind)) {
			t.Errorf("%s: %v", c.folder, err)
		}
		err = CheckFolders([]string{filepath.Join(dir, c.folder, "part-0.parquet")})
		if err == nil || !strings.Contains(err.Error(), tableName(c.kind)) {
			t.Errorf("%s/*: %v", c.folder, err)
		}
	}
	if dir := write(t, "t/_delta_log/0.json", "t/sub/part-0.csv"); CheckFolders([]string{filepath.Join(dir, "t/sub/part-0.csv")}) != nil {
		t.Error("a folder that is not of the table is refused")
	}
}

// tableName is how a message refers to a table of a format.
func tableName(format string) string {
	if format == "Hudi" {
		return "a Hudi table"
	}
	return "a table in the " + format + " format"
}
