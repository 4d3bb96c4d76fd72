package httpapi

import (
	"encoding/json"
	"strings"
	"testing"
)

func idleStream() *Job {
	return &Job{ID: "s-1", Phase: "training", Data: "/in", Owner: "/in", Since: 900, Seconds: 1000,
		History: json.RawMessage(`{"Timing": {"Workers": [{"Node": "n", "Spent": {"Rounds": 2, "Push": 9000000}}]}}`),
		Stream: json.RawMessage(`{"version": 8,
			"versions": [{"version": 7, "metrics": {"auc": 0.8125}}, {"version": 8, "rollback_of": 5}],
			"windows": [{"end": "2026-01-02T03:00:00Z", "metrics": {"auc": 0.7}}, {"end": "2026-01-02T04:00:00Z", "metrics": {"auc": 0.8}}]}`)}
}

func TestPagesOfStreamsAndTasks(t *testing.T) {
	f := finished(t)
	f.jobs["s-1"] = idleStream()
	f.jobs["t-1"] = &Job{ID: "t-1", Phase: "scoring", Task: "predict", Spec: json.RawMessage(`{"task": {"models": [{"path": "/runs/churn"}]}}`)}
	f.status = Status{Jobs: []Job{{ID: "f-1", Phase: "failed", Cause: "node 127.0.0.1:27750-8d68: data.train: /a/long/path/x.csv: no such file"}}}
	for path, texts := range map[string][]string{
		"/jobs/s-1": {"/v1/jobs/s-1/model?version=7", "0.8125", "rollback to 5", "min relative to 01-02 04:00:00", "not the bottleneck"},
		"/jobs/t-1": {"/runs/churn"},
		"/":         {">data.train: x.csv: no such file<"},
	} {
		page := ask(f.handler(), "GET", path, "").Body.String()
		for _, text := range texts {
			if !strings.Contains(page, text) {
				t.Errorf("%s lacks %q", path, text)
			}
		}
	}
}

func TestIdleStreamIsNotStuck(t *testing.T) {
	j := idleStream()
	if waitOf(j) != 0 {
		t.Error("waiting for new rows counts")
	}
	j.Owner = "a node"
	if waitOf(j) != j.Since {
		t.Error("waiting for a node does not count")
	}
}
