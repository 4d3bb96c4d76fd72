package serve

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// TestConventions plays the requests in testdata. "each" posts every line by itself, and "whole" all lines as
// one body. The first line is the path. go test -rewrite writes the answers anew.
func TestConventions(t *testing.T) {
	s, random := newTested(t), rand.New(rand.NewPCG(1, 2))
	datadriven.Walk(t, "testdata", func(t *testing.T, file string) {
		datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) (answers string) {
			path, text, _ := strings.Cut(d.Input, "\n")
			bodies, headers := []string{text}, []string(nil)
			if d.Cmd == "each" {
				bodies = strings.Split(text, "\n")
			}
			for _, arg := range d.CmdArgs {
				headers = append(headers, map[string]string{"model": targetHeader, "type": "Content-Type", "accept": "Accept"}[arg.Key], arg.Vals[0])
			}
			for _, body := range bodies {
				answers += shown(t, s.ask(path, body, headers...))
				for range len(body) { // whatever is sent, the answer is well-formed, and the next one is not affected
					shown(t, s.ask(path, mutated(random, body), headers...))
				}
			}
			return answers
		})
	})
}

// shown checks the form of an answer, and returns it for a transcript.
func shown(t *testing.T, w *httptest.ResponseRecorder) string {
	isJSON := w.Header().Get("Content-Type") == "application/json"
	if isJSON && !json.Valid(w.Body.Bytes()) || w.Code >= 500 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w.Code == http.StatusOK {
		return w.Body.String()
	}
	var refusal struct{ Error string }
	if err := json.Unmarshal(w.Body.Bytes(), &refusal); err != nil || !isJSON || refusal.Error == "" {
		t.Errorf("a refusal without a reason: %s", w.Body)
	}
	return fmt.Sprintln(w.Code, refusal.Error)
}

func mutated(random *rand.Rand, text string) string {
	parts := []string{"", "[]", "{}", "[", "]", ",", `"`, "\n", "null", "0", "-1", "1e99", `\`, "\x00", "\xff", " "}
	at := random.IntN(len(text))
	return text[:at] + parts[random.IntN(len(parts))] + text[min(len(text), at+random.IntN(6)):]
}

func FuzzBodies(f *testing.F) {
	s := newTested(f)
	for _, file := range []string{"tfserving", "invocations", "inference"} {
		text, err := os.ReadFile("testdata/" + file)
		if err != nil {
			f.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			f.Add(line, "")
		}
	}
	f.Fuzz(func(t *testing.T, body, tensors string) {
		for _, name := range s.Names() {
			shown(t, s.ask("/v2/models/"+name+"/infer", body+tensors, jsonLength, strconv.Itoa(len(body))))
			for _, media := range []string{"application/json", "application/jsonlines", "text/csv", "text/libsvm"} {
				shown(t, s.ask("/invocations", body, targetHeader, name, "Content-Type", media))
			}
		}
	})
}

func TestBinaryTensors(t *testing.T) {
	s, random := newTested(t), rand.New(rand.NewPCG(3, 4))
	for _, c := range []struct {
		datatype   string
		size       any
		city, same string
	}{
		{"INT8", int8(-10), "Oslo", `[-10,"Oslo"]`},
		{"UINT16", uint16(40000), "Oslo", `[40000,"Oslo"]`},
		{"INT64", int64(10), "Bergen", `[10,"Bergen"]`},
		{"FP32", float32(70.1), "Rome", `[70.1,"Rome"]`},
		{"FP64", math.NaN(), "", `[null,null]`},
	} {
		data, _ := binary.Append(nil, binary.LittleEndian, c.size)
		head := fmt.Sprintf(`{"inputs":[{"name":"size","shape":[1],"datatype":%q,"parameters":{"binary_data_size":%d}},
			{"name":"city","shape":[1,1],"datatype":"BYTES","parameters":{"binary_data_size":%d}}]}`, c.datatype, len(data), 4+len(c.city))
		body := head + string(binary.LittleEndian.AppendUint32(data, uint32(len(c.city)))) + c.city
		_, want, _ := strings.Cut(strings.TrimSuffix(s.ask(homes, many(c.same, 1)).Body.String(), "}\n"), ":")
		path, length := "/v2/models/homes/infer", strconv.Itoa(len(head))
		s.expect(200, `"data":`+want, path, body, jsonLength, length)
		s.expect(400, "binary_data_size", path, body[:len(body)-1], jsonLength, length)
		s.expect(400, "belong to no input", path, body+"x", jsonLength, length)
		for range 300 {
			shown(t, s.ask(path, mutated(random, body), jsonLength, length))
		}
	}
}

// discarded is a ResponseWriter that costs nothing.
type discarded struct {
	io.Writer
	header http.Header
	status int
}

func (d *discarded) Header() http.Header    { return d.header }
func (d *discarded) WriteHeader(status int) { d.status = status }

// BenchmarkRequest measures what a request costs beyond net/http's reading and writing.
func BenchmarkRequest(b *testing.B) {
	s := newTested(b)
	for name, row := range map[string]string{
		"text": `{"features":"3:1 11:1 14:1 19:1 39:1 42:1 55:1 64:1 67:1 73:1 75:1 76:1 80:1 83:1"}`,
		"ids":  `{"3":1,"11":1,"14":1,"19":1,"39":1,"42":1,"55":1,"64":1,"67":1,"73":1,"75":1,"76":1,"80":1,"83":1}`,
	} {
		for _, rows := range []int{1, 1000} {
			b.Run(fmt.Sprintf("%s/rows=%d", name, rows), func(b *testing.B) {
				text := many(row, rows)
				body, w := strings.NewReader(text), &discarded{Writer: io.Discard, header: http.Header{}}
				q := httptest.NewRequest(http.MethodPost, "http://localhost/v1/models/clicks:predict", body)
				b.ReportAllocs()
				for b.Loop() {
					body.Reset(text)
					if s.handler.ServeHTTP(w, q); w.status != http.StatusOK {
						b.Fatal(w.status)
					}
				}
			})
		}
	}
}
