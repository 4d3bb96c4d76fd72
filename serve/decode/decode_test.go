package decode

import (
	"bytes"
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/datashard/format/jsonl"
	"parley/internal/artifact"
	"parley/predict"
)

func must[T any](x T, err error) T {
	if err != nil {
		panic(err)
	}
	return x
}

// stored opens one of the models that model/testdata/README.md describes.
func stored(name string) *predict.Model { return must(predict.Open("../../model/testdata/" + name)) }

// fields are the inputs of hashedModel, in the order of values without names.
var fields = []string{"x", "city", "user.age", "v.0", "v.1"}

// hashedModel returns a model that hashes its category, so that the features of a row depend on every byte of it.
func hashedModel(t testing.TB) *predict.Model {
	const transform = `{"version":7,"recipe":{"features":[{"kind":"numeric","column":"x","scale":1},
		{"kind":"category","parts":[{"name":"city","column":"city"}],"min_count":1},
		{"kind":"numeric","column":"user.age","scale":1},
		{"kind":"numeric","column":"v.0","scale":1},{"kind":"numeric","column":"v.1","scale":1}],
		"hash_bits":12,"scale":1,"vectors":{"v":{"length":2}}},
		"blocks":[{"mean":0.7,"deviation":1},{},{"mean":0.7,"deviation":1},{"mean":0.7,"deviation":1},
		{"mean":0.7,"deviation":1}],"columns":4096}`
	m := must(artifact.Open("../../model/testdata/homes"))
	m.Columns, m.Tensors[1].Shape[0] = 4096, 4096
	files := map[string][]byte{artifact.TransformFile: []byte(transform)}
	zeros := func(w *artifact.Writer) error { return w.Float32(make([]float32, m.Columns+1)) }
	return must(predict.New(must(artifact.Save(t.TempDir(), m, files, zeros, false))))
}

// features runs a source, and describes the feature rows or recommendations that result.
func features(m *predict.Model, source Source) (string, error) {
	rows := m.Rows()
	defer rows.Release()
	if err := source(&Sink{Model: m, Rows: rows, End: rows.End}); err != nil || rows.Count() == 0 {
		return "", err
	}
	b, err := rows.Batch()
	if err != nil {
		return "", err
	}
	var scores predict.Scores
	if m.Output == predict.Items {
		m.Recommend(&scores, rows, 3, true)
	}
	return fmt.Sprint(b.Offsets, b.Columns, b.Values, scores.Items), nil
}

// parse returns the source of a body in a format.
func parse(format, body string) Source {
	text := []byte(body + "\n")
	switch format {
	case "csv", "csv present", "csv absent":
		return CSV(text, ',', Header(strings.TrimPrefix(format[3:], " ")))
	case "tsv":
		return CSV(text, '\t', "")
	case "lines":
		return JSONLines(text)
	case "libsvm":
		return Libsvm(text)
	case "parquet":
		return Parquet([]byte(body), 1<<20)
	}
	body, tail, _ := strings.Cut(body, "\x00") // JSON has no such byte; the data of binary tensors follows it
	c, err := jsonl.Check([]byte(body+"\n"), nil)
	if err != nil {
		return func(*Sink) error { return err }
	}
	return map[string]Source{"instances": Instances(c), "inputs": Inputs(c), "split": Split(c),
		"examples": Examples(c.Member("examples"), c.Member("context")), "tensors": Tensors(c, []byte(tail))}[format]
}

type object = map[string]any

// frame has a value for each of fields in each row: a float64, a string or nil.
type frame [][]any

