package trainer

import (
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// columnNumbers is a Finisher that sets the weight of each column to the column's number.
type columnNumbers struct{}

func (columnNumbers) Finish([]float32, ColumnScan) (func(first uint32, columns []float32), error) {
	return func(first uint32, columns []float32) {
		for i := range min(len(columns), 100) { // the rows of the test have no later column
			columns[i] = float32(first) + float32(i)
		}
	}, nil
}

// weightSum is a Model whose loss is the sum of the weights that the rows use.
type weightSum struct{}

func (weightSum) Evaluate(rows *batch.CSR, _ func(int) bool, weights []float32, into *metric.Summary) {
	for _, column := range rows.Columns {
		into.Loss += float64(weights[column])
	}
}

// Config.Finisher applies with the true numbers of the columns, however few the rows are or large the model is.
func TestFinisherOfConfigAlwaysApplies(t *testing.T) {
	for _, columns := range []int64{1000, maxWholeModelKeys + 1} {
		small := planOf(t, 100)
		train := *small.Train
		train.Columns = columns
		p := plan.New(small.Job, &train)
		servers := &fakeServers{weights: make([]float32, p.Keys), ranges: p.Ranges}
		host := NewHost(Config{Plan: p, Train: syntheticShards{plan: p}, Model: weightSum{}, Finisher: columnNumbers{},
			Servers: servers})
		defer host.Close()
		scorer, err := host.NewScorer(t.Context(), plan.SetTrain, 0)
		if err != nil {
			t.Fatal(err)
		}
		row := &batch.CSR{Offsets: []uint32{0, 2}, Columns: []uint32{7, 30}, Values: []float32{1, 1}, Labels: []float32{0}}
		sum := metric.NewSummary(1)
		if err := scorer.Add(t.Context(), []*batch.CSR{row}, sum); err != nil || sum.Loss != 37 {
			t.Errorf("%d columns: the weights sum to %v, want 37; error %v", columns, sum.Loss, err)
		}
	}
}
