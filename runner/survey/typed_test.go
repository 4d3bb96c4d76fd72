package survey

import (
	"path/filepath"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/datashard"
	"parley/internal/job"
)

// TestTypedFiles looks at Parquet files without rows, and with columns of types that are not
// read.
func TestTypedFiles(t *testing.T) {
	type row struct {
		Age  int64  `parquet:"age"`
		Tags []bool `parquet:"tags,optional,list"`
	}
	path := filepath.Join(t.TempDir(), "rows.parquet")
	for _, c := range []struct {
		rows []row
		tags Column
	}{
		{nil, Column{Name: "tags", Type: Empty}},
		{[]row{{1, []bool{true}}, {2, nil}, {3, []bool{false, true}}},
			Column{Name: "tags", Type: Unread, Values: 2, Missing: 1}},
	} {
		if err := parquet.WriteFile(path, c.rows); err != nil {
			t.Fatal(err)
		}
		s, err := new(Profiler).Profile(t.Context(), datashard.Source{Path: job.Location(path)}, datashard.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if s.Rows != int64(len(c.rows)) || len(s.Columns) != 2 {
			t.Fatalf("%d rows and %d columns, want %d and 2", s.Rows, len(s.Columns), len(c.rows))
		}
		if got := s.Columns[1]; got.Name != c.tags.Name || got.Type != c.tags.Type || got.Values != c.tags.Values || got.Missing != c.tags.Missing {
			t.Errorf("got %+v, want %+v", got, c.tags)
		}
	}
}
