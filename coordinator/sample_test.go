package coordinator

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// TestTuningRounds follows the rounds through the loss of a trainer, and the arrival of a slow one and a fast one.
func TestTuningRounds(t *testing.T) {
	j, err := job.Parse("job.yaml", []byte("{data: {train: /none.csv, user: u, item: i}, model: als, output: /none}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	f := start(t, j, 1, 3)
	f.manifest.Unsampled, f.manifest.Users = true, 20
	f.run(Fitting)
	// answer has each trainer respond to its orders, and returns the trainer of each unit.
	answer := func(units, trials int, result func(unit int) string) (nodes []param.NodeID) {
		t.Helper()
		var orders []Order
		for _, id := range f.names {
			if n := f.rules[id]; n != nil {
				orders, n.inbox = append(orders, n.inbox...), nil
			}
		}
		for _, o := range orders {
			for i, u := range unitsToFit(o) {
				var round plan.TuningRound
				if err := json.Unmarshal(o.Message.GetFit().Results[i], &round); err != nil || round.Units != units || len(round.Trials) != trials {
					t.Fatalf("got the round %s (%v), want %d units and %d trials", o.Message.GetFit().Results[i], err, units, trials)
				}
				nodes = append(nodes, o.To)
				f.Step(f.now, o.To, FitResponse{Unit: u, Fit: []byte(result(u.Number))})
			}
		}
		f.route()
		return nodes
	}
	unfinished := func(unit int) string {
		if unit == 2 { // it has nothing to try
			return `{"Unfinished": true}`
		}
		return fmt.Sprintf(`{"Unfinished": true, "Trial": %d}`, unit)
	}

	f.leave("t3")
	f.join("slow", true, false)
	f.members.find("slow").Cores = 0.5
	if nodes := answer(3, 0, unfinished); len(nodes) != 3 {
		t.Errorf("the first round ran on %v", nodes)
	}
	f.join("t4", true, false)
	if nodes := answer(2, 2, unfinished); !slices.Equal(nodes, []param.NodeID{"t1", "t2"}) {
		t.Errorf("the second round ran on %v", nodes)
	}
	const chosen = `{"Rank": 7, "Trials": 4, "l2": 1, "alpha": 1}`
	finished, _ := json.Marshal(plan.SampleStatistics{Prepared: []byte(chosen)})
	if nodes := answer(3, 4, func(int) string { return string(finished) }); !slices.Equal(nodes, []param.NodeID{"t1", "t2", "t4"}) {
		t.Errorf("the last round ran on %v", nodes)
	}
	if _, err := f.Ended(); f.Plan() == nil || f.Plan().Job.Model.Rank != 7 {
		t.Errorf("the job is in phase %s (%v), without the chosen rank", f.Phase(), err)
	}
}
