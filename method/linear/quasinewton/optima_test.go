package quasinewton

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// reference is a case of testdata/optima.py, with its rows. It implements trainer.ShardLoader.
type reference struct {
	Loss     string
	L1, L2   float64
	Weighted bool
	Optimum  []float64

	features        [][]float64
	labels, weights []float64
}

// The features are spread over many unused columns, so that they are in different blocks and ranges.
const referenceFeatures, columnStride, shardRows = 12, 300, 50

func readReferences(t *testing.T) (all []*reference) {
	text, err := os.ReadFile("testdata/optima.json")
	check(t, err)
	check(t, json.Unmarshal(text, &all))
	text, err = os.ReadFile("testdata/rows.csv")
	check(t, err)
	table, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	check(t, err)
	for _, cells := range table[1:] {
		row := make([]float64, len(cells))
		for i, cell := range cells {
			row[i], err = strconv.ParseFloat(cell, 64)
			check(t, err)
		}
		for _, r := range all {
			weight := 1.0
			if r.Weighted {
				weight = row[0]
			}
			r.features = append(r.features, row[len(row)-referenceFeatures:])
			r.labels, r.weights = append(r.labels, row[slices.Index(table[0], r.Loss)]), append(r.weights, weight)
		}
	}
	return all
}

func (r *reference) String() string { return fmt.Sprintf("%s,l1=%g,l2=%g", r.Loss, r.L1, r.L2) }

func (r *reference) rows(lo, hi int) *batch.CSR {
	rows := &batch.CSR{FirstRow: int64(lo), Offsets: []uint32{0}, Labels: linalg.Singles(r.labels[lo:hi])}
	if r.Weighted {
		rows.Weights = linalg.Singles(r.weights[lo:hi])
	}
	for _, features := range r.features[lo:hi] {
		for j, x := range features {
			if x != 0 {
				rows.Columns, rows.Values = append(rows.Columns, uint32(j*columnStride)), append(rows.Values, float32(x))
			}
		}
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
	}
	return rows
}

func (r *reference) Load(_ context.Context, id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	return r.rows(int(id)*shardRows, int(id+1)*shardRows), nil
}

// newCluster plans the job of a case. Its settings are chosen as if the rows were a sample of a million, since small data
// would get another solver.
func (r *reference) newCluster(t *testing.T, overrides ...string) *cluster {
	model := cmp.Or(map[string]string{"mse": "linear", "quantile": "quantile, quantile: 0.7"}[r.Loss], r.Loss)
	text := fmt.Sprintf("{data: a.svm, model: {kind: %s, l1: %g, l2: %g}, run: {workers: 2}, output: out}", model, r.L1, r.L2)
	j, err := job.Parse("job.yaml", []byte(text), overrides)
	check(t, err)
	train := &plan.Manifest{Rows: int64(len(r.labels)), Columns: referenceFeatures * columnStride, Sparse: true}
	for id := range len(r.labels) / shardRows {
		train.Shards = append(train.Shards, plan.Shard{ID: param.ShardID(id), FirstRow: int64(id * shardRows), Rows: shardRows})
	}
	for k := 0; j.Model.RowLoss().Labels.AreClasses() && k <= int(slices.Max(r.labels)); k++ {
		train.Labels = append(train.Labels, plan.Label{Value: float32(k)})
	}
	sample := &scaling.Sample{Rows: r.rows(0, len(r.labels)), Columns: train.Columns, Labels: train.LabelValues(), Raw: true,
		Power: j.Model.VariancePower(), Quantile: j.Model.Quantile}
	train.Statistics = scaling.Measure(sample)
	train.Statistics.Frequent = sample.Frequent(sample.Counts())
	large := *train
	large.Rows, large.Shards = 1e6, plan.Shards{{Rows: 1e6}}
	if j, _ = choice.Of(nil, plan.New(j, &large)); !j.Run.FollowsPath() {
		t.Fatalf("the job has the method %+v", j.Method())
	}
	j.Run.Solver.Path.SampleRate = 1
	return newCluster(t, plan.New(j, train), r)
}