func randomFrame(r *rand.Rand) (f frame) {
	pieces := []string{"Oslo", ",", `"`, "\n", "\t", `\`, "é", "😀", "<", "]", "}", ";", " a", "\u2028"}
	number := func() any { return float64(float32(r.NormFloat64() * math.Pow10(r.IntN(20)-10))) }
	for range 1 + r.IntN(6) {
		city := "c"
		for range r.IntN(5) {
			city += pieces[r.IntN(len(pieces))]
		}
		row := []any{number(), city, float64(r.IntN(200) - 100), number(), number()}
		if i := r.IntN(8); i < 3 {
			row[i] = nil
		}
		f = append(f, row)
	}
	return f
}

// source passes the values on without encoding them.
func (f frame) source(s *Sink) (err error) {
	for _, row := range f {
		for i, x := range row {
			s.Rows.Set([]byte(fields[i]), predict.Cell{Text: []byte(textOf(x)), Missing: x == nil})
		}
		err = errors.Join(err, s.End())
	}
	return err
}

func textOf(x any) string {
	if x == nil {
		return ""
	}
	return fmt.Sprint(x)
}

// pick returns the rows with their values in another order.
func (f frame) pick(order ...int) (picked frame) {
	for _, row := range f {
		var values []any
		for _, i := range order {
			values = append(values, row[i])
		}
		picked = append(picked, values)
	}
	return picked
}

// jsonBodies returns pairs of a format and a body.
func (f frame) jsonBodies(r *rand.Rand) [][2]string {
	indent := []string{"", " ", "\t"}[r.IntN(3)]
	encode := func(x any) string {
		if indent == "" {
			return string(must(json.Marshal(x)))
		}
		return string(must(json.MarshalIndent(x, "", indent)))
	}
	var objects, wrapped, nested []any
	lines := "# a comment\n"
	for _, row := range f {
		user, unused := object{"age": row[2], "name": "}"}, []any{object{"x": 1}, "]"}
		o := object{"x": row[0], "city": row[1], "user": user, "v": row[3:], "unused": unused}
		objects, nested = append(objects, o), append(nested, []any{row[:2], row[2], []any{row[3:]}})
		wrapped = append(wrapped, object{"x": row[:1], "city": row[1:2], "user.age": row[2], "v": row[3:]})
		lines += string(must(json.Marshal(o))) + "\n \n"
	}
	order := r.Perm(len(fields))
	columns := object{"x": slices.Concat(f.pick(0)...), "city": f.pick(1), "user.age": f.pick(2), "v": f.pick(3, 4)}
	return [][2]string{
		{"instances", encode(objects)}, {"instances", encode(f)}, {"instances", encode(nested)}, {"lines", lines},
		{"inputs", encode(objects)}, {"inputs", encode(columns)}, {"inputs", encode(object{"any": f})},
		{"examples", encode(object{"examples": wrapped})},
		{"split", encode(object{"columns": header().pick(order...)[0], "data": f.pick(order...)})},
		{"split", encode(object{"columns": []int{0, 1, 2, 3, 4}, "data": f})},
		{"tensors", encode([]any{f.tensor("x", "FP64", 0), f.tensor("city", "BYTES", 1),
			f.tensor("user.age", "INT8", 2), f.tensor("v", "FP64", 3, 4)})},
		{"tensors", encode([]any{f.tensor("any", "BYTES", 0, 1, 2, 3, 4)})},
	}
}

func (f frame) tensor(name, datatype string, columns ...int) object {
	return object{"name": name, "datatype": datatype, "shape": []int{len(f), len(columns)}, "data": f.pick(columns...)}
}

func header() frame { return frame{{fields[0], fields[1], fields[2], fields[3], fields[4]}} }

func (f frame) csv(comma rune) string {
	var text strings.Builder
	w := csv.NewWriter(&text)
	w.Comma = comma
	for _, row := range f {
		var record []string
		for _, x := range row {
			record = append(record, textOf(x))
		}
		_ = w.Write(record) // a Builder cannot fail
	}
	w.Flush()
	return text.String()
}

func (f frame) parquet() string {
	type record struct {
		V      []float64 `parquet:"v,list"`
		Unused bool      `parquet:"unused"`
		City   *string   `parquet:"city"`
		X      *float64  `parquet:"x"`
		Age    *float64  `parquet:"user.age"`
	}
	var records []record
	for _, row := range f {
		v := []float64{row[3].(float64), row[4].(float64)}
		records = append(records, record{v, true, ref[string](row[1]), ref[float64](row[0]), ref[float64](row[2])})
	}
	var file bytes.Buffer
	must(0, parquet.Write(&file, records, parquet.MaxRowsPerRowGroup(4)))
	return file.String()
}

func ref[T any](x any) *T {
	if x == nil {
		return nil
	}
	return new(x.(T))
}

func TestFormatsAgreeWithTheirWriters(t *testing.T) {
	m, stop := hashedModel(t), errors.New("stop")
	for seed := range uint64(25) {
		r := rand.New(rand.NewPCG(seed, 1))
		f := randomFrame(r)
		named := append(header(), f...).pick(r.Perm(len(fields))...)
		bodies := append(f.jsonBodies(r), [][2]string{
			{"csv", f.csv(',')}, {"csv absent", f.csv(',')}, {"csv present", "0,1,2,3,4\n" + f.csv(',')},
			{"csv", "\r\n" + named.csv(',') + "\r\n"}, {"csv", named.csv(';')}, {"tsv", named.csv('\t')},
			{"tsv", f.csv('\t')}, {"parquet", f.parquet()}}...)
		want := must(features(m, f.source))
		for _, b := range bodies {
			source := parse(b[0], b[1])
			for range 2 { // a source can be run again
				if got, err := features(m, source); got != want || err != nil {
					t.Fatalf("seed %d, %s: %q\ngives %s, %v\nwant  %s", seed, b[0], b[1], got, err, want)
				}
			}
			ends := 0
			err := source(&Sink{Model: m, Rows: m.Rows(), End: func() error { ends++; return stop }})
			if !errors.Is(err, stop) || ends != 1 {
				t.Fatalf("seed %d, %s: after an error of End: %d rows and %v", seed, b[0], ends, err)
			}
		}
	}
}

func TestBinaryTensorsAgreeWithEncodingBinary(t *testing.T) {
	m, r := hashedModel(t), rand.New(rand.NewPCG(2, 3))
	for range 20 {
		n, x := r.Uint64(), r.NormFloat64()
		for datatype, value := range (object{"INT8": int8(n), "INT16": int16(n), "INT32": int32(n), "INT64": int64(n),
			"UINT8": uint8(n), "UINT16": uint16(n), "UINT32": uint32(n), "UINT64": n,
			"FP32": float32(x), "FP64": x, "BOOL": x > 0, "BYTES": fmt.Sprint("é", n)}) {
			data, err := binary.Append(nil, binary.LittleEndian, value)
			if text := textOf(value); err != nil { // a string has no fixed size
				data = append(binary.LittleEndian.AppendUint32(nil, uint32(len(text))), text...)
			}
			body := fmt.Sprintf(`[{"name":"city","shape":[2],"datatype":%q,"parameters":{"binary_data_size":%d}},
				{"name":"x","shape":[2],"datatype":"INT8","parameters":{"binary_data_size":2}}]`+"\x00%s%[3]s\x07\xff",
				datatype, 2*len(data), data)
			got, err := features(m, parse("tensors", body))
			if want := must(features(m, frame{{7, value}, {-1, value}}.source)); got != want || err != nil {
				t.Fatalf("%s %v gives %s, %v; want %s", datatype, value, got, err, want)
			}
		}
	}
}
