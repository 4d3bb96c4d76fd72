package boost

import (
	"encoding/json"
	"testing"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

func setupFor(rules compat.RunRules, rows int64) *setup {
	j := &job.Job{Model: job.Model{Kind: "gbdt", Loss: "logistic"}}
	j.Run.Rules, j.Model.AutoKeys = rules, []string{"model.trees", "model.leaves", "optimizer.rate"}
	train := &plan.Manifest{Labels: []plan.Label{{Value: 0, Rows: rows / 2}, {Value: 1, Rows: rows / 2}}}
	train.Statistics = &scaling.Statistics{LabelMean: 0.5, MeanWeight: 1}
	return newSetup(&plan.Plan{Job: j, Train: train, TrainRows: rows}, new(batch.CSR), 10)
}

// A checkpoint is resumed only if its log begins with the bytes that the job's setup has now.
func TestJobsOfEarlierRulesKeepTheirSetup(t *testing.T) {
	if s := setupFor(job.RunRules, longRows); !s.Long || !s.Unbiased || s.Stop.RowShare == 0 || setupFor(job.RunRules, longRows-1).Long {
		t.Errorf("a new job has %+v", s)
	}
	const want = `{"Features":null,"Bias":[0],"Rows":8388608,"Seed":0,"Trees":5000,"Leaves":255,"Depth":0,"Bins":0,` +
		`"Rate":0.1,"RowFraction":0,"ColumnFraction":0,"L2":0,"MinHessian":0.001,"MinRows":0,"CategoryRows":0,"GroupRows":0,` +
		`"Smoothing":10,"MaxValue":4.743416490252569,"WeightUnit":1,"GainUnit":1,"Spread":0,"Folds":[1],"FoldShare":0.25,` +
		`"Stop":{"Patience":30,"MinDelta":0,"Tolerance":0.001,"Significant":0.00001430511474609375},"Outputs":0,"Rounds":0,"Width":0}`
	if got, err := json.Marshal(setupFor(3, longRows)); string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}
