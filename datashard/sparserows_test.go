package datashard

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/google/go-cmp/cmp"

	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/rows/batch"
)

// matrixStream returns an Arrow stream of rows with three columns, which are given as JSON.
func matrixStream(t *testing.T, dense bool, rows string) string {
	fields := []arrow.Field{{Name: "label", Type: arrow.PrimitiveTypes.Float64}, {Name: "weight", Type: arrow.PrimitiveTypes.Float32},
		{Name: "values", Type: arrow.FixedSizeListOf(3, arrow.PrimitiveTypes.Float32)}}
	if !dense {
		fields[2].Type = arrow.ListOf(arrow.PrimitiveTypes.Float32)
		fields = append(fields, arrow.Field{Name: "indices", Type: arrow.ListOf(arrow.PrimitiveTypes.Uint32)})
	}
	schema := arrow.NewSchema(fields, new(arrow.MetadataFrom(map[string]string{"parley.columns": "3", "parley.zero_based": "false"})))
	record, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(rows))
	if err != nil {
		t.Fatal(err)
	}
	var stream bytes.Buffer
	w := ipc.NewWriter(&stream, ipc.WithSchema(schema))
	if err := w.Write(record); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return stream.String()
}

func TestDenseAndSparseRowsOfArrow(t *testing.T) {
	const dense = `[{"label": 1234567.891, "weight": 0.1, "values": [0.5, 0, -2]}, {"label": 0, "weight": 3, "values": [0, 0, 0]},
		{"label": 2, "weight": 1, "values": [1, 2, 3]}]`
	dir := write(t, "dense.arrow", matrixStream(t, true, dense),
		"other.arrow", matrixStream(t, true, strings.Replace(dense, "[0.5, 0, -2]", "[0, 0.5, -2]", 1)),
		"sparse.arrow", matrixStream(t, false, `[{"label": 1234567.891, "weight": 0.1, "indices": [1, 3], "values": [0.5, -2]},
		{"label": 0, "weight": 3, "indices": [], "values": []}, {"label": 2, "weight": 1, "indices": [1, 2, 3], "values": [1, 2, 3]}]`),
		"lines.svm", "1.234567891e+06 0.1 1:0.5 3:-2\n0 3\n2 1 1:1 2:2 3:3\n")
	openWith := func(name string, rules compat.DataRules) *Scanner {
		return openAs(t, Source{Path: job.Location(filepath.Join(dir, name)), Spec: fitting.Spec{Rules: rules, Target: fitting.ForCounts}}, Options{})
	}
	hash := func(name string, rules compat.DataRules) string {
		scanned, err := openWith(name, rules).Scan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return scanned.Manifest.SHA256
	}
	if hash("dense.arrow", 10) != hash("sparse.arrow", 10) || hash("dense.arrow", 10) == hash("other.arrow", 10) {
		t.Error("the hash does not follow the rows")
	}
	// Release 0.7.0 has converted the rows to these lines, and has stored their hash.
	if hash("sparse.arrow", 9) != hash("lines.svm", 9) {
		t.Error("the hash under the rules of 0.7.0 has changed")
	}
	rowsOf := func(name string) *batch.CSR {
		d := openWith(name, 10)
		manifestOf(t, d)
		return all(t, d)
	}
	got := rowsOf("dense.arrow")
	if diff := cmp.Diff(rowsOf("sparse.arrow"), got); diff != "" {
		t.Errorf("(-sparse +dense):\n%s", diff)
	}
	if got.Weights[0] != 0.1 || got.Columns[1] != 2 || got.Values[1] != -2 {
		t.Errorf("got %+v", got)
	}
}

func TestBadDenseRowsOfArrow(t *testing.T) {
	for values, want := range map[string]string{`[1, "NaN", 3]`: "x.arrow: row 2: the value NaN at index 2", `[1, null, 3]`: "x.arrow: row 2: a value is null"} {
		dir := write(t, "x.arrow", matrixStream(t, true, `[{"label": 0, "weight": 1, "values": [1, 2, 3]}, {"label": 0, "weight": 1, "values": `+values+`}]`))
		d, err := Open(t.Context(), Source{Path: job.Location(filepath.Join(dir, "x.arrow"))}, Options{})
		if err == nil {
			_, err = d.Scan(t.Context())
			_ = d.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", values, err, want)
		}
	}
}
