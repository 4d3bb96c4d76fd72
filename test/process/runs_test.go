package process

import (
	"encoding/json"
	"strings"
	"testing"
)

// TestRuns: what differs between two runs is shown, and nothing else of their
// settings.
func TestRuns(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("train", "job.yaml")
	p.ok("train", "job.yaml", "output=other", "optimizer.rate=0.001", "run.stop={metric: auc}", "data.holdout=0.2")
	lines := map[string][]string{}
	for line := range strings.Lines(p.ok("runs", "out", "other")) {
		words := strings.Fields(line)
		if title := len(words); title > 2 && strings.HasPrefix(line, "train ") {
			lines[words[0]+" "+words[1]] = words[2:]
		} else if title > 1 {
			lines[words[0]] = words[1:]
		}
	}
	for key, want := range map[string]string{"optimizer.rate": "2.8 0.001", "run.stop.metric": "- auc", "data.holdout": "- 0.2", "rows": "60 "} {
		if got := strings.Join(lines[key], " "); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", key, got, want)
		}
	}
	if got := lines["train logloss"]; len(got) != 3 || got[1] != "+" {
		t.Errorf("the better log loss is not marked: %v", got)
	}
	for _, key := range []string{"output", "model.kind", "run.seed", "run.checkpoint.to"} {
		if lines[key] != nil {
			t.Errorf("%s is shown: %v", key, lines[key])
		}
	}
	if got := lines["model"]; len(got) != 2 || !strings.HasPrefix(p.report("out").ModelSHA256, got[0]) || len(got[0]) != 12 {
		t.Errorf("model %v", got)
	}
	var shown []struct {
		Output   string
		Settings map[string]any
		Report   struct {
			Hash string `json:"model_sha256"`
		}
	}
	if err := json.Unmarshal([]byte(p.ok("runs", "out", "other", "--json")), &shown); err != nil || len(shown) != 2 || shown[1].Settings["optimizer.rate"] != 0.001 || shown[0].Report.Hash != p.report("out").ModelSHA256 {
		t.Errorf("%v: %+v", err, shown)
	}
	p.ok("runs", "out", "other", "--html", "runs.html")
	if page := p.read("runs.html"); !strings.Contains(page, "optimizer.rate") || !strings.Contains(page, "Validation auc") || strings.Contains(page, "<mark") {
		t.Errorf("runs with different validation rows: %s", page)
	}
	p.refused(exitUsage, "--html out: not a regular file: choose another file", "runs", "out", "--html", "out")
	p.refused(exitUsage, "nowhere: not a finished run: report.json is missing", "runs", "out", "nowhere")
	p.refused(exitUsage, "expected the output directories of one or more runs (see parley runs --help)", "runs")
}

// TestRunsShowTheValuesUsed: the table has the values that Parley chose, and none of the stored job's placeholders.
func TestRunsShowTheValuesUsed(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("rows.csv", "x,y\n"+strings.Repeat("1.5,no\n2.5,yes\n3.5,yes\n2.5,no\n", 20))
	train := "train rows.csv --label y --model "
	p.says(t, exitDone, "", train+"gbdt output=auto")
	p.says(t, exitDone, "", train+"gbdt output=set model.l2=3 model.min_rows=2 model.bins=9 model.row_fraction=0.9 optimizer.rate=0.5")
	p.says(t, exitDone, "", train+"logistic output=linear")
	check := func(rows ...string) {
		t.Helper()
		table := strings.Join(strings.Fields(p.ok("runs", "auto", "set", "linear")), " ")
		for _, row := range rows {
			if !strings.Contains(table, row) {
				t.Errorf("%q is not in %s", row, table)
			}
		}
	}
	check("model.l2 1 3 ", "model.min_rows 5 2 -", "model.bins 63 9 -", "model.row_fraction 0.7 0.9 -", "optimizer.rate 0.05 0.5 -")
	// The reports of earlier releases have no decision for model.l2.
	p.write("auto/report.json", strings.ReplaceAll(p.read("auto/report.json"), `"model.l2"`, `"other"`))
	check("model.l2 auto 3 ")
}
