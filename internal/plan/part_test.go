package plan

import (
	"testing"

	"parley/internal/job"
	"parley/internal/rows/batch"
)

func TestTrialUnderSplitHasRowsInItsFirstPart(t *testing.T) {
	j := new(job.Job)
	j.Run.Rules, j.Run.Validation = job.RunRules, &job.TrialFold{Folds: 5}
	p, rows := &Plan{Job: j, Train: &Manifest{Folds: new(Folds)}}, &batch.CSR{Folds: []uint8{1, 2}}
	if trains := p.Members(SetTrain, 0, rows.Folds); trains(0) || !trains(1) || p.Part(rows, 1) != 1 {
		t.Errorf("the latest training row is in part %d", p.Part(rows, 1))
	}
}
