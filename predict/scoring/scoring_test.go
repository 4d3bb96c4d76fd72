package scoring

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/format/columnar"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/predict"
	"parley/predict/offline"
)

// The models are described in model/testdata. homes reads size and city.
func open(t *testing.T, model, path string, keep ...string) (*offline.Dataset, *predict.Scorer) {
	t.Helper()
	m, err := predict.Open("../../model/testdata/" + model)
	if err != nil {
		t.Fatal(err)
	}
	d, err := offline.Reader{Warn: func(text string) { t.Log(text) }}.Open(t.Context(), m.Stored, offline.Input{Path: job.Location(path), Keep: keep})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d, m.Scorer
}

func file(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func write(t *testing.T, model, path string, o Options, keep ...string) (string, error) {
	t.Helper()
	d, m := open(t, model, path, keep...)
	var out bytes.Buffer
	_, err := Write(t.Context(), d, m, o, func(write func(io.Writer) error) error {
		out.Reset()
		return write(&out)
	})
	return out.String(), err
}

func mustWrite(t *testing.T, model, path string, o Options, keep ...string) string {
	t.Helper()
	text, err := write(t, model, path, o, keep...)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// homes returns the csv of three chunks. Only a late id has a leading zero, and only a late row is bad, so the guess is wrong.
func homes() string {
	var text strings.Builder
	text.WriteString("id,n,size,city\n")
	for i := range 17000 {
		id, size := fmt.Sprint(i), fmt.Sprint(i%90)
		switch i {
		case 9000:
			id = "007"
		case 16500:
			size = "large"
		}
		fmt.Fprintf(&text, "%s,%d,%s,Oslo\n", id, math.MaxInt64-i, size)
	}
	return text.String()
}

// readTable returns the types of a Parquet or Arrow file, and its columns as text.
func readTable(t *testing.T, format, data string) (types string, columns [][]string) {
	t.Helper()
	f, err := map[string]func(io.ReaderAt, int64, string) (*columnar.File, error){"parquet": columnar.OpenParquet, "arrow": columnar.OpenArrow}[format](strings.NewReader(data), int64(len(data)), "out")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var want []int
	for i, c := range f.Schema().Fields {
		exact, _ := columnar.ParseType(c.Type, c.Zone())
		types, want, columns = fmt.Sprint(types, c.Name, ":", exact, " "), append(want, i), append(columns, nil)
	}
	var b table.Batch
	for err = f.NextTable(&b, want); err == nil; err = f.NextTable(&b, want) {
		for i := range columns {
			for row := range b.Rows {
				columns[i] = append(columns[i], string(b.Columns[i].AppendText(nil, row)))
			}
		}
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return types, columns
}

func TestLateRowsDecideTheColumns(t *testing.T) {
	path := file(t, "homes.csv", homes())
	for _, format := range []string{"parquet", "arrow"} {
		types, c := readTable(t, format, mustWrite(t, "homes", path, Options{Format: format}, "id", "n"))
		if want := "id:string n:int64 prediction:float64 error:string "; types != want || len(c[0]) != 17000 {
			t.Fatalf("%s: %d rows of %s, want %s", format, len(c[0]), types, want)
		}
		for i := range c[0] {
			if bad := i == 16500; c[0][i] != map[bool]string{true: "007", false: fmt.Sprint(i)}[i == 9000] || c[1][i] != fmt.Sprint(math.MaxInt64-i) ||
				bad != strings.HasPrefix(c[3][i], "homes.csv:16502: size") || bad != (c[2][i] == "") || !bad && c[2][i] != c[2][i%90] {
				t.Fatalf("%s: row %d is %q", format, i, []string{c[0][i], c[1][i], c[2][i], c[3][i]})
			}
		}
	}
}

func TestInferredTypes(t *testing.T) {
	for want, columns := range map[string][]string{
		"int64":                 {"0 -5 9223372036854775807"},
		"float64":               {"1 2.50", "2.50 3.00 0.25", "3.0 2.5 0.25", "1.500000 2.000000", "1e-05 1.5E+30", "0.30000000000000004", "0.10000000000000001", "-0"},
		"bool":                  {"true False"},
		"date32":                {"2024-02-29 9999-12-31"},
		"timestamp[us]":         {"2024-01-01T10:00:00 2024-01-01T10:00:00.123456"},
		"timestamp[us, tz=UTC]": {"2024-01-01T10:00:00Z"},
		"string": {"", "1 007", "501.1 501.10", "2.100 2.10", "3 3.0", "+1", "12e3", "1. 2", ".5", "1 NA", "9223372036854775808", "9007199254740993 0.5", "0.12345678901234567890", "1e+999", "1e-999", "true 1", "2023-02-29",
			"2024-01-01T10:00:00+02:00", "2024-01-01T10:00:00.123456789", "2024-01-01 2024-01-01T10:00:00"},
	} {
		for _, cells := range columns {
			var c table.Column
			for _, cell := range strings.Fields(cells) {
				c.Start, c.Text = append(c.Start, uint32(len(c.Text))), append(c.Text, cell...)
				c.End = append(c.End, uint32(len(c.Text)))
			}
			k := inferredColumn("x", "parquet")
			if got := k.typeFor(k.observe(0, &c, c.Len())).String(); got != want {
				t.Errorf("%q is %s, want %s", cells, got, want)
			}
		}
	}
}

// TestTypesSurvive passes values through Parquet and Arrow, whose files are scored in turn.
func TestTypesSurvive(t *testing.T) {
	const line = `{"size":1,"city":"Oslo","u":18446744073709551615,"i":-128,"f":0.1,"dec":-12345678901234567890.12,"day":"1600-02-29","at":"2024-03-31T01:30:00.000000001Z","wall":"9999-12-31T23:59:59.999","b":true`
	types := map[string]string{"size": "int32", "city": "string", "u": "uint64", "i": "int8", "f": "float", "dec": "decimal(22,2)", "day": "date", "at": "timestamp[ns]", "wall": "timestamp[ms]", "b": "bool"}
	zones := map[string]string{"at": "Europe/Oslo", "wall": table.WallClock}
	var names []string
	var schema columnar.Schema
	rows := table.Batch{Rows: 2}
	for _, member := range strings.Split(line[1:], ",") {
		name, value, _ := strings.Cut(strings.ReplaceAll(member, `"`, ""), ":")
		exact, _ := columnar.ParseType(types[name], zones[name])
		names, schema.Fields = append(names, name), append(schema.Fields, field(name, exact))
		rows.Columns = append(rows.Columns, table.Column{Text: []byte(value), Start: []uint32{0, 0}, End: []uint32{uint32(len(value)), 0}, Missing: []bool{false, true}})
	}
	var first bytes.Buffer
	w, _ := columnar.NewArrowWriter(&first, schema)
	if err := w.Table(&rows); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	want, _ := readTable(t, "arrow", first.String())
	path := file(t, "0.arrow", first.String())
	for _, format := range []string{"parquet", "arrow"} {
		data := mustWrite(t, "homes", path, Options{Format: format}, names...)
		if got, _ := readTable(t, format, data); !strings.HasPrefix(got, want) || !strings.Contains(got, "at:timestamp[ns, tz=Europe/Oslo]") {
			t.Errorf("%s has %s, want %s", format, got, want)
		}
		path = file(t, "next."+format, data)
	}
	got := strings.Split(mustWrite(t, "homes", path, Options{Format: "jsonl"}, names...), "\n")
	if !strings.HasPrefix(got[0], line+`,"prediction":`) || strings.Count(got[1], "null") != len(names) {
		t.Errorf("got %s\nwant %s", got, line)
	}
}

func TestText(t *testing.T) {
	csv := file(t, "a.csv", "id,n,size,city\n\"a,\"\"b\",1,100.5,Oslo\n\"\",,?x,Oslo\n007,3,100.5,Oslo\n007,3,100.5,Oslo\n")
	p := strings.TrimSpace(mustWrite(t, "homes", file(t, "b.csv", "size,city\n100.5,Oslo\n"), Options{Format: Lines}))
	one := int64(1)
	for _, c := range []struct {
		path string
		o    Options
		want []string
	}{
		{csv, Options{Format: "csv"}, []string{"id,n,prediction,error", `"a,""b",1,P,`, `"",,,"a.csv:3: size`, "007,3,P,"}},
		{csv, Options{Format: "jsonl"}, []string{`{"id":"a,\"b","n":1,"prediction":P}`, `{"id":"","n":null,"prediction":null,"error":"a.csv:3: size`, `{"id":"007","n":3,"prediction":P}`}},
		{csv, Options{Format: Lines, JSON: true, MaxBadRows: &one}, []string{`{"prediction":P}`, `{"prediction":null,"error":"a.csv:3: size`}},
		{file(t, "a.jsonl", `{"id":"1","n":1.50,"size":100.5,"city":"Oslo"}`+"\n"+`{"id":1,"size":100.5,"city":"Oslo"}`), Options{Format: "jsonl"},
			[]string{`{"id":"1","n":1.50,"prediction":P}`, `{"id":1,"n":null,"prediction":P}`}},
	} {
		got := strings.Split(mustWrite(t, "homes", c.path, c.o, "id", "n"), "\n")
		for i, want := range c.want {
			if !strings.HasPrefix(got[i], strings.ReplaceAll(want, "P", p)) {
				t.Errorf("%s: got %s, want %s", c.o.Format, got[i], want)
			}
		}
	}
}

// TestContributionsAddUp: the terms of a linear model differ from its predictions by the same bias in all rows.
func TestContributionsAddUp(t *testing.T) {
	var biases []float64
	for line := range strings.Lines(mustWrite(t, "homes", file(t, "a.csv", "size,city\n900,Oslo\n80,Oslo\n-900,Oslo\n"), Options{Format: "jsonl", Explain: 3})) {
		var r struct {
			Prediction, Contribution_1, Contribution_2 float64
			Feature_1, Feature_2                       string
			Feature_3                                  *string
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil || math.Abs(r.Contribution_1) < math.Abs(r.Contribution_2) || r.Feature_3 != nil ||
			min(r.Feature_1, r.Feature_2) != "city=Oslo" || max(r.Feature_1, r.Feature_2) != "size" {
			t.Fatal(line, err)
		}
		biases = append(biases, r.Prediction-r.Contribution_1-r.Contribution_2)
	}
	if math.Abs(biases[0]-biases[1]) > 1e-3 || math.Abs(biases[0]-biases[2]) > 1e-3 {
		t.Errorf("biases %v", biases)
	}
}

func TestColumnsOfModels(t *testing.T) {
	half := 0.5
	for _, c := range []struct {
		model, name, rows string
		o                 Options
		want              string
	}{
		{"clicks", "a.svm", "0 1:1\n", Options{Threshold: &half, Probabilities: true}, "prediction:float64 class:int64 probability_0:float64 probability_1:float64 "},
		{"cities", "a.csv", "size,price\n1,2\n", Options{Explain: 1}, "prediction:string feature_1:string contribution_1:float32 "},
		{"news", "a.csv", "text\nrocket\n", Options{Vectors: true}, "topic_0:float32 topic_1:float32 "},
	} {
		c.o.Format = "parquet"
		got, _ := readTable(t, "parquet", mustWrite(t, c.model, file(t, c.name, c.rows), c.o))
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", c.model, diff)
		}
	}
}

func TestRejected(t *testing.T) {
	zero, half := int64(0), 0.5
	for _, c := range []struct {
		name, rows, keep string
		o                Options
		want             string
	}{
		{"a.csv", "Prediction,size,city\n1,2,Oslo\n", "Prediction", Options{}, "the output has a column of this name"},
		{"a.csv", "size,city\nx,Oslo\nx,Oslo\n1,Oslo\n", "city", Options{}, "more than 1 of the 3 rows are bad"},
		{"a.csv", "size,city\n1,Oslo\nx,Oslo\n", "city", Options{MaxBadRows: &zero}, "a.csv:3: size"},
		{"a.csv", "size,city\n1,Oslo\n", "city", Options{Threshold: &half}, "--threshold applies to binary classifiers"},
		{"a.jsonl", `{"size":1,"city":"Oslo","id":1}` + "\n" + `{"size":1,"city":"Oslo","id":{}}`, "id", Options{}, "a.jsonl:2: "},
	} {
		c.o.Format = "parquet"
		if _, err := write(t, "homes", file(t, c.name, c.rows), c.o, c.keep); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}

func TestChunksOfWideRowsAreSmall(t *testing.T) {
	wide := "id,size,city\n" + strings.Repeat(strings.Repeat("x", 50_000)+",1,Oslo\n", 1000)
	for _, narrow := range []int{0, 20_000} {
		d, m := open(t, "homes", file(t, "wide.csv", wide+strings.Repeat("x,1,Oslo\n", narrow)), "id")
		s, err := newScorer(d, m, Options{Format: "parquet"})
		if err != nil {
			t.Fatal(err)
		}
		if last := s.chunks[len(s.chunks)-1]; s.chunks[0].Rows > 600 || last.First+last.Rows != d.Rows {
			t.Errorf("with %d narrow rows: %v", narrow, s.chunks)
		}
	}
}
