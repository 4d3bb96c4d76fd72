package runner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/node/exit"
)

func TestTimeLimitNamesOverridesForTheSameModel(t *testing.T) {
	f := newFixture(t)
	endless := []string{"model.trees=100000", "optimizer.rate=0.001"}
	var cut *Result
	for seconds := 1; cut == nil; seconds *= 3 { // a loaded machine needs longer for the first tree
		var err error
		cut, err = f.try(t.Context(), ofData("gbdt", append(endless, fmt.Sprintf("run.time_limit=%ds", seconds))...))
		if err != nil {
			f.failed(err, exit.Failed, "too short")
		}
	}
	again := Request{Path: cut.JobFile, Overrides: cut.Report.Overrides, Force: true}
	f.equal("hash", f.hash(again), cut.Report.ModelSHA256)
	f.equal("data.refit of the model", cut.Trained.Data.Refit, false)
}

func TestChoiceEndsAtAnyStep(t *testing.T) {
	f := newFixture(t)
	for step, reached := 1, true; reached; step++ {
		f.train(ofData("", fmt.Sprint("run.cut.choice=", step)).dry())
		steps := slices.DeleteFunc(f.said, func(s string) bool { return !strings.HasPrefix(s, "trying ") })
		if len(steps) >= step || (f.chosen == nil) != (step == 1) {
			t.Fatalf("a cut before step %d has run %q, and found %v", step, steps, f.chosen)
		}
		for _, c := range f.chosen {
			f.equal("error of "+c.Name, c.Error, "")
		}
		reached = len(steps) == step-1
	}
}

func TestTimeLimitThatIsNotReachedOrRefused(t *testing.T) {
	f := newFixture(t)
	r := f.train(ofJob("run.time_limit=1h")).Report
	f.equal("hash", r.ModelSHA256, f.hash(ofJob().into("plain")))
	f.equal("overrides", len(r.Overrides), 0)
	f.refuses(ofJob("run.time_limit=1h").folded(2), "--folds cannot")
	f.refuses(ofJob("run.time_limit=soon"), "in s, m or h")
	f.refuses(ofData("", "run.time_limit=1d"), "in s, m or h")
	for _, request := range []Request{ofJob("run.time_limit=1ns").forced(), ofData("", "run.time_limit=1ns")} {
		_, err := f.try(t.Context(), request)
		f.failed(err, exit.Failed, "1ns is too short")
	}
}
