package mlflow

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/report/comparison"
)

var start = time.Unix(1_800_000_000, 0)

const spec = `{"name": "j", "model": {"kind": "logistic", "l2": 0}, "open": {"l2": true}, "data": {"train": {"path": "postgres://ann:hunter2@db/shop"}}}`

func epochEvent(epoch int, loss float64) artifact.Event {
	return artifact.Event{Time: start.Add(time.Duration(epoch) * time.Second), Kind: artifact.EventEpoch, Message: "epoch ", Epoch: &epoch, Metrics: artifact.MetricValues{"loss": loss, "rows": 9}}
}

func newReport() *artifact.Report {
	return &artifact.Report{Parley: "1.2", ModelSHA256: "ab", DataSHA256: "cd", Metrics: artifact.Metrics{Test: artifact.MetricValues{"auc": 0.75}},
		Decisions: []json.RawMessage{[]byte(`{"key": "model.l2", "value": 0.5}`)}}
}

// newRecord returns a job that is done.
func newRecord(t *testing.T, spec string, losses ...float64) *Record {
	t.Helper()
	run, err := comparison.New("runs/a", []byte(spec), newReport())
	if err != nil {
		t.Fatal(err)
	}
	run.History.Add(artifact.Event{Time: start, Kind: artifact.EventProfile})
	for i, loss := range losses {
		run.History.Add(epochEvent(i+1, loss))
	}
	run.History.Add(artifact.Event{Time: start.Add(time.Hour), Kind: artifact.EventEnd, Code: artifact.CodeDone})
	return &Record{Run: run, Start: start}
}

func mustLog(t *testing.T, c *Client, r *Record) Logged {
	t.Helper()
	logged, err := c.Log(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return logged
}

func TestLog(t *testing.T) {
	s, c := newServer(t)
	logged := mustLog(t, c, newRecord(t, spec, 0.5, math.NaN(), math.Inf(1), math.Inf(-1)))
	r := s.runs[0]
	got := []any{logged, s.experiments, r.RunName, r.Status, r.StartTime, r.EndTime - r.StartTime, r.Params, r.values("loss"), r.values("test_auc"),
		valueOf(r.Tags, "parley.version"), valueOf(r.Tags, "parley.model_sha256"), valueOf(r.Tags, "parley.data_sha256")}
	want := []any{Logged{URL: "http://127.0.0.1:5000/#/experiments/7/runs/0"}, []string{"parley"}, "runs/a", "FINISHED", start.UnixMilli(), int64(3_600_000),
		[]pair{{"data.train.path", "postgres://***@db/shop"}, {"model.kind", "logistic"}, {"model.l2", "0.5"}, {"name", "j"}},
		[]any{0.5, "NaN", "Infinity", "-Infinity"}, []any{0.75}, "1.2", "ab", "cd"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if !mustLog(t, s.client(Config{}), newRecord(t, spec, 0.5)).Before || len(s.runs) != 1 {
		t.Error("the run was not recognized")
	}
	r.deleted = true
	if mustLog(t, c, newRecord(t, spec, 0.5)).Before || len(s.runs) != 2 {
		t.Error("a deleted run was not logged anew")
	}
}

// TestLostResponses loses the response to each request in turn. The job needs several batches of each kind.
func TestLostResponses(t *testing.T) {
	labels := map[string]any{strings.Repeat("é", 300): 1, "a<b": 1, "a>b": 1, "שלום/../": strings.Repeat("\x01", 7000)}
	for i := range 101 {
		labels[fmt.Sprint("class ", i)] = i
	}
	text, _ := json.Marshal(map[string]any{"data": map[string]any{"label": map[string]any{"map": labels}}})
	for lost, last := 1, false; !last && !t.Failed(); lost++ {
		synctest.Test(t, func(t *testing.T) {
			s, c := newServer(t)
			s.loses = func(request int) bool { return request == lost }
			if _, err := c.LogWithRetries(t.Context(), newRecord(t, string(text), make([]float64, 1100)...)); err != nil {
				t.Fatal(err)
			}
			last = s.requests < lost
			if got := s.summary(); got != "[runs/a FINISHED 1100]" || len(s.experiments) != 1 || len(s.runs[0].Params) != len(labels)+1 || len(s.runs[0].values("test_auc")) != 1 {
				t.Errorf("request %d lost: %s in %q, with %d parameters", lost, got, s.experiments, len(s.runs[0].Params))
			}
		})
	}
}

func TestCredentials(t *testing.T) {
	s, _ := newServer(t)
	for c, want := range map[Config]string{
		{}:               "",
		{Token: "abc\n"}: "Bearer abc",
		{Token: "abc", Username: "ann", Password: "pw"}:     "Basic YW5uOnB3",
		{URL: "http://ann:pw@127.0.0.1:5000", Token: "abc"}: "Basic YW5uOnB3",
	} {
		logged := mustLog(t, s.client(c), newRecord(t, spec))
		if got := s.header.Get("Authorization"); got != want || strings.Contains(logged.URL, "pw") {
			t.Errorf("%+v: %q at %s, want %q", c, got, logged.URL, want)
		}
	}
	for _, address := range []string{"", "127.0.0.1:5000", "ann:hunter2@127.0.0.1", "sqlite:///mlflow.db", "http://ann:hunter2/x@127.0.0.1", "http://127.0.0.1/?token=hunter2", "http://127.0.0.1:5000/#/experiments"} {
		if _, err := New(Config{URL: address}); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func hang(q *http.Request, _ http.ResponseWriter) bool { <-q.Context().Done(); return true }

func respond(code int, body string) func(*http.Request, http.ResponseWriter) bool {
	return func(_ *http.Request, w http.ResponseWriter) bool {
		w.Header().Set("Location", "https://127.0.0.1:5001/")
		w.WriteHeader(code)
		io.WriteString(w, body)
		return true
	}
}

func TestFailures(t *testing.T) {
	for _, c := range []struct {
		server   func(*http.Request, http.ResponseWriter) bool
		says     string
		requests int
	}{
		{hang, "no response within 20s (3 attempts)", 3},
		{respond(503, ""), "503 Service Unavailable (3 attempts)", 3},
		{respond(401, `{"message": "who are you"}`), "who are you (credentials come from MLFLOW_TRACKING_TOKEN", 1},
		{respond(404, "<html>"), "check that this is the address of an MLflow tracking server", 1},
		{respond(301, ""), "to https://127.0.0.1:5001/: use the server's final address", 1},
		{respond(200, "<html>"), "not MLflow's JSON", 1},
		{respond(200, "{}"), "the response has no experiment", 1},
		{respond(200, `{"experiment": {"experiment_id": "1", "name": "parley", "lifecycle_stage": "deleted"}}`), `experiment "parley" is deleted`, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, client := newServer(t)
			s.intercept(c.server)
			if _, err := client.LogWithRetries(t.Context(), newRecord(t, spec)); err == nil || !strings.Contains(err.Error(), c.says) || s.requests != c.requests {
				t.Errorf("%v after %d requests, want %q after %d", err, s.requests, c.says, c.requests)
			}
		})
	}
}
