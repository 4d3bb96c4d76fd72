package decode

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	"parley/predict"
)

// echo returns the rows of a body as the record has them, one in a line. It checks that each is strict JSON.
func echo(t *testing.T, m *predict.Model, format, body string) (string, error) {
	t.Helper()
	var e Echo
	e.Reset(m, []byte(strings.ReplaceAll(body, "\n", "\r"))) // as jsonl.Check leaves it
	rows := m.Rows()
	defer rows.Release()
	end := func() error {
		err := rows.End()
		if err == nil {
			e.EndRow()
		}
		return err
	}
	err := parse(format, body)(&Sink{Model: m, Rows: rows, Echo: &e, End: end})
	for _, row := range e.Rows {
		if !json.Valid(row) || !utf8.Valid(row) || row[0] != '{' || bytes.ContainsAny(row, "\n\r\u0085\u2028\u2029") {
			t.Errorf("%s %q has the echo %q", format, body, row)
		}
	}
	if err == nil {
		err = e.Err
	}
	return string(bytes.Join(e.Rows, []byte("\n"))), err
}

func TestEcho(t *testing.T) {
	m, clicks, films := hashedModel(t), stored("clicks"), stored("films")
	for _, c := range []struct {
		model              *predict.Model
		format, body, want string
	}{
		{m, "instances", `[{"x": 1e5, "order":"007"} , {}]`, `{"x": 1e5, "order":"007"}` + "\n{}"},
		{m, "instances", "[{\"x\":\nNaN,\"a\":[-Infinity,{\"b\":true}],\"c\":\"NaN\"}]",
			`{"x":null,"a":["-Infinity",{"b":true}],"c":"NaN"}`},
		{m, "instances", `[{"city":"a\"}\n{\u0000","\r":"\ud83d\ude00","x":NaN}]`,
			`{"city":"a\"}\n{\u0000","\r":"😀","x":null}`},
		{m, "instances", "[{\"city\":\"é\u2028\u0085\"}]", `{"city":"é\u2028\u0085"}`},
		{m, "instances", `[{"city":{"b64":"MDA3"},"image":{"b64":"/w=="}}]`, `{"city":"007","image":{"b64":"/w=="}}`},
		{m, "instances", `[[1,"1e5",null,[2,3]]]`, `{"x":1,"city":"1e5","user.age":null,"v.0":2,"v.1":3}`},
		{m, "inputs", `{"x":[[1],[2]],"id":[12345678901234567890,"b"],"v":[[1,2],[]]}`,
			`{"x":1,"id":12345678901234567890,"v":[1,2]}` + "\n" + `{"x":2,"id":"b","v":[]}`},
		{m, "examples", `{"context":{"x":[3]},"examples":[{"id":"a"}]}`, `{"id":"a","x":3}`},
		{m, "split", `{"columns":["x","a\"b",7],"data":[[1 ,{"c":[]},"d"]]}`, `{"x":1,"a\"b":{"c":[]},"7":"d"}`},
		{m, "csv", "x,city,user.age,v.0,v.1,id\n1e5,1e5,007,,NA,\"1\n\"\"\"",
			`{"x":1e5,"city":"1e5","user.age":"007","v.0":null,"v.1":"NA","id":"1\n\""}`},
		{m, "csv", "1,2,3,.4,-5.0", `{"x":1,"city":"2","user.age":3,"v.0":".4","v.1":-5.0}`},
		{m, "tensors", `[{"name":"v","datatype":"FP32","shape":[1,2],"data":[0.10000000149011612,NaN]},` +
			`{"name":"new","datatype":"BOOL","shape":[1],"data":[true]},` +
			`{"name":"id","datatype":"BYTES","shape":[1],"data":["true"]}]`, `{"v":[0.1,null],"new":true,"id":"true"}`},
		{m, "tensors", tensorBody("city", "BYTES", "[1]",
			`"parameters":{"binary_data_size":6}`) + "\x00\x02\x00\x00\x00\xff\r",
			`{"city":"�\r"}`},
		{m, "tensors", tensorBody("far", "FP32", "[1]", `"parameters":{"binary_data_size":4}`) + "\x00\x00\x00\x80\x7f",
			`{"far":"Infinity"}`},
		{clicks, "libsvm", "1:2 6:3 \n# a comment\n2:1 #\xff",
			`{"features":"1:2 6:3"}` + "\n" + `{"features":"2:1 #�"}`},
		{clicks, "instances", `["1:2",[2,0,0,0,0,3]]`, `{"features":"1:2"}` + "\n" + `{"features":[2,0,0,0,0,3]}`},
		{clicks, "csv", "2,0,0,0,0,3", `{"features":[2,0,0,0,0,3]}`},
		{clicks, "csv present", "id,2\n1,1", `{"id":"1","2":1}`},
		{clicks, "tensors", tensorBody("any", "FP64", "[1,6]", `"data":[2,0,0,0,0,3]`), `{"features":[2,0,0,0,0,3]}`},
		{films, "instances", `["007"]`, `{"viewer":"007"}`},
		{films, "inputs", `{"items":[["Dune"]]}`, `{"items":["Dune"]}`},
		{films, "tensors", tensorBody("items", "BYTES", "[1,1]", `"data":["Dune"]`), `{"items":["Dune"]}`},
	} {
		if got, err := echo(t, c.model, c.format, c.body); got != c.want || err != nil {
			t.Errorf("%s %q\ngives %s, %v\nwant  %s", c.format, c.body, got, err, c.want)
		}
	}
}

