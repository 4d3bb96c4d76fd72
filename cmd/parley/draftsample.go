package main

import (
	"encoding/json"
	"os"
	"path/filepath"

	"parley/datashard/survey"
	"parley/internal/artifact"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	parleyv1 "parley/proto/parley/v1"
)

// allRowsHint follows the error of a job that was drafted from a sample, in commands that do not draft it again.
const allRowsHint = ". The job was drafted from a sample. If it rejects rows that the sample lacked, such as those " +
	"of a rare class, draft it again from the data with --all-rows"

// sampleHint returns allRowsHint if a job file was drafted from a sample, and otherwise "".
func sampleHint(file string) string {
	if text, err := os.ReadFile(file); err == nil && survey.IsDraftOfSample(text) {
		return allRowsHint
	}
	return ""
}

// causeOf returns why a job on a cluster has ended, with the sampleHint of its output if it has failed before training.
func causeOf(s *parleyv1.JobStatus) string {
	if s.GetPhase() != "failed" || s.GetRound() > 0 {
		return s.GetCause()
	}
	j, err := job.Decode(s.GetSpec())
	if err != nil { // a list of jobs has no specs
		return s.GetCause()
	}
	return s.GetCause() + sampleHint(filepath.Join(j.Output, draftFile))
}

// warnUnsampled adds the warning about columns that the sample of a draft has lacked to the report of its job.
func (o trainOptions) warnUnsampled(j *job.Job, outcome *parleyv1.Outcome) {
	var report artifact.Report
	if o.seen == nil || json.Unmarshal(outcome.GetReport(), &report) != nil { // saving reports a damaged one
		return
	}
	report.Warnings = append(report.Warnings, o.seen.Warnings(j, datastats.DecisionsOf(report.Decisions))...)
	if text, err := json.Marshal(&report); err == nil {
		outcome.Report = text
	}
}
