package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/feature/fitting"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan/choice"
	"parley/node/httpapi"
)

func TestProse(t *testing.T) {
	for message, want := range map[string]string{
		`data.train: a.csv:3: no column "x: the y"; the columns are a, b`: "data.train, a.csv:3: no column \"x: the\n  y\".\n  The columns are a, b.",
		"a.csv: has no label: set data.read={x: the y}":                   "a.csv has no label.\n  Set data.read={x: the y}",
		"it was stopped: continue with parley resume runs/a --force":      "it was stopped.\n  Continue with\n  parley resume runs/a --force",
		"odd cell \u00a0 in \x1b[2J: age is missing":                      "odd cell \u00a0 in \\x1b[2J: age is missing",
	} {
		if got := string(prose("", message, 40)); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func TestDecisionSentences(t *testing.T) {
	var all []coltype.Decision
	for _, name := range strings.Fields("a b c d") {
		all = append(all, coltype.Decision{Column: name, As: cell.AsNumber, Missing: 1, Rows: 5, Why: coltype.WhyPlain},
			coltype.Decision{Column: name + "2", As: cell.AsCategory, Why: "it is unique: exclude it with {ignore: " + name + "2}"})
	}
	folded, _ := fitting.Folded(all)
	sentence := func(message string) string { // reading an event of an earlier release splits its message
		e := artifact.Event{Kind: artifact.EventDecision, Message: message}
		if err := e.UnmarshalJSON([]byte("{}")); err != nil {
			t.Fatal(err)
		}
		return decisionSentence(e)
	}
	got := []string{sentence(choice.Decide("model.loss", "mse", "of numbers").String())}
	for _, d := range folded {
		got = append(got, sentence(d.String()))
	}
	want := []string{"Using model.loss=mse (of numbers).", "Columns a, b and 2 more are numeric, 4 of 20 missing.",
		"Each of the columns a2, b2 and 2 more is categorical (it is unique). Exclude it with {ignore: COLUMN}"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestLimitOfEpochsIsNoPlan(t *testing.T) {
	jobs := []httpapi.Job{{Epoch: 148, Epochs: 5000, Rounds: 5000, Converges: true}, {Epoch: 2, Epochs: 5, Rounds: 50}}
	for _, terminal := range []bool{false, true} {
		var out strings.Builder
		err := printJobs(&out, jobs, terminal)
		if text := out.String(); err != nil || strings.Contains(text, "148/5000") == terminal || !strings.Contains(text, "2/5") {
			t.Errorf("terminal %v: %v\n%s", terminal, err, text)
		}
	}
}
