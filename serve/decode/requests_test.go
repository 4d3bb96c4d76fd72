package decode

import (
	"strings"
	"testing"

	"parley/predict"
)

func tensorBody(name, datatype, shape, rest string) string {
	return `[{"name":"` + name + `","datatype":"` + datatype + `","shape":` + shape + `,` + rest + `}]`
}

func TestSpellingsOfTheSameRows(t *testing.T) {
	m, clicks, news, films := hashedModel(t), stored("clicks"), stored("news"), stored("films")
	for _, c := range []struct {
		model                   *predict.Model
		format, body, instances string
	}{
		{m, "instances", `[{"x":NaN,"city":{"b64":"T3Nsbw=="},"v":[]}]`, `[{"city":"Oslo"}]`},
		{m, "inputs", `{"x":1,"user":{"age":2}}`, `[{"x":1,"user.age":2}]`},
		{m, "inputs", `{"x":[1,2],"city":["","a"]}`, `[{"x":1},{"x":2,"city":"a"}]`},
		{m, "examples", `{"context":{"x":[3]},"examples":[{},{"city":"a"}]}`, `[{"x":3},{"x":3,"city":"a"}]`},
		{m, "tensors", tensorBody("city", "FP32", "[1]", `"data":[0.10000000149011612]`), `[{"city":0.1}]`},
		{m, "tensors", tensorBody("city", "BYTES", "[1]", `"data":[""]`), `[{}]`},
		{m, "csv present", "x\n1\n\n2", `[{"x":1},{},{"x":2}]`},
		{clicks, "libsvm", "1:2 6:3\n\n# a comment\n2:1", `[{"1":2,"6":3},{"2":1}]`},
		{clicks, "instances", `[{"features":[2,0,0,0,0,3]},{"features":{"2":1}}]`, `["1:2 6:3","2:1"]`},
		{clicks, "split", `{"columns":[0,1,2,3,4,5],"data":[[2,0,0,0,0,3]]}`, `["1:2 6:3"]`},
		{clicks, "tensors", tensorBody("features", "FP64", "[1,2,3]", `"data":[2,0,0,0,0,3]`), `["1:2 6:3"]`},
		{news, "instances", `[{"text":["moon","ice"]}]`, `["moon ice"]`},
		{films, "csv", "user\n007", `[{"viewer":"007"}]`},
		{films, "tensors", tensorBody("items", "BYTES", "[1,2]", `"data":["Dune","Emma"]`),
			`[{"items":["Dune","Emma"]}]`},
	} {
		got, err := features(c.model, parse(c.format, c.body))
		if want := must(features(c.model, parse("instances", c.instances))); got != want || err != nil {
			t.Errorf("%s %s\ngives %s, %v\nwant  %s", c.format, c.body, got, err, want)
		}
	}
}

func TestInvalidRequests(t *testing.T) {
	m := hashedModel(t)
	const twoBytes = `"parameters":{"binary_data_size":2}`
	for _, c := range [][3]string{
		{"instances", `{"x":1}`, "the rows are not in an array"},
		{"instances", `[{"x":1},{"x":[1]}]`, "row 2: field x is an object or an array"},
		{"instances", `[{"city":{"b64":"!"}}]`, "field city is an object or an array"},
		{"instances", `[{"city":{"b64":"","more":1}}]`, "field city is an object or an array"},
		{"instances", `[[1,[]]]`, "it has an empty array"},
		{"instances", `[{"v":[1,2,3]}]`, "has length 3 instead of 2"},
		{"lines", "{}\n{\"x\":}", "row 2: invalid JSON at byte 6"},
		{"examples", `{"examples":[1]}`, "row 1: it is not an object"},
		{"examples", `{"examples":[{}],"context":[]}`, `"context" is not an object`},
		{"inputs", `{"x":[1,2],"city":["a"]}`, `input "x" has 2 rows, but "city" has 1`},
		{"inputs", `{` + strings.Repeat(`"":1,`, MaxColumns) + `"":1}`, "more than 65536 columns"},
		{"split", `{"columns":["x"]}`, `lacks "data"`},
		{"split", `{"columns":"x","data":[]}`, `"columns" is not an array`},
		{"split", `{"columns":["x"],"data":[1]}`, "row 1: it is not an array"},
		{"split", `{"columns":["x"],"data":[[1],[1,2]]}`, "row 2: it has 2 values, but there are 1 columns"},
		{"split", `{"columns":[` + strings.Repeat("1,", MaxColumns) + `1]}`, "more than 65536 columns"},
		{"csv", "x,city\n1,\xff", "not UTF-8"},
		{"csv", "x,city\n1,a\n2", "row 2: it has 1 values, but there are 2 columns"},
		{"csv", "x,city\n1,\"a", "row 1: a quote is not closed"},
		{"csv", "1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16\n1", "cannot tell whether the first line is a header"},
		{"csv", strings.Repeat(",", MaxColumns), "more than 65536 columns"},
		{"csv absent", "x,city", "it has 2 positional values"},
		{"tensors", `{}`, `lacks the array "inputs"`},
		{"tensors", tensorBody("x", "FP16", "[1]", `"data":[1]`), `input "x": unsupported datatype "FP16"`},
		{"tensors", tensorBody("x", "FP64", "[1,0]", `"data":[]`), "positive integers"},
		{"tensors", tensorBody("x", "FP64", "[1,65536,65536]", `"data":[1]`), "positive integers"},
		{"tensors", tensorBody("v", "FP64", "[2,2]", `"data":[[1],[2,3,4]]`), "its shape of 2 rows of 2 values"},
		{"tensors", tensorBody("x", "FP64", "[1,2]", `"data":[1,2]`), `input "x" has 2 values`},
		{"tensors", tensorBody("x", "INT8", "[2]", twoBytes) + "\x00a", "is 2, but 1 bytes remain"},
		{"tensors", tensorBody("x", "INT8", "[2]", twoBytes) + "\x00abc", "1 bytes after the JSON belong to no"},
		{"tensors", tensorBody("x", "BYTES", "[1]", twoBytes) + "\x00ab", "does not match its shape"},
		{"parquet", "x,city\n1,a", "the body"},
	} {
		if _, err := features(m, parse(c[0], c[1])); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s %.80q: got %v, want %q", c[0], c[1], err, c[2])
		}
	}
	file := parse("parquet", frame{{1.0, "a", nil, 2.0, 3.0}}.parquet())
	for name, want := range map[string]string{"news": "none of the fields", "films": "cannot be requested"} {
		if _, err := features(stored(name), file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parquet for %s: got %v, want %q", name, err, want)
		}
	}
}
