package boost

import (
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

func setupFor(rows int64) *setup {
	j := &job.Job{Model: job.Model{Kind: "gbdt", Loss: "logistic"}}
	j.Model.AutoKeys = []string{"model.trees", "model.leaves", "optimizer.rate"}
	train := &plan.Manifest{Labels: []plan.Label{{Value: 0, Rows: rows / 2}, {Value: 1, Rows: rows / 2}}}
	train.Statistics = &scaling.Statistics{LabelMean: 0.5, MeanWeight: 1}
	return newSetup(&plan.Plan{Job: j, Train: train, TrainRows: rows}, new(batch.CSR), 10, nil)
}

func TestLargeDataHasLongBins(t *testing.T) {
	if s := setupFor(longRows); !s.Long || s.Stop.RowShare == 0 || setupFor(longRows-1).Long {
		t.Errorf("got %+v", s)
	}
}

func TestOnlyLargeClassificationsWithoutWeightsAreCoarse(t *testing.T) {
	for name, c := range map[string]struct {
		model  job.Model
		rows   int64
		sparse bool
		coarse bool
	}{
		"two classes":   {model: job.Model{Loss: "logistic"}, rows: 1e6, coarse: true},
		"many classes":  {model: job.Model{Loss: "softmax"}, rows: 1e6, coarse: true},
		"few rows":      {model: job.Model{Loss: "logistic"}, rows: 1e5},
		"a regression":  {model: job.Model{Loss: "mse"}, rows: 1e6},
		"counts":        {model: job.Model{Loss: "poisson"}, rows: 1e6},
		"class weights": {model: job.Model{Loss: "logistic", ClassWeight: "balanced"}, rows: 1e6},
		"sparse rows":   {model: job.Model{Loss: "logistic"}, rows: 1e6, sparse: true},
	} {
		c.model.Kind = "gbdt"
		p := &plan.Plan{Job: &job.Job{Model: c.model}, Train: &plan.Manifest{Sparse: c.sparse}, TrainRows: c.rows}
		if got := rowBits(p); got > 0 != c.coarse {
			t.Errorf("%s: a row keeps %d bits", name, got)
		}
	}
}

// A job of release 0.3.0 has no long bins, RowBits or RowShare in its log, and goes on with that setup.
func TestSetupOfEarlierRelease(t *testing.T) {
	earlier, today := setupFor(longRows), setupFor(longRows)
	earlier.Long, earlier.RowBits, earlier.Stop.RowShare = false, 0, 0
	if !today.continues(earlier) {
		t.Error("the earlier setup is refused")
	}
	if earlier.Features = []binning{{}}; today.continues(earlier) {
		t.Error("a setup with other bins is accepted")
	}
}

func TestWorkersFollowTheRowsAndRangesTheServers(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "xwakmd", keys: "model.trees=1"})
	if got := choice.Ranges(Hooks{}, p.plan, 16, 16); got != 1 {
		t.Errorf("a small job gets %d ranges", got)
	}
	p.reshape(t, func(s *setup) { s.Leaves = 4096 })
	columns := len(setupOf(p.plan.Train).layout().columns)
	for servers, want := range map[int]int{5: 5, 16: columns} {
		if got := choice.Ranges(Hooks{}, p.plan, servers, servers); got != want {
			t.Errorf("%d servers get %d ranges of large histograms, want %d", servers, got, want)
		}
	}
	p.plan.Job.AutoWorkers, p.plan.TrainRows = true, 1<<27
	if j, _ := choice.Of(Hooks{}, p.plan); j.Run.Workers != 256 {
		t.Errorf("%d rows get %d workers", p.plan.TrainRows, j.Run.Workers)
	}
}
