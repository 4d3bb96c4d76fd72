package datashard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// namesOf returns the columns that the features of a manifest make.
func namesOf(t testing.TB, m *plan.Manifest) []string {
	t.Helper()
	f := new(feature.Transform)
	if err := json.Unmarshal(m.Transform, f); err != nil {
		t.Fatal(err)
	}
	return f.Layout().Names()
}

// written makes a table with a column x of some cells, and one of labels.
func written(cells ...string) string {
	var b strings.Builder
	b.WriteString("x;label\n")
	for i, cell := range cells {
		fmt.Fprintf(&b, "%s;%d\n", cell, i%2)
	}
	return b.String()
}

// TestStrayCells: a cell that is no number is a bad row, named with its place. If a job may
// set it aside, the features are those of the other rows.
func TestStrayCells(t *testing.T) {
	numbers := strings.Fields("1 2 3 4 5 6 7 8 9 10")
	with := append([]string{"4O"}, numbers...)
	path := write(t, "a.csv", written(with...)) + "/a.csv"
	spec := fitting.Spec{Rules: feature.Rules}
	_, err := openAs(t, Source{Path: job.Location(path), Format: "csv", Spec: spec}, Options{}).Describe(t.Context())
	if want := path + `:2: x "4O" is not a number: correct it,`; param.KindOf(err) != param.Invalid || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("%v\nwant %s", err, want)
	}
	spec.Quality = &job.Quality{MaxBadRows: 1}
	m := manifestOf(t, openAs(t, Source{Path: job.Location(path), Format: "csv", Spec: spec}, Options{}))
	clean := manifestOf(t, openAs(t, Source{Path: job.Location(write(t, "a.csv", written(numbers...)) + "/a.csv"), Format: "csv", Spec: spec}, Options{}))
	if string(m.Transform) != string(clean.Transform) || !cmp.Equal(m.Bad, []int64{0}) {
		t.Errorf("bad rows %v; the features are\n%s\nand those of the other rows\n%s", m.Bad, m.Transform, clean.Transform)
	}
}

