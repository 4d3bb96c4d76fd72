package main

import (
	"strings"
	"testing"

	"parley/node"
	parleyv1 "parley/proto/parley/v1"
)

func TestTablesHidePlaceholderEpochs(t *testing.T) {
	s := &parleyv1.StatusReply{Jobs: []*parleyv1.JobStatus{{Job: "a-1", Phase: "queued", Epochs: 5},
		{Job: "b-1", Phase: "training", Epoch: 2, Epochs: 7, Round: 10, Rounds: 70}}}
	var status, jobs strings.Builder
	printStatus(&status, s)
	printJobs(&jobs, node.StatusOf(s).Jobs, false)
	for _, text := range []string{status.String(), jobs.String()} {
		if strings.Contains(text, "0/5") || !strings.Contains(text, "2/7") {
			t.Error(text)
		}
	}
}

func TestStatusShortensLongErrors(t *testing.T) {
	var out strings.Builder
	printStatus(&out, &parleyv1.StatusReply{Jobs: []*parleyv1.JobStatus{{Job: "a-1", Phase: "failed", Cause: "a short one"},
		{Job: "b-1", Phase: "failed", Cause: strings.Repeat("long ", 100)}}})
	text := out.String()
	if strings.Count(text, "long") > 30 || !strings.Contains(text, "… (see parley job why b-1)\n") || !strings.Contains(text, "a short one\n") {
		t.Error(text)
	}
}

func TestRemovalSaysWhatStays(t *testing.T) {
	var out strings.Builder
	printRemoved(&out, []string{"a-1"})
	if text := out.String(); !strings.HasPrefix(text, "job a-1 is removed") || !strings.Contains(text, "checkpoints in shared storage") {
		t.Error(text)
	}
}