// TestEchoCanBeSentAgain: whichever format some rows had, their echo gives the same features.
func TestEchoCanBeSentAgain(t *testing.T) {
	m := hashedModel(t)
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 2))
		f := randomFrame(r)
		want := must(features(m, f.source))
		others := [][2]string{{"csv", f.csv(',')}, {"csv", append(header(), f...).csv(',')}, {"parquet", f.parquet()}}
		for _, b := range append(f.jsonBodies(r), others...) {
			lines := must(echo(t, m, b[0], b[1]))
			if got, err := features(m, parse("lines", lines)); got != want || err != nil {
				t.Fatalf("seed %d, %s %q has the echo\n%s\nwhich gives %s, %v\nwant %s", seed, b[0], b[1], lines,
					got, err, want)
			}
		}
	}
}

// TestEchoOfIgnoredParquetColumns has more rows than a batch, and lists make the batches of the two readers differ.
func TestEchoOfIgnoredParquetColumns(t *testing.T) {
	type row struct {
		Order  int64            `parquet:"order"`
		X      float64          `parquet:"x"`
		Code   string           `parquet:"code"`
		Paid   bool             `parquet:"paid"`
		At     time.Time        `parquet:"at,timestamp(millisecond)"`
		Tags   []string         `parquet:"tags,list"`
		Counts map[string]int64 `parquet:"counts"`
		Ratio  float64          `parquet:"ratio"`
	}
	var rows []row
	var want []string
	for i := range int64(9000) {
		rows = append(rows, row{1<<60 + i, float64(i), "007", true, time.Unix(0, 0), []string{"a", "b"}, nil,
			math.NaN()})
		want = append(want, fmt.Sprintf(`{"x":%d,"order":%d,"code":"007","paid":true,"at":"1970-01-01T00:00:00Z",`+
			`"tags":["a","b"],"ratio":null}`, i, 1<<60+i))
	}
	var file bytes.Buffer
	must(0, parquet.Write(&file, rows))
	got := strings.Split(must(echo(t, hashedModel(t), "parquet", file.String())), "\n")
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("row %d is %s, want %s", i, got[i], want[i])
		}
	}
}

// FuzzEcho checks that no body makes an echo that is not one line of strict JSON.
func FuzzEcho(f *testing.F) {
	models := []*predict.Model{hashedModel(f), stored("clicks"), stored("news"), stored("films")}
	f.Add(`[{"x":NaN,"city":"a\"\u00e9","user":{"age":true},"v":[1,null]}, [1,2,3,4,5],"1:2"]`)
	f.Add(`{"x":[[1],[2]],"city":[{"b64":"YQ=="},""],"text":[["ice"],[]],"items":[["Dune"],[]]}`)
	f.Add(`{"columns":["x","features"],"data":[[1,[2]]],"context":{"x":[1]},"examples":[{"city":["a"]}]}`)
	f.Add(tensorBody("v", "FP32", "[2,2]", `"data":[[1,2.0],[3,4]]`))
	f.Add("x,city\n1e,\"a\nb\"")
	f.Fuzz(func(t *testing.T, body string) {
		for _, format := range []string{"instances", "inputs", "split", "examples", "tensors", "lines", "csv",
			"libsvm"} {
			for _, m := range models {
				_, _ = echo(t, m, format, body) // most bodies are invalid
			}
		}
	})
}

func TestContainsB64(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		text := make([]byte, r.IntN(40))
		for i := range text {
			text[i] = "b64c"[r.IntN(4)]
		}
		if containsB64(text) != bytes.Contains(text, []byte("b64")) {
			t.Fatalf("wrong for %s", text)
		}
	}
}
