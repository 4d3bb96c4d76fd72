package sql

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

var update = flag.Bool("update", false, "rewrite the statements in testdata; check them with experiments/scoring")

// fitted saves a logistic model whose features are fitted to rows, the first of which has the names. Weight
// j is j/4, and the bias -1.
func fitted(t *testing.T, spec fitting.Spec, rows ...[]string) *artifact.Model {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	spec.Rules = feature.Rules
	p, err := fitting.Compile(spec, rows[0], false)
	must(err)
	b := table.Batch{Rows: len(rows) - 1}
	for _, i := range p.Want() {
		var c table.Column
		for _, row := range rows[1:] {
			c.Start, c.Text = append(c.Start, uint32(len(c.Text))), append(c.Text, row[i]...)
			c.End, c.Missing = append(c.End, uint32(len(c.Text))), append(c.Missing, row[i] == "")
		}
		b.Columns = append(b.Columns, c)
	}
	fit := p.NewFit()
	fit.Add(&b, fitting.BatchOrigin{})
	transform, err := fit.Finish()
	must(err)
	text, err := transform.MarshalJSON()
	must(err)
	values := []float32{-1}
	for j := range transform.Columns() {
		values = append(values, float32(j)/4)
	}
	m := &artifact.Model{Kind: "logistic", Job: json.RawMessage("{}"), Columns: transform.Columns(), Labels: []float32{0, 1}, Threshold: new(0.3),
		Tensors: []artifact.Tensor{{Name: "bias", DType: artifact.Float32, Shape: []int64{1}}, {Name: "weights", DType: artifact.Float32, Shape: []int64{transform.Columns()}}}}
	m, err = artifact.Save(t.TempDir(), m, map[string][]byte{artifact.TransformFile: text}, func(w *artifact.Writer) error { return w.Float32(values) }, false)
	must(err)
	return m
}

func TestStatements(t *testing.T) {
	m := fitted(t, fitting.Spec{Features: []job.Feature{
		{Numeric: `a"b`, Scale: 1, Transform: []string{"log", "standardize"}}, {Numeric: `a"b`, Scale: 1, Bins: 2},
		{Category: "city"}, {Time: "at", Parts: []string{"weekday"}}, {Cross: []string{"city", "at.weekday"}}}},
		[]string{`a"b`, "city", "at"}, []string{"1", "O'Hare", "2024-01-01"}, []string{"2.5", `c\d`, "2024-01-02 07:05"}, []string{"", "7", ""})
	checkStatements(t, m, "")
}

func TestHashedStatements(t *testing.T) {
	features := []job.Feature{{Numeric: "x", Scale: 1}, {Category: "a"}, {Cross: []string{"a", "b"}}}
	m := fitted(t, fitting.Spec{Features: features, Hash: &job.Hash{Bits: 3}}, []string{"x", "a", "b"}, []string{"1", "p", "q"}, []string{"2", "r", "s"})
	checkStatements(t, m, "hashed-")
}

func checkStatements(t *testing.T, m *artifact.Model, prefix string) {
	t.Helper()
	for _, dialect := range Dialects {
		var got strings.Builder
		if err := Write(&got, m, Options{Table: "shop.order", Dialect: dialect}); err != nil {
			t.Fatal(err)
		}
		path := "testdata/" + prefix + dialect + ".sql"
		if *update {
			if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if diff := cmp.Diff(string(want), got.String()); diff != "" {
			t.Errorf("%s: %v -want +got:\n%s", path, err, diff)
		}
	}
}

func TestBooleanColumnsKeepTheirCategories(t *testing.T) {
	m := fitted(t, fitting.Spec{Features: []job.Feature{{Category: "a"}}}, []string{"a"}, []string{"Yes"}, []string{"no"}, []string{"N"})
	var got strings.Builder
	if err := Write(&got, m, Options{}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`= 'boolean' AS _parley2`, `_parley2 AND _parley1 = 'true' THEN 'Yes'`, `(_parley2 AND _parley3 = 'false') AS`} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("no %s in:\n%s", want, &got)
		}
	}
}

func TestRefusals(t *testing.T) {
	long := strings.Repeat("n", 63)
	categories := func(names ...string) (all []job.Feature) {
		for _, name := range names {
			all = append(all, job.Feature{Category: name})
		}
		return all
	}
	for _, c := range []struct {
		spec          fitting.Spec
		dialect, want string
	}{
		{fitting.Spec{Text: &job.Text{Field: []string{"a"}, Stop: job.StopWords{Language: "none"}, Weight: "count", IDF: "smooth", MinDF: 1, MaxDF: 1}}, "", "the text features of a"},
		{fitting.Spec{Features: categories("a", "A")}, "duckdb", `cannot tell the columns "a" and "A" apart`},
		{fitting.Spec{Features: categories(long+"1", long+"2")}, "postgres", "only 63 bytes"},
		{fitting.Spec{Features: categories("a")}, "oracle", "choose one of duckdb, postgres"},
	} {
		var out strings.Builder
		err := Write(&out, fitted(t, c.spec, []string{"a", "A", long + "1", long + "2"}, []string{"one", "two", "three", "four"}), Options{Dialect: c.dialect})
		if param.KindOf(err) != param.Invalid || !strings.Contains(fmt.Sprint(err), c.want) || out.Len() > 0 {
			t.Errorf("got %v after %d bytes, want %s", err, out.Len(), c.want)
		}
	}
}

func TestTableName(t *testing.T) {
	for name, want := range map[string]string{"": "input", "a.B c": `"a"."B c"`, `"a.b".c`: `"a.b"."c"`, `it"s`: `"it""s"`, "a..b": `"a..b"`} {
		if got := tableName(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestJoinIsShallow(t *testing.T) {
	terms := make([]term, 5000)
	for i := range terms {
		terms[i] = term{"x", i % 3}
	}
	sum := join("+", terms)
	for group := range strings.SplitSeq(sum.text, ")") {
		if strings.Count(group, "+") > 32 {
			t.Fatalf("%d terms in a row", strings.Count(group, "+"))
		}
	}
	if strings.Count(sum.text, "x") != len(terms) || sum.stage != 2 {
		t.Errorf("%d terms of stage %d", strings.Count(sum.text, "x"), sum.stage)
	}
}
