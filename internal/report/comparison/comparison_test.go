package comparison

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
)

func TestTableShowsChosenValues(t *testing.T) {
	auto := newRun(t, `{"model": {"l2": 0}, "run": {"rules": 2}, "open": {"l2": true}}`,
		`{"column": "age", "as": "number"}`, `{"key": "model.l2", "value": 0.0006, "why": "cross-validation"}`)
	for other, want := range map[string][]Cell{
		`{"model": {"l2": 0.01, "raw_penalty": true}, "run": {"rules": 2}}`: {{Text: "0.0006 (standardized)"}, {Text: "0.01"}},
		`{"model": {"l2": 0.01}}`:                      {{Text: "0.0006 (standardized)"}, {Text: "0.01"}}, // legacy jobs do not standardize
		`{"model": {"l2": 0.01}, "run": {"rules": 2}}`: {{Text: "0.0006"}, {Text: "0.01"}},
		`{"model": {"l2": 0}}`:                         {{Text: "0.0006"}, {Text: "0"}},
	} {
		if diff := cmp.Diff([]Row{{"model.l2", want}}, settingRows(auto, newRun(t, other))); diff != "" {
			t.Errorf("beside %s: %s", other, diff)
		}
	}
}

func TestTableHidesInternalFields(t *testing.T) {
	internal := newRun(t, `{"auto_loss": "any", "open": {"rules": 1}, "data": {"rules": 4, "quality": {"max_bad_rows": 0}}, "run": {"rules": 2, "seed": 7},
		"model": {"expected_label": true, "open_loss": {"x": 1}, "init_sha256": "ab"}}`)
	want := []Row{{"model.init_sha256", []Cell{{Text: "ab"}, {Text: "-"}}}, {"run.seed", []Cell{{Text: "7"}, {Text: "-"}}}}
	if diff := cmp.Diff(want, settingRows(internal, newRun(t, `{}`))); diff != "" {
		t.Error(diff)
	}
}

func TestTableShortensListsOfNamesOnly(t *testing.T) {
	a := newRun(t, `{"data": {"ignore": ["id", "1"]}, "model": {"hidden": [64, 64]}}`)
	b := newRun(t, `{"data": {"ignore": ["1", "zip"]}, "model": {"hidden": [64]}}`)
	want := []Row{{"data.ignore", []Cell{{Text: `"id"`}, {Text: `"zip"`}}}, {"model.hidden", []Cell{{Text: "64 64"}, {Text: "64"}}}}
	if diff := cmp.Diff(want, settingRows(a, b)); diff != "" {
		t.Error(diff)
	}
}

func newRun(t *testing.T, spec string, decisions ...string) *Run {
	t.Helper()
	report := &artifact.Report{}
	for _, d := range decisions {
		report.Decisions = append(report.Decisions, json.RawMessage(d))
	}
	r, err := New("run", []byte(spec), report)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// settingRows returns the table of runs without metrics, less the figures that every table has.
func settingRows(runs ...*Run) []Row {
	rows := Table(runs)
	return rows[:len(rows)-len(figures)]
}
