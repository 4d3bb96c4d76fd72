package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/serve/record"
)

func recordingTo(dir string) func(*Config) {
	return func(c *Config) { c.Record = record.Config{Dir: dir, Limit: record.DefaultLimit} }
}

// recordLines stops the record, and returns the members of its lines as JSON.
func (s *tested) recordLines() (lines []map[string]json.RawMessage) {
	s.t.Helper()
	stopped, stop := context.WithCancel(s.t.Context())
	stop()
	s.recorder.Run(stopped)
	names, _ := filepath.Glob(filepath.Join(s.config.Record.Dir, "*.jsonl"))
	for _, name := range names {
		text, _ := os.ReadFile(name)
		for line := range strings.Lines(string(text)) {
			var members map[string]json.RawMessage
			if err := json.Unmarshal([]byte(line), &members); err != nil {
				s.t.Fatalf("%q: %v", line, err)
			}
			lines = append(lines, members)
		}
	}
	return lines
}

// TestRecordedPrediction: whatever is requested in whichever layout, "prediction" is the plain one, and the rest of the
// answer stands beside it.
func TestRecordedPrediction(t *testing.T) {
	s := newTested(t, recordingTo(t.TempDir()), func(c *Config) {
		c.Models = append(c.Models, Entry{Loader: folder(testdata + "films")},
			Entry{Name: "decided", Loader: folder(withThreshold(t, "0.5"))})
	})
	plain := func(model, row, signature string) string {
		body := fmt.Sprintf(`{"instances":[%s],"signature_name":%q}`, row, signature)
		text := s.ask("/v1/models/"+model+":predict", body).Body.String()
		return strings.TrimSuffix(strings.TrimPrefix(text, `{"predictions":[`), "]}\n")
	}
	want := map[string]map[string]string{}
	for _, c := range []struct{ model, row, tensor string }{
		{"homes", `[100,"Oslo"]`, `"shape":[1,2],"data":[100,"Oslo"]`},
		{"cities", `[100,430]`, `"shape":[1,2],"data":[100,430]`},
		{"news", `"moon"`, `"shape":[1,1],"data":["moon"]`},
		{"films", `"7"`, `"shape":[1,1],"data":["7"]`},
		{"decided", `"1:1"`, `"shape":[1,1],"data":["1:1"]`},
	} {
		for _, signature := range s.named(c.model).live.current.Load().signatures() {
			members := map[string]string{"prediction": plain(c.model, c.row, ""), "model": `"` + c.model + `"`,
				"row": "1"}
			switch answer := plain(c.model, c.row, string(signature)); signature {
			case probabilities:
				members["probabilities"] = strings.TrimSuffix(answer[strings.Index(answer, ":{")+1:], "}")
			case class, explanation:
				members[string(signature)] = answer
			}
			for _, accept := range []string{"application/json", "application/jsonlines", "text/csv", "tensor"} {
				id := fmt.Sprint(c.model, " ", signature, " ", accept)
				path, body := "/invocations", fmt.Sprintf(`{"instances":[%s],"signature_name":%q}`, c.row, signature)
				if accept == "tensor" {
					path = "/v2/models/" + c.model + "/infer"
					body = fmt.Sprintf(`{"inputs":[{"name":"x","datatype":"BYTES",%s}],"outputs":[{"name":%q}]}`,
						c.tensor, signature)
				}
				s.expect(200, "", path, body, targetHeader, c.model, "Accept", accept, "X-Request-ID", id)
				want[`"`+id+`"`] = members
			}
		}
	}
	for _, line := range s.recordLines() {
		id := string(line["request_id"])
		for name, value := range want[id] {
			if got := string(line[name]); got != value {
				t.Errorf("%s: %s is %s, want %s", id, name, got, value)
			}
		}
		delete(want, id)
	}
	if len(want) > 0 {
		t.Errorf("these have no line: %v", want)
	}
}

func TestLongRequestIDIsRefused(t *testing.T) {
	s := newTested(t, recordingTo(t.TempDir()))
	s.expect(200, "[430]", homes, oslo, "X-Request-ID", strings.Repeat("a", maxIDBytes))
	s.expect(400, "X-Request-ID has more than 1024 bytes", homes, oslo, "X-Request-ID", strings.Repeat("a", maxIDBytes+1))
}

