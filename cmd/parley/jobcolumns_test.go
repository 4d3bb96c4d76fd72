package main

import (
	"errors"
	"strings"
	"testing"

	"parley/node"
	parleyv1 "parley/proto/parley/v1"
)

func TestTablesShowWindowsAndVerdicts(t *testing.T) {
	window := []byte(`{"key": "dt", "first": "1", "last": "5\t"}`)
	s := &parleyv1.StatusReply{Jobs: []*parleyv1.JobStatus{
		{Job: "a-1", Phase: "done", Window: window, Published: new(true)},
		{Job: "a-2", Phase: "done", Window: window, Published: new(false), Refusal: "requirement not met: auc>=1"},
		{Job: "b-1", Phase: "done"},
	}}
	for terminal, want := range map[bool][]string{
		true: {"WINDOW WHY\n", `dt=1..5\t published` + "\n", " done (rejected) ",
			`5\t rejected: auc>=1` + "\n", " - -\n"},
		// The columns and the phases are those of earlier releases.
		false: {" published; window dt=1..5", " done 0/0 ", ` rejected: auc>=1; window dt=1..5\t` + "\n", " -\n"},
	} {
		var status, jobs strings.Builder
		err := errors.Join(printStatus(&status, s, terminal), printJobs(&jobs, node.StatusOf(s).Jobs, terminal))
		if err != nil {
			t.Fatal(err)
		}
		for _, table := range []string{status.String(), jobs.String()} {
			var text string
			for line := range strings.Lines(table) {
				text += strings.Join(strings.Fields(line), " ") + "\n"
			}
			for _, part := range want {
				if !strings.Contains(text, part) {
					t.Errorf("terminal %v: no %q in\n%s", terminal, part, table)
				}
			}
			if !terminal && (strings.Contains(text, "WINDOW") || strings.Contains(text, "(rejected)")) {
				t.Errorf("the form has changed in a pipe:\n%s", table)
			}
		}
	}
}
