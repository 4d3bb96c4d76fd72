package coordinator

// This file fails a training job that knows its model or its metrics to be wrong. Each error names the key that decides.

import (
	"cmp"

	"parley/internal/diagnostics/selfcheck"
)

// checkStart fails a job whose warm start would lose the earlier model, or could only be measured on that model's
// rows. It reports whether the job goes on. A job that continues from a checkpoint is not asked, so that its work is
// not lost.
func (t *trainingWorkflow) checkStart() bool {
	if t.firstFit != nil {
		return true
	}
	err := cmp.Or(selfcheck.CheckWarmStart(t.data.plan), selfcheck.Refusal(t.data.train.Warnings))
	if err != nil {
		t.fail(err)
		return false
	}
	if t.data.train.Learned != nil {
		t.logf("decision", "", "model.init has learned many of the held-out rows, so the metrics and intervals are "+
			"those of about %d others", t.data.plan.HeldOut)
	}
	return true
}

// acceptModel fails a job whose assembled model is useless, and reports whether the job goes on. A candidate of a draft
// is judged by its score instead.
func (t *trainingWorkflow) acceptModel(r *Result) bool {
	if err := selfcheck.Refusal(r.Warnings); err != nil && !t.job.Candidate {
		t.fail(err)
		return false
	}
	return true
}
