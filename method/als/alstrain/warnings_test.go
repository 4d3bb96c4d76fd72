package alstrain

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"gonum.org/v1/gonum/mat"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/method/als"
)

func TestGainWithinNoiseWarns(t *testing.T) {
	for gain, want := range map[float64]int{0.0005: 1, 0.05: 0} { // the standard error is about 0.003
		ranking := &metric.Ranking{Users: 1000, Items: 10, SquaredGains: 10}
		ranking.Popular.NDCG, ranking.Model.NDCG = 276, 276+1000*gain
		r := &selfcheck.Result{Plan: &plan.Plan{Train: new(plan.Manifest)}, Summaries: map[plan.Set]*metric.Summary{plan.SetHoldout: {Ranking: ranking}}}
		if got := (Hooks{}).Warnings(r); len(got) != want {
			t.Errorf("a gain of %v has the warnings %v", gain, got)
		}
	}
}

func TestNotConvergedWarns(t *testing.T) {
	for name, c := range map[string]struct {
		allPasses        bool
		tolerance, saved float64
		warnings         int
	}{
		"converged":            {false, 0.001, 2, 0},
		"out of passes":        {true, 0.001, 2, 1},
		"the passes asked for": {true, 0, 2, 0},
		"saved model worse":    {false, 0.001, 2.2, 1},
	} {
		r := &selfcheck.Result{Plan: &plan.Plan{Job: new(job.Job), Train: new(plan.Manifest)}, Fixed: c.allPasses,
			Losses: []float64{1, 3, 2}, Summaries: map[plan.Set]*metric.Summary{plan.SetTrain: {Rows: 1, Weight: 1, Loss: c.saved}}}
		r.Plan.Job.Model.Tolerance = c.tolerance
		if got := (Hooks{}).Warnings(r); len(got) != c.warnings {
			t.Errorf("%s: the warnings are %v", name, got)
		}
	}
}

func TestHugeConfidenceWarns(t *testing.T) {
	for weight, want := range map[float32]int{1e7: 0, 1e8: 1} {
		log := newEventLog(2, 60, 16, 400)
		log.events[0] = event{user: 1, weight: weight}
		c := newCluster(t, parseJob(t, "rank: 4, l2: 2, alpha: 1, passes: 1"), log, nil).train()
		summaries, _ := c.finish()
		if got := (Hooks{}).Warnings(&selfcheck.Result{Plan: c.workers.Plan, Summaries: summaries}); len(got) != want {
			t.Errorf("a weight of %g has the warnings %v", weight, got)
		}
	}
}

// Items 16 and up have one event each, so those that are held out have no user.
func TestItemsWithoutUsers(t *testing.T) {
	log := newEventLog(2, 60, 16, 400)
	log.manifest.Columns = 48
	for i := range 32 {
		log.events[i] = event{user: uint32(i), item: uint32(16 + i), weight: 1}
	}
	c := newCluster(t, parseJob(t, "rank: 4, l2: 2, alpha: 1, passes: 3", "data.holdout=0.2"), log, nil).train()
	p, items, unused := c.workers.Plan, c.items(), 0
	events := log.sums(p.Members(plan.SetTrain, 0, nil))
	for item := range 48 {
		hasUsers := mat.Sum(events.ColView(item)) > 0
		if linalg.IsZero(items.RawRowView(item)) == hasUsers {
			t.Errorf("item %d has the vector %g, and users: %t", item, items.RawRowView(item), hasUsers)
		}
		if !hasUsers {
			unused++
		}
	}
	summaries, _ := c.finish()
	got := Hooks{}.Warnings(&selfcheck.Result{Plan: p, Summaries: summaries})
	if len(got) == 0 || !strings.HasPrefix(got[0].Message, fmt.Sprintf("%d of 48 items have no vector", unused)) {
		t.Errorf("%d items have no users, and the warnings are %v", unused, got)
	}
}

// The made-up trials are best at the l2 of the search's origin.
func TestPoorL2Warns(t *testing.T) {
	for factor, want := range map[float64]string{0.01: "too weak", 1.5: "", 100: "too strong"} {
		given := settings{Objective: als.Objective{Alpha: 1}}
		usual := gridSearch(given).at(point{}).L2
		given.L2 = factor * usual
		found, err := gridSearch(given).choose(inTurn(func(_ *sample, o settings) (*metric.Ranking, error) {
			miss := math.Log10(o.L2 / usual)
			return &metric.Ranking{Users: 1000, Items: 100, Model: metric.RankingSums{NDCG: 200 / (1 + miss*miss)}}, nil
		}))
		check(t, err)
		train := &plan.Manifest{Prepared: panics.Must(json.Marshal(found))}
		got := Hooks{}.Warnings(&selfcheck.Result{Plan: &plan.Plan{Job: new(job.Job), Train: train}})
		if (len(got) == 0) != (want == "") || len(got) > 0 && !strings.Contains(got[0].Message, want) {
			t.Errorf("%g times the usual l2 has the warnings %v", factor, got)
		}
	}
}

func TestRisingLossIsNotConvergence(t *testing.T) {
	for loss, want := range map[float64]bool{90: false, 99.99: true, 100.01: true, 110: false} {
		o := settings{Rank: 1, Epochs: 50, Tolerance: 0.001}
		o.L2 = 1
		s := newItemSolver(o, 0, 1)
		s.start.epoch, s.loss, s.sums = 5, 100, &sums{users: square{1}, items: square{1}, loss: loss}
		s.beginEpoch(make([]float32, o.width()))
		if s.last != want {
			t.Errorf("from the loss 100 to %v, convergence is %t", loss, s.last)
		}
	}
}
