package httpapi

// This file has what the pages show of run.publish (docs/adr/0064-versions.md).

import (
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/report/retraining"
)

// rejectedState is what the pages call a job whose model is rejected. Its phase is done.
const rejectedState = "rejected"

// Rejected reports whether the job is done, and its model has failed run.publish.require.
func (j *Job) Rejected() bool { return j.Published != nil && !*j.Published }

// InVersions reports whether the job's model has become a version of its output.
func (j *Job) InVersions() bool { return j.Published != nil && *j.Published }

// ShortRefusal is the list of the requirements that the job's model has failed.
func (j *Job) ShortRefusal() string {
	return strings.TrimPrefix(j.Refusal, require.ErrUnmet.Error()+": ")
}

// Publishes reports whether the job is a batch job with run.publish. It needs Spec.
func (j *Job) Publishes() bool {
	spec, err := job.Decode(j.Spec)
	return err == nil && spec.Publishes()
}

// publicationView is the verdict on a job's model, with what it rests on.
type publicationView struct {
	*artifact.Publication
	Differences []retraining.Difference
}

// Verdict returns what run.publish has decided, or nil if the job has no such result.
func (p *jobView) Verdict() *publicationView {
	if p.Result == nil || p.Result.Publication == nil {
		return nil
	}
	v := &publicationView{Publication: p.Result.Publication}
	if v.Comparison != nil {
		v.Differences = retraining.Differences(v.Comparison.Measures)
	}
	return v
}