// TestDataThatGoesWithOther is read as the training data is, whatever its own cells look
// like, and needs its label.
func TestDataThatGoesWithOther(t *testing.T) {
	dir := write(t, "train.csv", written(strings.Fields("1.200,5 1.300 400 5,5 6,5 7,5 8,5 9,5")...), "test.csv", written("1.200", "NA"),
		"bare.csv", "x;Label\n1;0\n", "stray.csv", written("5,5", "?!"))
	spec := fitting.Spec{Rules: feature.Rules}
	as := func(name string) *Scanner {
		return openAs(t, Source{Path: job.Location(dir + "/" + name), Format: "csv", Spec: spec}, Options{})
	}
	train := manifestOf(t, as("train.csv"))
	d := as("test.csv")
	if _, err := d.DescribeAs(t.Context(), train); err != nil {
		t.Fatal(err)
	}
	rows := loadAll(t, d)[0]
	var f struct {
		Blocks []struct{ Mean, Deviation float64 }
	}
	if err := json.Unmarshal(train.Transform, &f); err != nil {
		t.Fatal(err)
	}
	want := float32((1200 - f.Blocks[0].Mean) / f.Blocks[0].Deviation)
	if len(rows.Values) != 1 || rows.Values[0] != want {
		t.Errorf("1.200 and a missing number are %v, not %v", rows.Values, want)
	}
	for name, want := range map[string]string{
		"bare.csv":  `has no column "label", which is the label in the training data`,
		"stray.csv": `stray.csv:3: x "?!" is not a number in the format of its column, such as 1.234,5`,
	} {
		if _, err := as(name).DescribeAs(t.Context(), train); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}

// typedFile writes a Parquet file with numbers, codes as text, times and labels.
func typedFile(t testing.TB, rows int) string {
	t.Helper()
	var out bytes.Buffer
	fields := []columnar.Field{{Name: "n", Kind: table.Number}, {Name: "code", Kind: table.Text}, {Name: "at", Kind: table.Time}, {Name: "LABEL", Kind: table.Number}}
	w, err := columnar.NewParquetWriter(&out, columnar.Schema{Fields: fields})
	if err != nil {
		t.Fatal(err)
	}
	b := table.Batch{Rows: rows, Columns: []table.Column{{Kind: table.Number}, {Text: []byte("02002")}, {Kind: table.Time}, {Kind: table.Number}}}
	for i := range rows {
		n := float64(i % 5)
		if i%5 == 3 {
			n = math.NaN()
		}
		b.Columns[0].Numbers = append(b.Columns[0].Numbers, n)
		start := uint32(i % 3) // 02, 20 and 002 or so
		b.Columns[1].Start, b.Columns[1].End = append(b.Columns[1].Start, start), append(b.Columns[1].End, start+2)
		b.Columns[2].Times = append(b.Columns[2].Times, int64(i)*86400e9)
		b.Columns[3].Numbers = append(b.Columns[3].Numbers, float64(i%2))
	}
	if err := w.Table(&b); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return write(t, "a.parquet", out.String()) + "/a.parquet"
}

// TestTypedColumns: what the schema of a file says of a column holds.
func TestTypedColumns(t *testing.T) {
	path := typedFile(t, 30)
	spec := fitting.Spec{Rules: feature.Rules}
	m := manifestOf(t, openAs(t, Source{Path: job.Location(path), Format: "parquet", Spec: spec}, Options{}))
	want := []string{"n", "n missing", "code=00", "code=02", "code=20", "at.weekday=0", "at.weekday=1", "at.weekday=2", "at.weekday=3", "at.weekday=4", "at.weekday=5", "at.weekday=6", "at.trend"}
	if diff := cmp.Diff(want, namesOf(t, m)); diff != "" || m.Label != "LABEL" {
		t.Errorf("label %s, %s", m.Label, diff)
	}
	spec.Features = []job.Feature{{Ignore: "code"}, {Ignore: "at"}}
	m = manifestOf(t, openAs(t, Source{Path: job.Location(path), Format: "parquet", Spec: spec}, Options{}))
	if diff := cmp.Diff(want[:2], namesOf(t, m)); diff != "" {
		t.Errorf("with columns that are ignored: %s", diff)
	}
}

// TestThousands: where commas stand between cells, one in a number stands between thousands.
// Elsewhere 1,234 is two numbers, and nobody guesses.
func TestThousands(t *testing.T) {
	dir := write(t, "a.csv", "x,label\n\"1,234\",0\n\"2,345\",1\n\"4,567\",1\n", "b.csv", "x;label\n1,234;0\n2,345;1\n4,567;1\n")
	spec := fitting.Spec{Rules: feature.Rules}
	m := manifestOf(t, openAs(t, Source{Path: job.Location(dir + "/a.csv"), Format: "csv", Spec: spec}, Options{}))
	if want := `"mean":2715.33`; !strings.Contains(string(m.Transform), want) {
		t.Errorf("no %s in %s", want, m.Transform)
	}
	_, err := openAs(t, Source{Path: job.Location(dir + "/b.csv"), Format: "csv", Spec: spec}, Options{}).Describe(t.Context())
	if err == nil || !strings.Contains(err.Error(), "set data.read={x: point} or data.read={x: comma}") {
		t.Errorf("%v", err)
	}
	spec.Read = map[string]cell.Reading{"x": cell.CommaNumber}
	m = manifestOf(t, openAs(t, Source{Path: job.Location(dir + "/b.csv"), Format: "csv", Spec: spec}, Options{}))
	if want := `"mean":2.71533`; !strings.Contains(string(m.Transform), want) {
		t.Errorf("no %s in %s", want, m.Transform)
	}
}

func TestCodesOfFormattedNumbers(t *testing.T) {
	for _, format := range []string{"%d", "%d eur", "%d,0", "%d%%", "%d €"} {
		var cells []string
		for i := range 200 {
			cells = append(cells, fmt.Sprintf(format, []int{10 + i, 300 + i, 600 + i, -999}[i%4]))
		}
		source := Source{Path: job.Location(write(t, "a.csv", written(cells...))), Spec: fitting.Spec{Rules: feature.Rules}}
		m := manifestOf(t, openAs(t, source, Options{}))
		if m.Findings == nil || !cmp.Equal(m.Findings.MissingCodes["x"], []float64{-999}) || len(m.Warnings) > 0 {
			t.Errorf("%s: the findings are %v, and the warnings %v", cells[3], m.Findings, m.Warnings)
		}
	}
}
