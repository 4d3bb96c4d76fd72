package coordserver

// This file keeps the two things that the list of jobs shows from an ended job's report besides its score: which
// partitions it has trained on, and whether run.publish has accepted its model. jobRecord.end extracts them, and
// jobRecord.describe shows them.

import (
	"encoding/json"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// jobSummary is what the list of jobs shows of an ended job's data and publication. It is stored with the job's state,
// since the record of an archived job has no report.
type jobSummary struct {
	Window  *plan.Window `json:",omitempty"` // the partitions that the job has read; may be nil
	Judged  bool         `json:",omitempty"` // the model was checked against run.publish
	Refusal string       `json:",omitempty"` // why it was rejected; "" if it was not
}

// summaryOf returns the summary of a job that is done, and otherwise the zero value.
func summaryOf(o *parleyv1.Outcome) (s jobSummary) {
	var report struct {
		Window      *plan.Window
		Publication *artifact.Publication
	}
	if o.GetTask() || json.Unmarshal(o.GetReport(), &report) != nil { // a job that has failed has no report
		return s
	}
	s.Window = report.Window
	if p := report.Publication; p != nil {
		s.Judged = true
		s.Refusal = p.Refusal
	}
	return s
}

// windowOf returns the window of a running job's training data, or nil if it has none or has not been read.
func windowOf(m *coordinator.Machine) *plan.Window {
	if train := m.Manifest(); train != nil {
		return train.Window
	}
	return nil
}

// describeSummary adds the window and the result of run.publish to a status that has the state of the delivery already.
// An accepted model counts as published only once it has reached the output.
func (r *jobRecord) describeSummary(m *parleyv1.JobStatus) {
	s := r.summary
	if !r.over {
		s.Window = windowOf(r.machine)
	}
	if s.Window != nil {
		m.Window = mustMarshal(s.Window)
	}
	switch {
	case !s.Judged || m.GetPhase() != string(coordinator.Done):
	case s.Refusal != "":
		m.Published = new(false)
		m.Refusal = s.Refusal
	case r.delivery != nil && r.delivery.Done:
		m.Published = new(true)
	}
}
