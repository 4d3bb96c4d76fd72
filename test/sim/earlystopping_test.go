package sim

import (
	"slices"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/testing/eventqueue"
)

// TestEarlyStopping: the parameters are those of the best epoch, whether they come from the servers' copy or are
// trained again because faults have cost that copy.
func TestEarlyStopping(t *testing.T) {
	t.Parallel()
	for _, recovery := range []string{"run.checkpoint.every=1s", "run.checkpoint=off", "run.replicas=2"} {
		j, m := small(t, "run.epochs=3", "data.holdout=0.2")
		calm := Config{Job: j, Manifest: m, Servers: 2, Trainers: 1, Delay: time.Millisecond, BestEpoch: 3}
		want, _, err := Run(eventqueue.New(0), calm)
		if err != nil {
			t.Fatal(err)
		}
		calm.Job, _ = small(t, "run.epochs=12", "data.holdout=0.2", "run.stop={metric: mse, patience: 3}", recovery)
		got, faults, err := Run(eventqueue.New(0), calm)
		if err != nil || !slices.Equal(got, want) || faults.KeptRestored != j.Run.Ranges {
			t.Fatalf("%s: error %v, %d ranges from the copy, parameters %v, want %v",
				recovery, err, faults.KeptRestored, got, want)
		}
		var total FaultCounts
		eventqueue.Each(t, 100, func(q *eventqueue.Queue) error {
			got, faults, err := Run(q, stoppingFaults(calm.Job, m, q.Seed))
			total.add(faults)
			if err == nil && !slices.Equal(got, want) {
				t.Errorf("%s: seed %d has other parameters", recovery, q.Seed)
			}
			return err
		})
		if total.KeptRestored == 0 || total.Servers == 0 || total.Coordinators == 0 || total.Moves == 0 {
			t.Errorf("%s: some fault never happened: %+v", recovery, total)
		}
	}
}

func stoppingFaults(j *job.Job, m *plan.Manifest, seed uint64) Config {
	c := faulty(j, m, seed)
	c.BestEpoch = 3
	c.Span = 10 * time.Second
	c.Kills = 2
	c.Stops = 1
	c.Full = 0.1
	c.ServerKills = int(seed % 2)
	c.OfficeKills = int(seed / 2 % 3)
	c.ServerJoins = int(seed / 6 % 2)
	c.Drains = int(seed / 12 % 2)
	return c
}
