package scoring

import (
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/predict/offline"
)

// The rows of newsFile: they take several chunks, and the bad one comes too late for the guess.
const newsRows, badNewsRow = 9000, 8500

// newsFile returns documents for the model news. Every fourth has no known term.
func newsFile(t *testing.T) string {
	var text strings.Builder
	for i := range newsRows {
		if i == badNewsRow {
			text.WriteString("{broken\n")
			continue
		}
		words := []string{"rocket", "hockey", "rocket hockey hockey", "unheard"}[i%4]
		text.WriteString(`{"id":` + strconv.Itoa(i) + `,"text":"` + words + "\"}\n")
	}
	return file(t, "news.jsonl", text.String())
}

// newsVectors returns the vectors of a newsFile as bare lines have them. That of the bad row is empty.
func newsVectors(t *testing.T, path string) (vectors [][]float32) {
	for line := range strings.Lines(mustWrite(t, "news", path, Options{Format: Lines, Vectors: true, MaxBadRows: new(int64(1))})) {
		vectors = append(vectors, parseFloats(t, strings.Fields(line)))
	}
	return vectors
}

func parseFloats(t *testing.T, texts []string) (vector []float32) {
	for _, text := range texts {
		x, err := strconv.ParseFloat(text, 32)
		if err != nil {
			t.Fatal(err)
		}
		vector = append(vector, float32(x))
	}
	return vector
}

func TestMatrix(t *testing.T) {
	path := newsFile(t)
	o := Options{Format: NumPy, Vectors: true}
	if _, err := write(t, "news", path, o); err == nil || !strings.Contains(err.Error(), "news.jsonl:8501") {
		t.Errorf("a bad row gives the error %v", err)
	}
	o.MaxBadRows = new(int64(1))
	whole := mustWrite(t, "news", path, o)
	// This is what numpy.save writes.
	header := "\x93NUMPY\x01\x00v\x00{'descr': '<f4', 'fortran_order': False, 'shape': (9000, 2), }" + strings.Repeat(" ", 55) + "\n"
	elements, ok := strings.CutPrefix(whole, header)
	var got [newsRows][2]float32
	if n, err := binary.Decode([]byte(elements), binary.LittleEndian, &got); !ok || err != nil || n != len(elements) {
		t.Fatalf("the file has %d bytes, and begins with %.128q", len(whole), whole)
	}
	for row, want := range newsVectors(t, path) {
		for k, x := range got[row] {
			if bad := row == badNewsRow; bad != math.IsNaN(float64(x)) || !bad && x != want[k] {
				t.Fatalf("row %d is %v, want %v", row, got[row], want)
			}
		}
	}

	local := t.TempDir()
	for name, dir := range map[string]string{local + "/out": local, "s3://bucket/out": t.TempDir()} {
		d, m := open(t, "news", path)
		task, err := NewTask(t.Context(), d, m, o, outputIn(dir, name, false, ""))
		if err == nil {
			_, err = offline.RunTask(t.Context(), repeated{task})
		}
		if files := filesIn(t, dir); err != nil || len(files) != 1 || files["out"] != whole {
			t.Errorf("%s: a task writes %d files, or other bytes: %v", name, len(files), err)
		}
	}
}

type vectorRow struct {
	ID        *int64    `json:"id" parquet:"id,optional"`
	Embedding []float32 `json:"embedding" parquet:"embedding,optional,list"`
}

// readVectorRows reads a table with other code than Parley's.
func readVectorRows(t *testing.T, format, data string) (rows []vectorRow) {
	lines := strings.Split(strings.TrimSpace(data), "\n")
	switch format {
	case "parquet":
		rows, err := parquet.Read[vectorRow](strings.NewReader(data), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		return rows
	case "csv":
		records, err := csv.NewReader(strings.NewReader(data)).ReadAll()
		if err != nil || strings.Join(records[0], " ") != "id embedding error" {
			t.Fatalf("the table begins with %.50q: %v", data, err)
		}
		lines = nil
		for _, r := range records[1:] {
			lines = append(lines, `{"id":`+orNull(r[0])+`,"embedding":`+orNull(r[1])+"}")
		}
	}
	if err := json.Unmarshal([]byte("["+strings.Join(lines, ",")+"]"), &rows); err != nil {
		t.Fatal(err)
	}
	return rows
}

func orNull(cell string) string {
	if cell == "" {
		return "null"
	}
	return cell
}

func TestVectorColumn(t *testing.T) {
	path := newsFile(t)
	want := make([]vectorRow, newsRows)
	for row, vector := range newsVectors(t, path) {
		if row != badNewsRow {
			want[row] = vectorRow{new(int64(row)), vector}
		}
	}
	for _, format := range []string{"parquet", "csv", "jsonl"} { // the tests of the Python package read Arrow
		data := mustWrite(t, "news", path, Options{Format: format, Vectors: true, VectorColumn: "embedding"}, "id")
		if diff := cmp.Diff(want, readVectorRows(t, format, data)); diff != "" {
			t.Errorf("%s: %.1000s", format, diff)
		}
	}
	for want, o := range map[string]Options{
		"has a column of this name": {Format: "csv", VectorColumn: "ID"},
		"reasons for bad rows":      {Format: "csv", VectorColumn: "error"},
		"needs a table":             {Format: NumPy, VectorColumn: "embedding"},
	} {
		o.Vectors = true
		if _, err := write(t, "news", path, o, "id"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", o, err)
		}
	}
}
