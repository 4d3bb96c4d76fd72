package quasinewton

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// With the default tolerance of lbfgs, the objective is that of scikit-learn up to the six decimals of its stored
// weights. A looser tolerance takes fewer passes.
func TestToleranceOfLBFGS(t *testing.T) {
	var exactPasses, loosePasses int
	for _, r := range readReferences(t) {
		t.Run(r.String(), func(t *testing.T) {
			c, loose := r.newCluster(t, "optimizer.kind=lbfgs"), r.newCluster(t, "optimizer.kind=lbfgs", "run.tolerance=0.03")
			null, best := r.objective(usedParameters(c)), r.objective(r.Optimum)
			converged := c.run(t, 1, c.plan.Rounds) && loose.run(t, 1, loose.plan.Rounds)
			left, passes := (r.objective(usedParameters(c))-best)/(null-best), len(c.ranges[0].Tallies())
			most := 1e-9
			if r.Loss == "quantile" { // its corner stays a little rounded
				most = 1e-3
			}
			t.Logf("%d passes leave %.2g of the gain", passes, left)
			if !converged || passes > 150 || !(math.Abs(left) < most) {
				t.Errorf("%d passes leave %.2g of the gain (converged: %t)", passes, left, converged)
			}
			exactPasses, loosePasses = exactPasses+passes, loosePasses+len(loose.ranges[0].Tallies())
		})
	}
	if 4*loosePasses > 3*exactPasses {
		t.Errorf("the loose tolerance takes %d passes in all, and the default %d", loosePasses, exactPasses)
	}
}

// A job that has only the weights of an earlier fit goes on from them, and does not return to the strong penalties.
func TestContinuesFromWeights(t *testing.T) {
	for _, r := range readReferences(t) {
		if r.Loss == "quantile" { // it begins with the widest corner again
			continue
		}
		earlier, c := r.newCluster(t, "optimizer.kind=lbfgs", "run.tolerance=0.01"), r.newCluster(t, "optimizer.kind=lbfgs")
		earlier.run(t, 1, earlier.plan.Rounds)
		for i, old := range earlier.ranges {
			check(t, c.ranges[i].SetWeights(old.Weights(nil)))
		}
		before := r.objective(usedParameters(c))
		c.run(t, 1, 3*rounds)
		if after := r.objective(usedParameters(c)); after > before+1e-9 {
			t.Errorf("%s: three passes raise the objective from %v to %v", r, before, after)
		}
	}
}

// rareColumns has the rows of ../testdata/optimum.py, as one shard. It implements trainer.ShardLoader.
type rareColumns struct {
	Columns          int64
	Value            float32
	Rows             [][]uint32
	Classes, Numbers []float32
	labels           []float32
}

func (r *rareColumns) Load(context.Context, param.ShardID, *batch.RowBuffer) (*batch.CSR, error) {
	rows := &batch.CSR{Labels: append([]float32{}, r.labels...), Offsets: []uint32{0}}
	for _, row := range r.Rows {
		for _, column := range row {
			rows.Columns, rows.Values = append(rows.Columns, column), append(rows.Values, r.Value)
		}
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
	}
	return rows, nil
}

func (r *rareColumns) newCluster(t *testing.T, model string) *cluster {
	j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: "+model+", run: {workers: 1}, output: out}"), nil)
	check(t, err)
	n := int64(len(r.Rows))
	train := &plan.Manifest{Rows: n, Columns: r.Columns, Sparse: true, Shards: plan.Shards{{Rows: n}}}
	if r.labels = r.Numbers; j.Model.RowLoss().Labels.AreClasses() {
		r.labels, train.Labels = r.Classes, []plan.Label{{Value: -1}, {Value: 1}}
	}
	rows, _ := r.Load(t.Context(), 0, nil)
	sample := &scaling.Sample{Rows: rows, Columns: r.Columns, Labels: train.LabelValues(), Raw: true}
	train.Statistics = scaling.Measure(sample)
	train.Statistics.Frequent = sample.Frequent(sample.Counts())
	j, _ = choice.Of(nil, plan.New(j, train))
	return newCluster(t, plan.New(j, train), r)
}