func TestRecordedRequests(t *testing.T) {
	s := newTested(t, recordingTo(t.TempDir()), func(c *Config) { c.Models[0].Shadow = folder(testdata + "dearer") })
	const infer = "/v2/models/homes/infer"
	const tensors = `{"id":"a\nb","inputs":[{"name":"x","datatype":"BYTES","shape":[1,2],"data":[100,"Oslo"]}]}`
	generated := s.ask(homes, oslo).Header().Get("X-Request-ID")
	if other := s.ask(homes, "{").Header().Get("X-Request-ID"); len(generated) != 32 || len(other) != 32 ||
		other == generated {
		t.Errorf("the new ids are %q and %q", generated, other)
	}
	if h := s.ask(infer, tensors).Header(); h.Get("X-Request-ID") != "" {
		t.Errorf("the response has the headers %q", h)
	}
	if h := s.ask(infer, tensors, "X-Request-ID", "\"}\xff").Header(); h.Get("X-Request-ID") != "\"}\xff" {
		t.Errorf("the response has the headers %q", h)
	}
	// The long name makes the batches end early. The first request fails after some of them.
	var table strings.Builder
	fmt.Fprintf(&table, "size,city,%s\n", strings.Repeat("n", 1000))
	for i := range 600 {
		fmt.Fprintf(&table, "%d,Oslo,%d\n", i, i)
	}
	s.expect(400, "row 601", "/invocations", table.String()+"large,Oslo,\n", targetHeader, "homes", "Content-Type",
		"text/csv")
	answers := strings.Fields(s.ask("/invocations", table.String(), targetHeader, "homes", "Content-Type", "text/csv",
		"Accept", "text/csv").Body.String())
	shadows, stop := context.WithCancel(t.Context())
	defer stop()
	go s.runShadows(shadows)
	s.metric(`shadow_difference_count{model="homes"} 603`)

	lines := s.recordLines()
	if len(lines) != 603 {
		t.Fatalf("%d lines", len(lines))
	}
	s.metric("record_lines_total 603")
	s.metric("record_queue_bytes 0")
	for i, want := range []string{`"` + generated + `" `, `"a\nb" "a\nb"`, `"\"}�" "a\nb"`} {
		if got := string(lines[i]["request_id"]) + " " + string(lines[i]["inference_id"]); got != want {
			t.Errorf("the ids are %s, want %s", got, want)
		}
	}
	var when time.Time
	sha256 := s.models[0].live.current.Load().Stored.SHA256()
	if first := lines[0]; json.Unmarshal(first["time"], &when) != nil || time.Since(when).Abs() > time.Hour ||
		string(first["model_sha256"]) != `"`+sha256+`"` || first["published_version"] != nil {
		t.Errorf("%s", first)
	}
	for i, line := range lines[3:] {
		if string(line["row"]) != fmt.Sprint(i+1) || string(line["prediction"]) != answers[i] ||
			!strings.HasPrefix(string(line["input"]), fmt.Sprintf(`{"size":%d,`, i)) {
			t.Fatalf("row %d, with the answer %s, has the line %.50s", i+1, answers[i], line)
		}
	}
}

// BenchmarkRecord measures the handler and the writer together, without and with a record.
func BenchmarkRecord(b *testing.B) {
	const rows = 1000
	for name, request := range map[string][2]string{
		"objects": {"application/json", many(`{"order": "A00000017", "size": 112.5, "city": "Oslo"}`, rows)},
		"split": {"application/json", `{"dataframe_split":{"columns":["order","size","city"],"data":[` +
			strings.Repeat(`["A00000017",112.5,"Oslo"],`, rows) + `["A",1,"Oslo"]]}}`},
		"csv": {"text/csv", "order,size,city\n" + strings.Repeat("A00000017,112.5,Oslo\n", rows)},
	} {
		for _, dir := range []string{"", b.TempDir()} {
			b.Run(fmt.Sprintf("%s/record=%t", name, dir != ""), func(b *testing.B) {
				s := newTested(b, func(c *Config) {
					c.Models = c.Models[:1]
					c.Record = record.Config{Dir: dir, Limit: 256 << 20}
				})
				s.listen()
				for b.Loop() {
					s.expect(200, "", "/invocations", request[1], "Content-Type", request[0])
				}
			})
		}
	}
}

func TestRowsGetTheFieldsOfTheContext(t *testing.T) {
	s := newTested(t, recordingTo(t.TempDir()))
	want := s.ask(homes, `{"instances":[{"size":100,"city":"Oslo"},{"size":50,"city":"Oslo"}]}`).Body.String()
	const context = `,"params":{"context":{"city":"Oslo"}}}`
	s.expect(200, want, homes, `{"instances":[{"size":100},{"size":50}]`+context)
	s.expect(200, want, homes, `{"dataframe_split":{"columns":["size"],"data":[[100],[50]]}`+context)
	s.expect(400, `duplicate field \"city\"`, homes, `{"instances":[{"size":100,"city":"Bergen"}]`+context)
	s.expect(400, "has no effect", homes, `{"instances":[{"size":100,"city":"Oslo"}],"context":{"city":"Bergen"}}`)
	lines := s.recordLines()
	if len(lines) != 6 {
		t.Fatalf("%d lines", len(lines))
	}
	for i, line := range lines {
		if got, want := string(line["input"]), string(lines[i%2]["input"]); got != want {
			t.Errorf("line %d has the input %s, want %s", i+1, got, want)
		}
	}
}
