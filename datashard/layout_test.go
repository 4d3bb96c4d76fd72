package datashard

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/format/columnar"
	"parley/datashard/rawfile"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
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
		d := openAs(t, Source{Path: job.Location(dir), Spec: fitting.Spec{Label: &job.Label{Column: "y"}, Features: features, Rules: job.Rules}}, Options{})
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

// TestRenamedColumn refuses parts that share only half of their columns.
func TestRenamedColumn(t *testing.T) {
	dir := folder(t, "a.parquet", numbersFile(t, "y", []float64{0, 1}, "x", []float64{5, 6}), "b.parquet", numbersFile(t, "y", []float64{0, 1}, "z", []float64{5, 6}))
	_, err := Open(t.Context(), Source{Path: job.Location(dir), Spec: fitting.Spec{Label: &job.Label{Column: "y"}}}, Options{})
	if want := `b.parquet: has no column "x", which ` + filepath.Join(dir, "a.parquet") + " has"; err == nil || !strings.Contains(err.Error(), want) {
		t.Error(err)
	}
}

// TestColumnsByName reads files whose columns were added, dropped, reordered or written in another case.
func TestColumnsByName(t *testing.T) {
	ones, twos := []float64{1, 1}, []float64{2, 2}
	for _, c := range []struct {
		first, second []string
		want          string // the columns, and a row of each file
		lacks         string // the file that the warning names
	}{
		{[]string{"y", "x"}, []string{"fee", "y", "x"}, "y,x,fee 1,1, 2,2,2", "a"},
		{[]string{"y", "fee", "x"}, []string{"x", "y"}, "y,fee,x 1,1,1 2,,2", "b"},
		{[]string{"y", "x", "old"}, []string{"y", "x", "fee"}, "y,x,old,fee 1,1,1, 2,2,,2", "b"},
		{[]string{"y", "fee"}, []string{"Fee", "Y"}, "y,fee 1,1 2,2", ""},
		{[]string{"y", "x", "X"}, []string{"y", "X"}, "y,x,X 1,1,1 2,,2", "b"},
	} {
		for _, format := range []string{"csv", "parquet"} {
			file := func(names []string, cells []float64) string {
				var columns []any
				for _, name := range names {
					columns = append(columns, name, cells)
				}
				if format == "parquet" {
					return numbersFile(t, columns...)
				}
				row := strings.Repeat(fmt.Sprint(",", cells[0]), len(names))[1:] + "\n"
				return strings.Join(names, ",") + "\n" + row + row
			}
			dir := write(t, "a."+format, file(c.first, ones), "b."+format, file(c.second, twos))
			d := openAs(t, Source{Path: job.Location(dir), Format: format, Spec: fitting.Spec{Rules: job.Rules}}, Options{})
			m, names := manifestOf(t, d), d.Schema().Columns()
			var rows []string
			err := d.last.Cells(t.Context(), table.FirstColumns(len(names)), func(b *table.Batch, _ int64) error {
				b.Expand()
				for row := range b.Rows {
					cells := make([]string, len(names))
					for i := range cells {
						if column := &b.Columns[i]; !column.IsMissing(row) {
							cells[i] = string(column.AppendText(nil, row))
						}
					}
					rows = append(rows, strings.Join(cells, ","))
				}
				return nil
			})
			if got := strings.Join(names, ",") + " " + strings.Join(slices.Compact(rows), " "); err != nil || got != c.want {
				t.Errorf("%s: got %s, %v, want %s", format, got, err, c.want)
			}
			for _, warnings := range [][]param.Warning{m.Warnings, d.Warnings()} {
				text := fmt.Sprint(warnings)
				if c.lacks == "" && len(warnings) > 0 || c.lacks != "" && !strings.Contains(text, c.lacks+"."+format+": lacks") {
					t.Errorf("%s, %s: warnings %s", format, c.want, text)
				}
			}
		}
	}
}

// TestAddedColumnKeepsItsType: strings of digits are categories, also if the first file lacks their column. Models of
// earlier rules have inferred its type, and must go on doing so.
func TestAddedColumnKeepsItsType(t *testing.T) {
	typed, err := os.ReadFile(typedFile(t, 6))
	if err != nil {
		t.Fatal(err)
	}
	cells := []float64{0, 1}
	dir := write(t, "a.parquet", numbersFile(t, "n", cells, "at", cells, "LABEL", cells), "b.parquet", string(typed))
	for rules, want := range map[compat.DataRules]cell.Reading{7: cell.Undecided, job.Rules: cell.AsCategory} {
		d := openAs(t, Source{Path: job.Location(dir), Format: "parquet", Spec: fitting.Spec{Rules: rules}}, Options{})
		kinds := manifestOf(t, d).Kinds
		if kinds["code"] != string(want) || kinds["at"] != string(cell.Undecided) { // the files disagree about at
			t.Errorf("rules %d: %q", rules, kinds)
		}
	}
}

// TestFilterOnAddedColumn: the rows of a file that lacks the column of a condition do not meet it.
func TestFilterOnAddedColumn(t *testing.T) {
	dir := write(t, "a.csv", "c,y\na,1\n", "b.csv", "c,y,fee\nb,1,5\nc,0,1\n")
	if got := cellsOf(t, Source{Path: job.Location(dir), Format: "csv", Where: "fee > 2"}, rawfile.DefaultLimits); !slices.Equal(got, []string{"b"}) {
		t.Errorf("%q", got)
	}
}
