package location

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard/connector/objectstore"
)

func TestFindLosesNoRows(t *testing.T) {
	for _, c := range []struct {
		files   string // those that begin with 0 have no bytes
		refused string
		warns   bool
	}{
		{"a.parquet 0.parquet", "0.parquet: has 0 bytes", false},
		{"dt=1/a.arrow dt=2/0.feather", "0.feather: has 0 bytes", false},
		{"a.csv.gz 0.csv.gz", "0.csv.gz: has 0 bytes", false},
		{"a.csv 0.csv", "", false},
		{"a.parquet 000000_0 _SUCCESS", "", false},
		{"a.csv 2026/03/b.CSV.gz", "b.CSV.gz: give a glob", false},
		{"dt=1/a.csv old/b.csv", "/dt=*/*.csv, or move", false},
		{"a.csv notes/b.md", "", true},
		{"a.csv out/folds.csv out/report.json out/model/model.json", "", false},
	} {
		dir := t.TempDir()
		for name := range strings.FieldsSeq(c.files) {
			content := "x"
			if filepath.Base(name)[0] == '0' {
				content = ""
			}
			name = filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		found, err := Find(t.Context(), dir, nil, new(objectstore.Access))
		if (err != nil) != (c.refused != "") || err != nil && !strings.Contains(err.Error(), c.refused) {
			t.Errorf("%s: error %v, want %q", c.files, err, c.refused)
		}
		if (len(found.Skipped) > 0) != c.warns {
			t.Errorf("%s: warnings %v", c.files, found.Skipped)
		}
	}
}
