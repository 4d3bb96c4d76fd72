package mlflow

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// fakeServer is a tracking server with MLflow's limits, as a transport. Like MLflow's file store, it keeps a metric
// that is sent twice.
type fakeServer struct {
	t *testing.T
	sync.Mutex
	experiments []string
	runs        []*fakeRun
	requests    int
	header      http.Header // of the last request
	// before may respond in the server's place. loses says that the response to a request gets lost.
	before func(q *http.Request, w http.ResponseWriter) bool
	loses  func(request int) bool
}

type fakeRun struct {
	RunName      string `json:"run_name"`
	StartTime    int64  `json:"start_time"`
	EndTime      int64  `json:"end_time"`
	Status       string
	Params, Tags []pair
	Metrics      []metric
	deleted      bool
}

func newServer(t *testing.T) (*fakeServer, *Client) {
	s := &fakeServer{t: t}
	return s, s.client(Config{})
}

func (s *fakeServer) client(c Config) *Client {
	c.URL, c.Transport = cmp.Or(c.URL, "http://127.0.0.1:5000/"), s
	client, err := New(c)
	if err != nil {
		s.t.Fatal(err)
	}
	return client
}

func (s *fakeServer) RoundTrip(q *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s.Lock()
	s.requests, s.header = s.requests+1, q.Header
	before := s.before
	s.Unlock()
	if before != nil && before(q, w) {
		if err := q.Context().Err(); err != nil {
			return nil, err
		}
		return w.Result(), nil
	}
	s.Lock()
	defer s.Unlock()
	body, _ := io.ReadAll(q.Body)
	if len(body) > 1e6 {
		s.t.Errorf("a request of %d bytes", len(body))
	}
	reply, code := s.serve(q, body)
	if code != "" {
		w.WriteHeader(http.StatusBadRequest)
		reply = map[string]any{"error_code": code}
	}
	json.NewEncoder(w).Encode(reply)
	if s.loses != nil && s.loses(s.requests) {
		return nil, errors.New("connection reset")
	}
	return w.Result(), nil
}

func (s *fakeServer) serve(q *http.Request, body []byte) (reply map[string]any, errorCode string) {
	var in struct {
		fakeRun
		Name, Filter string
		RunID        string `json:"run_id"`
		View         string `json:"run_view_type"`
	}
	json.Unmarshal(body, &in)
	id, _ := strconv.Atoi(cmp.Or(in.RunID, q.URL.Query().Get("run_id")))
	switch path.Base(path.Dir(q.URL.Path)) + "/" + path.Base(q.URL.Path) {
	case "experiments/get-by-name":
		if !slices.Contains(s.experiments, q.URL.Query().Get("experiment_name")) {
			return nil, "RESOURCE_DOES_NOT_EXIST"
		}
		return map[string]any{"experiment": map[string]any{"experiment_id": "7"}}, ""
	case "experiments/create":
		s.experiments = append(s.experiments, in.Name)
		return map[string]any{"experiment_id": "7"}, ""
	case "runs/search":
		var found []any
		for id, r := range s.runs {
			if slices.ContainsFunc(r.Tags, func(p pair) bool { return in.Filter == fmt.Sprintf("tags.`%s` = '%s'", p.Key, p.Value) }) && (!r.deleted || in.View == "ALL") {
				found = append(found, r.stored(id))
			}
		}
		return map[string]any{"runs": found}, ""
	case "runs/create":
		in.Status = "RUNNING"
		id, s.runs = len(s.runs), append(s.runs, &in.fakeRun)
	case "runs/log-batch":
		s.logBatch(s.runs[id], &in.fakeRun)
	case "runs/update":
		s.runs[id].Status, s.runs[id].EndTime = in.Status, in.EndTime
	}
	return map[string]any{"run": s.runs[id].stored(id)}, ""
}

var validName = regexp.MustCompile(`^[\pL\pN_.\- ]{1,250}$`)

func (s *fakeServer) logBatch(r, batch *fakeRun) {
	if len(batch.Params) > 100 || len(batch.Tags) > 100 || len(batch.Params)+len(batch.Tags)+len(batch.Metrics) > 1000 {
		s.t.Error("a batch is too large")
	}
	for _, p := range batch.Params {
		if !validName.MatchString(p.Key) || len(p.Value) > 6000 || valueOf(r.Params, p.Key) != "" {
			s.t.Errorf("the parameter %.300q is invalid or repeated", p)
		}
		r.Params = append(r.Params, p)
	}
	for _, tag := range batch.Tags {
		r.Tags = append(slices.DeleteFunc(r.Tags, func(p pair) bool { return p.Key == tag.Key }), tag)
	}
	r.Metrics = append(r.Metrics, batch.Metrics...)
}

func (r *fakeRun) stored(id int) any {
	last := map[string]metric{}
	for _, m := range r.Metrics {
		if m.Step >= last[m.Key].Step {
			last[m.Key] = m
		}
	}
	var metrics []metric
	for _, m := range last {
		metrics = append(metrics, m)
	}
	stage := map[bool]string{false: "active", true: "deleted"}[r.deleted]
	return map[string]any{"info": map[string]any{"run_id": strconv.Itoa(id), "status": r.Status, "lifecycle_stage": stage},
		"data": map[string]any{"params": r.Params, "tags": r.Tags, "metrics": metrics}}
}

func (r *fakeRun) values(key string) (values []any) {
	for _, m := range r.Metrics {
		if m.Key == key {
			values = append(values, m.Value)
		}
	}
	return values
}

func valueOf(pairs []pair, key string) string {
	if i := slices.IndexFunc(pairs, func(p pair) bool { return p.Key == key }); i >= 0 {
		return pairs[i].Value
	}
	return ""
}

// intercept has a function respond in the server's place, if it returns true.
func (s *fakeServer) intercept(before func(*http.Request, http.ResponseWriter) bool) {
	s.Lock()
	defer s.Unlock()
	s.before = before
}

// summary returns the name, status and number of losses of each run.
func (s *fakeServer) summary() string {
	s.Lock()
	defer s.Unlock()
	var runs []string
	for _, r := range s.runs {
		runs = append(runs, fmt.Sprint(r.RunName, " ", r.Status, " ", len(r.values("loss"))))
	}
	slices.Sort(runs)
	return fmt.Sprint(runs)
}
