package datashard

import (
	"bytes"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// numbersFile is a Parquet file of columns of numbers, given as name, two cells, name, … A cell
// that is NaN is missing.
func numbersFile(t *testing.T, columns ...any) string {
	t.Helper()
	var schema columnar.Schema
	b := &table.Batch{Rows: 2}
	for i := 0; i < len(columns); i += 2 {
		cells := columns[i+1].([]float64)
		schema.Fields = append(schema.Fields, columnar.Field{Name: columns[i].(string), Kind: table.Number, Type: "double"})
		b.Columns = append(b.Columns, table.Column{Kind: table.Number, Numbers: cells, Missing: []bool{math.IsNaN(cells[0]), math.IsNaN(cells[1])}})
	}
	var out bytes.Buffer
	w, err := columnar.NewParquetWriter(&out, schema)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Table(b); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// TestAppendedColumn reads parts of which the later ones have one column more: it is missing in
// the others.
func TestAppendedColumn(t *testing.T) {
	dir := folder(t, "part-0.parquet", numbersFile(t, "y", []float64{0, 1}, "x", []float64{5, 6}),
		"part-1.parquet", numbersFile(t, "new", []float64{3, 3}, "x", []float64{7, 8}, "y", []float64{0, 1}))
	missing := job.Feature{Numeric: "new", Scale: 1, Missing: "mean"}
	for name, features := range map[string][]job.Feature{"named": {{Numeric: "x", Scale: 1, Missing: "mean"}, missing}, "all": nil} {
		d := openAs(t, Source{Path: dir, Spec: feature.Spec{Label: &job.Label{Column: "y"}, Features: features, Rules: job.Rules}}, Options{})
		manifestOf(t, d)
		rows := all(t, d)
		if diff := cmp.Diff([]float32{5, 3, 1, 6, 3, 1, 7, 3, 8, 3}, rows.Values); diff != "" && name == "named" {
			t.Errorf("%s: %s", name, diff)
		}
		if rows.Rows() != 4 || !cmp.Equal(d.Schema().Columns(), []string{"y", "x", "new"}) {
			t.Errorf("%s: %d rows of %q", name, rows.Rows(), d.Schema().Columns())
		}
	}
}

// TestRenamedColumn refuses parts of which none has all columns.
func TestRenamedColumn(t *testing.T) {
	dir := folder(t, "a.parquet", numbersFile(t, "y", []float64{0, 1}, "x", []float64{5, 6}), "b.parquet", numbersFile(t, "y", []float64{0, 1}, "X", []float64{5, 6}))
	_, err := Open(t.Context(), Source{Path: dir, Spec: feature.Spec{Label: &job.Label{Column: "y"}}}, Options{})
	if want := `b.parquet: has no column "x", which ` + filepath.Join(dir, "a.parquet") + " has"; err == nil || !strings.Contains(err.Error(), want) {
		t.Error(err)
	}
}
