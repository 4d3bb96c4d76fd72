package coordserver

// This file keeps the two things that the list of jobs shows from an ended job's report besides its score: which
// partitions it has trained on, and whether run.publish has accepted its model. jobRecord.end extracts them, and
// jobRecord.describe shows them.
//
// Partitions divide a dataset by the value of a key, such as dt=2024-05-01. A plan.Window has the outermost such key,
// with the first and last of its values that the job has read, and their number. The job's manifest, which describes
// its data, has the window while it runs.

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
	// A job with Task is a scoring job, whose report is of another kind. A job that has failed has no report.
	if o.GetTask() || json.Unmarshal(o.GetReport(), &report) != nil {
		return s
	}
	s.Window = report.Window
	// Publication is the verdict of run.publish, and is nil for a job without that setting.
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

// describeSummary adds the window and the result of run.publish to a status. An accepted model counts as published only
// once its delivery is done, which copies it from the cluster to the job's output. Until then Published stays unset.
// The status must already reflect that delivery, which shows the job as saving while it is under way.
func (r *jobRecord) describeSummary(m *parleyv1.JobStatus) {
	// r.summary is set when the job has ended (r.over). Until then, only its machine knows the window.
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