// TestSparseOptimum: on small data, model.l1 finds scikit-learn's optimum and its zeros (../testdata/sparse.py).
func TestSparseOptimum(t *testing.T) {
	var data rareColumns
	var optima []struct {
		Model             string
		L1, L2, Objective float64
		Nonzeros          int
	}
	for name, dst := range map[string]any{"optimum.json": &data, "sparse.json": &optima} {
		text, err := os.ReadFile("../testdata/" + name)
		check(t, err)
		check(t, json.Unmarshal(text, dst))
	}
	for _, want := range optima {
		model := fmt.Sprintf("{kind: %s, l1: %g, l2: %g}", want.Model, want.L1, want.L2)
		c := data.newCluster(t, model)
		converged := c.run(t, 1, c.plan.Rounds)
		weights, objective, nonzeros := linalg.Doubles(c.model()), 0.0, 0
		for i, row := range data.Rows {
			margin, label := weights[data.Columns], float64(data.labels[i])
			for _, column := range row {
				margin += weights[column] * float64(data.Value)
			}
			if want.Model == "logistic" {
				label = max(0, label)
			}
			objective += naiveLoss(want.Model, []float64{margin}, label) / float64(len(data.Rows))
		}
		for _, w := range weights[:data.Columns] {
			objective += want.L2/2*w*w + want.L1*math.Abs(w)
			if w != 0 {
				nonzeros++
			}
		}
		excess, passes := objective/want.Objective-1, len(c.ranges[0].Tallies())
		t.Logf("%s: %d passes, %.1e above the optimum", model, passes, excess)
		if !converged || math.Abs(excess) > 1e-7 || nonzeros < want.Nonzeros || nonzeros > want.Nonzeros+1 || passes > 150 {
			t.Errorf("%s: %d passes, objective %v with %d weights, want %v with %d", model, passes, objective, nonzeros, want.Objective, want.Nonzeros)
		}
	}
}

// A fit on large data may end between two passes, when its gradient shows that little is left. Its model is then the
// last accepted point, and is as near to the optimum as that rule promises.
func TestFitEndsByItsGradient(t *testing.T) {
	f := newFit(t, generate(8000, 2, 0.7), "model.l2=3e-4", "run.ranges=3")
	f.method.Thorough, f.method.OneFold = false, true
	round := param.Round(0)
	for ; !f.solvers[0].path.over; round++ {
		f.step(round)
		f.restoreSolvers()
	}
	if last := (round - 1) % rounds; last != roundSolveHead {
		t.Fatalf("the fit has ended in round %d of its epoch", last)
	}
	for !f.step(round) {
		round++
	}
	if !slices.Equal(f.gather(slotTrial), f.gather(slotPoint)) {
		t.Error("the trial point has moved after the end")
	}
	early := f.solvers[0].path

	f.method.Tolerance = 1e-4
	f.start()
	f.run()
	if left := early.objective - f.solvers[0].path.objective; !(left > 0 && left < mostShare*early.gain) {
		t.Errorf("%.2g of the gain is left", left/early.gain)
	}
}

// Only the last range has the biases, and it tells the others if a mean prediction is off.
func TestRangesLearnOfAnUncalibratedBias(t *testing.T) {
	f := newFit(t, generate(500, 2, 0.7), "model.l2=3e-4", "run.ranges=3")
	f.step(roundPass)
	f.step(roundFirstLoop)
	biases, _ := f.solvers[len(f.solvers)-1].biases()
	for gradient, want := range map[float32]float64{0: 0, 0.01: 1} {
		biases.Slot(slotGradient)[0] = gradient
		check(t, f.readMessages(func(id param.RangeID) []float32 { return f.solvers[id].Attachment(roundSolveHead) }))
		if got := f.totals[termUncalibrated]; got != want {
			t.Errorf("with the gradient %g, the sum is %g, want %g", gradient, got, want)
		}
	}
}
