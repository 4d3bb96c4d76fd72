package httpapi

import (
	"strings"
	"testing"
)

func TestResult(t *testing.T) {
	const path = "/v1/jobs/j-1/result"
	f := tale()
	checkProblem(t, ask(f.handler(), "GET", path, ""), 404, "has no result yet")
	checkProblem(t, ask(f.handler(), "GET", "/v1/jobs/none/result", ""), 404, "no job")
	f.job.Phase = "done"
	if w := ask(f.handler(), "GET", path, ""); w.Code != 200 || w.Body.String() != `{"phase":"done","report":{"rows":1}}` {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	f.job.Phase, f.updates[1].Outcome = "failed", &JobOutcome{Phase: "failed", Cause: "no rows"}
	if w := ask(f.handler(), "GET", path, ""); w.Code != 200 || w.Body.String() != `{"phase":"failed","cause":"no rows"}` {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestRunIDsOfAirflow(t *testing.T) {
	for _, id := range []string{"manual__2026-12-22T16:10:05.902595+00:00", "clicks/asset_triggered__2026-12-22T16:10:05+00:00_a~B", strings.Repeat("x", 250)} {
		f := cluster()
		if w := ask(f.handler(), "POST", "/v1/jobs", jobJSON, asJSON, "Idempotency-Key: "+id); w.Code != 201 || f.runs[0] != id {
			t.Errorf("%s: %d %s", id, w.Code, w.Body)
		}
	}
}
