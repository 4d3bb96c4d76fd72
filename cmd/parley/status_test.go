package main

import (
	"errors"
	"strings"
	"testing"

	"parley/node"
	parleyv1 "parley/proto/parley/v1"
)

// Scripts read what is not written to a terminal, so there the columns keep their form.
func TestTablesHidePlaceholderEpochs(t *testing.T) {
	s := &parleyv1.StatusReply{Jobs: []*parleyv1.JobStatus{{Job: "a-1", Phase: "queued", Epochs: 5},
		{Job: "b-1", Phase: "training", Epoch: 2, Epochs: 7, Round: 10, Rounds: 70}}}
	for _, terminal := range []bool{true, false} {
		var status, jobs strings.Builder
		if err := errors.Join(printStatus(&status, s, terminal), printJobs(&jobs, node.StatusOf(s).Jobs, terminal)); err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{status.String(), jobs.String()} {
			if strings.Contains(text, "0/5") == terminal || !strings.Contains(text, "2/7") {
				t.Errorf("terminal %v:\n%s", terminal, text)
			}
		}
	}
}

func TestStatusShortensLongErrors(t *testing.T) {
	s := &parleyv1.StatusReply{Jobs: []*parleyv1.JobStatus{{Job: "a-1", Phase: "failed", Cause: "a short one"},
		{Job: "b-1", Phase: "failed", Cause: strings.Repeat("long ", 100)}}}
	var terminal, pipe strings.Builder
	if err := errors.Join(printStatus(&terminal, s, true), printStatus(&pipe, s, false)); err != nil {
		t.Fatal(err)
	}
	text := terminal.String()
	if strings.Count(text, "long") > 30 || !strings.Contains(text, "… (see parley job why b-1)\n") || !strings.Contains(text, "a short one\n") {
		t.Error(text)
	}
	if strings.Count(pipe.String(), "long") != 100 {
		t.Error(pipe.String())
	}
}
