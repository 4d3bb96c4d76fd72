package httpapi

import (
	"html"
	"strings"
	"testing"

	"parley/internal/job"
)

func TestClonePage(t *testing.T) {
	j, err := job.Parse("j.yaml", []byte(`{data: "/d/</textarea>.svm", model: {kind: logistic, l2: 0},
		output: /out, run: {ranges: 4, checkpoint: {to: /keep}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	f := cluster()
	f.job.Spec, f.job.File = j.Canonical(), j.Origin.Public()
	checkText(t, ask(f.handler(), "GET", "/jobs/j-1/file", "").Body.String(), "output: /out\n", "to: /keep", "!open:", "!rules", "!may not reproduce")
	_, text, _ := strings.Cut(ask(f.handler(), "GET", "/jobs/j-1/clone", "").Body.String(), `autocapitalize="off">`)
	text, _, _ = strings.Cut(text, "</textarea>")
	if w := ask(f.handler(), "POST", "/v1/jobs", html.UnescapeString(text), asYAML); w.Code != 201 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	if c := f.submitted[0]; c.Data.Train.Path != j.Data.Train.Path || !strings.HasPrefix(c.Output, "j-") || c.Run.Checkpoint.To != c.Output+"/checkpoints" {
		t.Errorf("%s", c.Canonical())
	}
}
