package main

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/job"
)

// watchJob tells p of a job with these settings, and returns what p prints.
func watchJob(t *testing.T, settings string, p *progress) *strings.Builder {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte("{data: a.svm, output: out, "+settings+"}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	out := new(strings.Builder)
	p.out = out
	p.Submitted(j)
	return out
}

func TestOnlySettingsThatMatterAreShown(t *testing.T) {
	for _, live := range []bool{false, true} {
		p := &progress{live: live}
		out := watchJob(t, "model: logistic, run: {epochs: 3}", p)
		for _, c := range []struct {
			key, value, why string
			shown           bool
		}{
			{"model.leaves", "24", "the default for 6502 rows", false},
			{"data.text.min_df", "2", "a term of one document says nothing about topics", false},
			{"optimizer.kind", "newton", "until the model has converged", false},
			{"optimizer.kind", "adagrad", "the model is too large for newton", true},
			{"model.l2", "0", "run.epochs turns off the automatic L2 regularization", true},
			{"model.loss", "softmax", "the labels are strings", true},
			{"data.split.copies", "first_column, second_column", "20 rows are held out", true},
		} {
			out.Reset()
			p.Event(artifact.Event{Kind: artifact.EventDecision, Code: artifact.CodeSetting,
				Message:  c.key + ": " + c.value + ": " + c.why,
				Decision: artifact.Decision{Subject: c.key, Value: c.value, Why: c.why}})
			if got := out.String(); strings.Contains(got, c.why) != c.shown || strings.Contains(got, "second_column") {
				t.Errorf("terminal %v: %s gives %q", live, c.key, got)
			}
		}
	}
}

func TestLinesAboutTreesGetRarer(t *testing.T) {
	lines := func(embedded bool) (all []string) {
		synctest.Test(t, func(t *testing.T) {
			p := &progress{embedded: embedded}
			out := watchJob(t, "model: gbdt", p)
			for tree := 1; tree <= 25; tree++ {
				p.Event(artifact.Event{Kind: artifact.EventEpoch, Epoch: &tree, Message: fmt.Sprintf("epoch %d:", tree)})
				time.Sleep(time.Second)
			}
			all = strings.Split(strings.TrimSpace(out.String()), "\n")
		})
		return all
	}
	want := []string{"tree 1:", "tree 2:", "tree 4:", "tree 8:", "tree 16:", "tree 24:"}
	if diff := cmp.Diff(want, lines(true)); diff != "" {
		t.Error(diff)
	}
	if got := lines(false); len(got) != 25 || got[24] != "epoch 25:" {
		t.Errorf("scripts follow a job on a cluster by its epochs, but its lines are %q", got)
	}
}

func TestResidualIsShownOnlyOnceItIsMeasured(t *testing.T) {
	p := new(progress)
	if watchJob(t, "model: lsi", p); p.isMeasured(1) || p.isMeasured(0) || !p.isMeasured(1e-5) {
		t.Error("lsi shows the residual 1 or 0, or hides a measured one")
	}
	if watchJob(t, "model: linear", p); !p.isMeasured(1) {
		t.Error("a loss of 1 is hidden")
	}
}

func TestColumnCalledNameKeepsItsCase(t *testing.T) {
	const message = `some categories differ only in case: name has "a" and "A"`
	if got := sentences(message); len(got) != 1 {
		t.Errorf("the sentences are %q", got)
	}
}
