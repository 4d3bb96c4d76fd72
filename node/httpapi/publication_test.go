package httpapi

import (
	"encoding/json"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
)

// daily returns a cluster on which a job with run.publish has been published, rejected and stopped.
func daily(t *testing.T) *fakeNode {
	t.Helper()
	text := strings.Replace(jobYAML, "{train:", "{holdout: 0.1, train:", 1) + "run: {publish: {require: auc>=0.7}}\n"
	spec, err := job.Parse("job.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	f := &fakeNode{jobs: map[string]*Job{}}
	for _, j := range []Job{
		{ID: "d-1", Phase: "done", Published: new(true), Window: &plan.Window{Key: "dt", First: "03-01", Last: "03-05"},
			Score:  &Score{Set: "holdout", Metric: "auc", Value: 0.8},
			Report: json.RawMessage(`{"publication": {"published": true, "skipped": ["difference.auc>=0"]}}`)},
		{ID: "d-2", Phase: "done", Published: new(false),
			Window:  &plan.Window{Key: "<dt>", First: "03-02", Last: "03-06"},
			Refusal: "requirement not met: auc>=0.7 (auc is 0.5)",
			Report: json.RawMessage(`{"publication": {
				"requirements": [{"requirement": "auc>=0.7", "metric": "auc", "value": 0.5}, {"requirement": "r2>0"}],
				"comparison": {"set": "holdout", "against": 4, "measures": {"rows": 120, "auc": 0.5,
					"difference.auc": -0.25, "difference.auc.low": -0.3, "difference.auc.high": -0.2}}}}`)},
		{ID: "d-3", Phase: "stopped"},
	} {
		j.Data = "/lake"
		j.Spec = spec.Canonical()
		f.status.Jobs = append(f.status.Jobs, j)
		f.jobs[j.ID] = &j
	}
	return f
}

func TestPagesOfPublications(t *testing.T) {
	const green, red = `class="phase done">done<`, `class="phase rejected">rejected<`
	for _, c := range []struct {
		path       string
		has, lacks []string
	}{
		{"/", []string{green, red, ">published<", "dt=03-01..03-05", "&lt;dt&gt;=03-02", ">auc&gt;=0.7 (auc is 0.5)<"},
			[]string{"<dt>=03"}},
		{"/?state=rejected", []string{"job-d-2"}, []string{"job-d-1", green}},
		{"/?state=done", []string{"job-d-1"}, []string{"job-d-2"}},
		{"/?q=03-06", []string{"job-d-2"}, []string{"job-d-1"}},
		{"/jobs/d-1", []string{green, "has been published", ">skipped<"}, []string{"rejected", `id="comparison"`}},
		{"/jobs/d-2", []string{red, "out/rejected", ">0.5<", ">undefined<", "Version 4", ">0.75<", "-0.3 to -0.2",
			"120 validation rows"}, []string{green}},
		{"/jobs/d-3", []string{"repeat its <code>parley train"}, []string{`id="resume"`, `id="verdict"`}},
		{"/jobs/d-1/clone", []string{"Remove <code>run.publish"}, nil},
		{"/v1/jobs", []string{`"published":true`, `"published":false,"refusal":"requirement`, `"last":"03-05"`}, nil},
		{"/v1/jobs/d-3", nil, []string{`"published"`, `"window"`}},
		{"/metrics", []string{`parley_job_rejected{parley_job="d-1"} 0`, `parley_job_rejected{parley_job="d-2"} 1`},
			[]string{`parley_job_rejected{parley_job="d-3"}`}},
	} {
		w := ask(daily(t).handler(), "GET", c.path, "")
		if w.Code != 200 {
			t.Fatalf("%s: %d %s", c.path, w.Code, w.Body)
		}
		for _, text := range c.has {
			if !strings.Contains(w.Body.String(), text) {
				t.Errorf("%s lacks %q", c.path, text)
			}
		}
		for _, text := range c.lacks {
			if strings.Contains(w.Body.String(), text) {
				t.Errorf("%s has %q", c.path, text)
			}
		}
	}
}

// Over HTTP nothing looks for an earlier model or writes the output, so these jobs would do less than they say.
func TestJobsThatNeedTheCommand(t *testing.T) {
	f := daily(t)
	checkProblem(t, ask(f.handler(), "POST", "/v1/jobs/d-3/resume", "{}", asJSON), 409, "repeat its parley train")
	startsFrom := strings.Replace(jobYAML, "logistic", "logistic, start_from: /m", 1)
	checkProblem(t, ask(f.handler(), "POST", "/v1/jobs", startsFrom, asYAML), 422, "model.start_from")
	if f.submitted != nil {
		t.Error("a job was submitted")
	}
}
