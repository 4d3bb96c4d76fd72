package alstrain

import (
	"context"
	"math"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/als"
	"parley/trainer"
)

const testUsers, testItems = 90, 21

// rig has a log with three tastes and heavy-tailed weights.
type rig struct {
	trainer.ShardLoader
	config trainer.Config
	rows   batch.CSR
	sums   [testUsers][testItems]float32
}

func (r *rig) EachRun(_ context.Context, _ batch.KeySet, add func(batch.Selection)) error {
	add(batch.Selection{CSR: &r.rows})
	return nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRig(t *testing.T, model string) *rig {
	const events = 600
	r, random := new(rig), rand.New(rand.NewPCG(3, 4))
	for range events {
		user, weight := 1+random.IntN(testUsers-1), float32(int(1/random.Float64())) // user 0 has no events
		item := 3*random.IntN(testItems/3) + user%3
		r.rows.AppendEvent(user, item, weight)
		r.sums[user][item] += weight
	}
	text := "{data: {train: a.csv, user: u, item: i}, model: {kind: als, " + model + "}, run: {workers: 3, ranges: 1}, output: out}"
	j, err := job.Parse("job.yaml", []byte(text), nil)
	check(t, err)
	m := &plan.Manifest{Rows: events, Users: testUsers, Columns: testItems, Shards: []plan.Shard{{Rows: events}}}
	r.config = trainer.Config{Plan: plan.New(j, m), Train: r}
	return r
}

type assignment struct {
	trainer.Assignment
	id     param.Worker
	loaded *atomic.Int64
}

func (a assignment) CountLoaded(rows int)   { a.loaded.Add(int64(rows)) }
func (a assignment) Worker() param.Worker   { return a.id }
func (assignment) Context() context.Context { return context.Background() }
func (assignment) Compute(f func())         { f() }

// solveExactly solves n rows of one side by Cholesky, and returns them with the loss by its definition.
func solveExactly(o settings, other []float32, n int, weight func(own, other int) float32) (own []float32, loss float64) {
	own, solver := make([]float32, n*o.Rank), als.NewSolver(o.Objective, other, o.Rank)
	for i := range n {
		var columns []uint32
		var weights []float32
		for j := range len(other) / o.Rank {
			if w := weight(i, j); w > 0 {
				columns, weights = append(columns, uint32(j)), append(weights, w)
			}
		}
		solver.Solve(row(own, i, o.Rank), columns, weights)
		for j := range len(other) / o.Rank {
			miss, confidence := linalg.DotSingles(row(own, i, o.Rank), row(other, j, o.Rank)), 1.0
			if w := weight(i, j); w > 0 {
				miss, confidence = miss-1, 1+o.Extra(w)
			}
			loss += confidence * miss * miss
		}
	}
	return own, loss + o.L2*(linalg.SumSquares(own)+linalg.SumSquares(other))
}

func TestExactStepsGainNothingMore(t *testing.T) {
	for _, model := range []string{"rank: 1, l2: 1, alpha: 1, confidence: binary", "rank: 5, l2: 2, alpha: 3, confidence: log",
		"rank: 3, l2: 1e-9, alpha: 1", "rank: 40, l2: 5, alpha: 40", "rank: 8, l2: 1e6, alpha: 1"} {
		r := newRig(t, model+", passes: 20")
		c := startCluster(t, r.config).train()
		o, tallies := c.workers.settings, c.ranges[0].Tallies()
		reported := tallies[19].Loss - tallies[18].Loss
		users, loss := solveExactly(o, c.ranges[0].Weights(nil), testUsers, func(u, i int) float32 { return r.sums[u][i] })
		_, next := solveExactly(o, users, testItems, func(i, u int) float32 { return r.sums[u][i] })
		if !(loss < 1.002*next && math.Abs(reported/loss-1) < trainingTolerance) {
			t.Errorf("%s: the loss is %g, was reported as %g, and an exact step gives %g", model, loss, reported, next)
		}
	}
}

func TestSearch(t *testing.T) {
	for model, warns := range map[string]bool{"rank: 3": false, "rank: 3, alpha: 1e-6": false, "rank: 3, l2: 1e12": true} {
		r := newRig(t, model)
		p := r.config.Plan
		tune, err := Hooks{}.Tune(t.Context(), p.Job, p.Train, &r.config)
		check(t, err)
		found, err := tune(t.Context(), plan.TuningRound{Units: 1}, 0)
		check(t, err)
		p.Train.Prepared = found.Prepared
		if warnings := (Hooks{}).Warnings(&selfcheck.Result{Plan: p}); (len(warnings) > 0) != warns {
			t.Errorf("%s: %s has the warnings %v", model, p.Train.Prepared, warnings)
		}
		if _, decisions := (Hooks{}).Shape(p.Job, p.Train); strings.Contains(model, strings.TrimPrefix(decisions[0].Key, "model.")) {
			t.Errorf("%s: %v", model, decisions)
		}
	}
}
