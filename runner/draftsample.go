package runner

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner/survey"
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

// CauseOf returns why a job on a cluster has ended, with the sampleHint of its output if it has failed before training.
func CauseOf(s *parleyv1.JobStatus) string {
	if s.GetPhase() != "failed" || s.GetRound() > 0 {
		return s.GetCause()
	}
	j, err := job.Decode(s.GetSpec())
	if err != nil { // a list of jobs has no specs
		return s.GetCause()
	}
	return s.GetCause() + sampleHint(filepath.Join(j.Output, draftFile))
}

// addWarnings adds the warnings of a draft to the report of its job, which keeps one for each of their codes.
// d may be nil.
func (d *draftedJob) addWarnings(outcome *parleyv1.Outcome) {
	var report artifact.Report
	isSilent := d == nil || d.warnings == nil
	if isSilent || json.Unmarshal(outcome.GetReport(), &report) != nil { // saving reports a damaged one
		return
	}
	// The job has measured related rows on another sample, and its scores would differ from those of the draft's notes.
	report.Warnings = slices.DeleteFunc(report.Warnings, func(w param.Warning) bool {
		return slices.ContainsFunc(d.warnings, func(own param.Warning) bool { return own.Code == w.Code })
	})
	report.Warnings = withNewWarnings(report.Warnings, d.warnings)
	if text, err := json.Marshal(&report); err == nil {
		outcome.Report = text
	}
}

// withNewWarnings appends those of the added warnings whose codes the others lack.
func withNewWarnings(all, added []param.Warning) []param.Warning {
	for _, w := range added {
		if !slices.ContainsFunc(all, func(own param.Warning) bool { return own.Code == w.Code }) {
			all = append(all, w)
		}
	}
	return all
}