// objective is that of testdata/optima.py, up to a constant.
func (r *reference) objective(parameters []float64) (objective float64) {
	outputs := len(parameters) / (referenceFeatures + 1)
	for i, y := range r.labels {
		margins := slices.Clone(parameters[referenceFeatures*outputs:])
		for at, w := range parameters[:referenceFeatures*outputs] {
			margins[at%outputs] += w * r.features[i][at/outputs]
		}
		objective += r.weights[i] * naiveLoss(r.Loss, margins, y) / linalg.Sum(r.weights)
	}
	for _, w := range parameters[:referenceFeatures*outputs] {
		objective += r.L2/2*w*w + r.L1*math.Abs(w)
	}
	return objective
}

func naiveLoss(name string, margins []float64, y float64) float64 {
	switch m := margins[0]; name {
	case "logistic":
		return math.Log1p(math.Exp(m)) - y*m
	case "softmax":
		return math.Log(math.Exp(m)+math.Exp(margins[1])+math.Exp(margins[2])) - margins[int(y)]
	case "poisson":
		return math.Exp(m) - y*m
	case "gamma":
		return y*math.Exp(-m) + m
	case "tweedie":
		return 2 * (math.Exp(m/2) + y*math.Exp(-m/2))
	case "quantile":
		return max(0.7*(y-m), 0.3*(m-y))
	default:
		return (m - y) * (m - y) / 2
	}
}

// usedParameters returns a cluster's model in the layout of reference.Optimum.
func usedParameters(c *cluster) (parameters []float64) {
	all, outputs := c.model(), c.plan.Width
	for j := range referenceFeatures + 1 {
		parameters = linalg.AppendDoubles(parameters, all[j*columnStride*outputs:][:outputs])
	}
	return parameters
}

// The solver may stop when its last steps have gained 0.05% of all that it has gained. Twice that may be left.
func TestReachesTheOptimaOfScikitLearn(t *testing.T) {
	for _, r := range readReferences(t) {
		t.Run(r.String(), func(t *testing.T) {
			c := r.newCluster(t)
			null := r.objective(usedParameters(c))
			converged := c.run(t, 1, c.plan.Rounds)
			got, best := usedParameters(c), r.objective(r.Optimum)
			left, passes := (r.objective(got)-best)/(null-best), len(c.ranges[0].Tallies())
			mostPasses := 10
			if r.L1 > 0 {
				mostPasses = 40
			}
			if !converged || passes > mostPasses || !(left > -1e-5 && left < 1e-3) {
				t.Errorf("%d passes leave %.2g of the gain (converged: %t): got %.4f, want %.4f", passes, left, converged, got, r.Optimum)
			}
			for i, want := range r.Optimum[:referenceFeatures*c.plan.Width] {
				if want == 0 && got[i] != 0 && r.Loss != "quantile" { // whose corner stays a little rounded
					t.Errorf("the weight %d is %g, want exactly 0", i, got[i])
				}
			}
			if total := c.ranges[0].Total(); total.Rows != int64(passes*len(r.labels)) {
				t.Errorf("%d passes have counted %d rows", passes, total.Rows)
			}
		})
	}
}

func TestSameBitsOnMoreNodesWithRestarts(t *testing.T) {
	for _, r := range readReferences(t) {
		if r.L1 == 0 || r.Loss != "softmax" && r.Loss != "quantile" {
			continue
		}
		one, many := r.newCluster(t, "run.workers=3", "run.ranges=1"), r.newCluster(t, "run.workers=3", "run.ranges=4")
		one.run(t, 1, one.plan.Rounds)
		const every = 2*rounds + 1 // so that a restart precedes each round of an epoch
		for until := param.Round(every); until < many.plan.Rounds && !many.run(t, 2, until); until += every {
			many.restart(t)
		}
		if len(many.ranges) != 4 || !slices.Equal(many.model(), one.model()) {
			t.Errorf("%s: %d ranges give another model", r, len(many.ranges))
		}
		got, want := many.ranges[0].Steps(), one.ranges[0].Steps()
		if recent := max(0, len(want)-50); len(got) != len(want) || !slices.Equal(got[recent:], want[recent:]) {
			t.Errorf("%s: the reported steps are %v, want %v", r, got, want)
		}
	}
}
