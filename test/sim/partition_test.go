package sim

import (
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/plan"
)

// TestPartitions is TestSameBits with one-way and pairwise partitions between nodes whose sessions stay intact. Many of
// them never heal, so the job ends only if it leaves the right nodes out.
func TestPartitions(t *testing.T) {
	t.Parallel()
	for name, overrides := range map[string][]string{
		"mini-batch": {"run={epochs: 12, batch: 16, workers: 5, ranges: 3}"},
		"replicas":   {"run={epochs: 12, batch: 16, workers: 5, ranges: 3, replicas: 2}"},
		"full batch": {"optimizer={kind: newton}", "run={epochs: 12, workers: 7, ranges: 3}", "model.l2=0.001"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, m := small(t, append(overrides, "run.checkpoint.every=1s")...)
			total := sameBits(t, j, m, 200, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
				c := faulty(j, m, seed)
				c.Partitions = 1 + int(seed/2%2)
				// Each partition costs at most one server, so one is always left.
				c.Servers = c.Partitions + 1 + int(seed/4%2)
				c.Kills = 2
				c.Stops = 1
				c.OfficeKills = int(seed / 8 % 2)
				c.ServerJoins = int(seed / 16 % 2)
				c.Span = 8 * time.Second
				return c
			})
			if total.Partitions == 0 || total.LeftOut == 0 || total.Readmitted == 0 && !testing.Short() {
				t.Errorf("no node was left out, or none returned: %+v", total)
			}
		})
	}
}
