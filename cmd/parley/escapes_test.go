package main

import (
	"strings"
	"testing"

	"parley/node/httpapi"
	parleyv1 "parley/proto/parley/v1"
)

// hostile clears the screen in two ways, and begins a line of its own.
const hostile = "a\x1b[2J\u009b2J\nforged"

func checkEscaped(t *testing.T, what any, text string) {
	t.Helper()
	if strings.ContainsAny(text, "\x1b\u009b") || strings.Contains(text, "\nforged") || !strings.Contains(text, "forged") {
		t.Errorf("%q printed:\n%q", what, text)
	}
}

func TestJobsAreEscaped(t *testing.T) {
	t.Parallel()
	var jobs, status strings.Builder
	printJobs(&jobs, []httpapi.Job{{ID: "a-1", User: hostile, Cause: hostile, Warning: hostile}}, false)
	checkEscaped(t, "jobs", jobs.String())
	printStatus(&status, &parleyv1.StatusReply{Jobs: []*parleyv1.JobStatus{{Job: "a-1", Cause: hostile}}}, true)
	checkEscaped(t, "status", status.String())
}
