package sim

import (
	"errors"
	"reflect"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/testing/eventqueue"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(1000) // runs allocate much and keep little, so the default collects all the time
	m.Run()
}

func small(t testing.TB, overrides ...string) (*job.Job, *plan.Manifest) {
	t.Helper()
	j, m, err := Small(overrides...)
	if err != nil {
		t.Fatal(err)
	}
	if j.Method().FullBatch() { // three ranges need more columns, and conjugate gradients in place of the exact Hessian
		m.Columns = 520
		j.Auto, j.Run.Solver = nil, &param.NewtonSettings{Rows: float64(m.Rows), NullLoss: 0.5, Thorough: true}
	}
	return j, m
}

// faulty is a run in which everything goes wrong at once.
func faulty(j *job.Job, m *plan.Manifest, seed uint64) Config {
	return Config{Job: j, Manifest: m, Servers: 1 + int(seed%3), Trainers: 1 + int(seed/3%4),
		Drop: 0.05, Repeat: 0.2, Delay: 60 * time.Millisecond, Kills: 4, Stops: 3, Joins: 2, Span: 4 * time.Second}
}

// TestSameBits runs a job a thousand times with deaths between the pushes to two
// ranges, zombies, duplicates, losses and reordering, and compares the
// parameters, bit by bit, with those of a run without faults.
func TestSameBits(t *testing.T) {
	t.Parallel()
	j, m := small(t)
	sameBits(t, j, m, 1000, faulty)
}

// TestSameBitsTogether is the same with a full-batch method, whose workers contribute
// together where they are on one trainer, and ranges that move in mid-round.
func TestSameBitsTogether(t *testing.T) {
	t.Parallel()
	j, m := small(t, "optimizer={kind: newton}", "run={epochs: 12, workers: 7, ranges: 3}", "model.l2=0.001")
	total := sameBits(t, j, m, 400, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
		c := faulty(j, m, seed)
		c.ServerJoins, c.Drains = int(seed%2), int(seed/2%2)
		return c
	})
	if total.Apart == 0 || total.Moves == 0 {
		t.Errorf("no team had to part, or no range moved: %+v", total)
	}
}

// TestUnevenTrainers is the same with trainers whose speeds differ and change, so that workers and ranges move all the
// time, also while others fail, stop, join and drain.
func TestUnevenTrainers(t *testing.T) {
	t.Parallel()
	j, m := small(t, "optimizer={kind: newton}", "run={epochs: 24, workers: 16, ranges: 3, tolerance: 1e-15}", "model.l2=0.001")
	total := sameBits(t, j, m, 100, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
		c := faulty(j, m, seed)
		c.Uneven, c.Trainers, c.Span = 1+seed, 2+int(seed%4), 12*time.Second
		c.Kills, c.Stops, c.ServerJoins, c.Drains = 2, 1, int(seed%2), int(seed/2%2)
		return c
	})
	if total.Reshared == 0 || total.Partial == 0 {
		t.Errorf("no share has changed, or no round was pushed in parts: %+v", total)
	}
}

func sameBits(t *testing.T, j *job.Job, m *plan.Manifest, runs uint64, faulty func(*job.Job, *plan.Manifest, uint64) Config) (total FaultCounts) {
	t.Helper()
	if testing.Short() { // a fiftieth of the seeds, since Each runs a tenth of these
		runs = max(runs/5, 30)
	}
	want, _, err := Run(eventqueue.New(0), Config{Job: j, Manifest: m, Servers: 1, Trainers: 1, Delay: time.Millisecond})
	if err != nil || len(want) == 0 {
		t.Fatalf("undisturbed run: %v, %d weights", err, len(want))
	}
	eventqueue.Each(t, runs, func(a *eventqueue.Queue) error {
		config := faulty(j, m, a.Seed)
		got, faults, err := Run(a, config)
		total.add(faults)
		if err == nil && config.KillCopied && faults.Rewinds > 0 {
			err = errors.New("one server has died while each range had a copy, and the job went back")
		}
		if err == nil && !slices.Equal(got, want) {
			err = errors.New("other parameters")
		}
		return err
	})
	t.Logf("%d faults: %+v", total.all(), total)
	// A test of faults that do not happen tests nothing.
	if total.Kills == 0 || total.Stops == 0 || total.Joins == 0 || total.Dropped == 0 || total.Repeated == 0 || total.Undone == 0 || total.Refused == 0 {
		t.Errorf("some fault never happened: %+v", total)
	}
	return total
}

// TestServersComeAndGo is the same with servers that die, come and drain, ranges
// that move in the middle of a round, and checkpoints that are damaged.
func TestServersComeAndGo(t *testing.T) {
	t.Parallel()
	j, m := small(t, "run.epochs=12", "run.checkpoint.every=1s")
	total := sameBits(t, j, m, 400, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
		c := faulty(j, m, seed)
		c.Kills, c.Stops, c.Joins, c.Span = 2, 1, 1, 8*time.Second
		c.ServerKills, c.ServerJoins, c.Drains, c.Damage, c.Full = int(seed%3), 1+int(seed%2), 1+int(seed/2%2), 0.2, 0.1
		return c
	})
	if total.Servers == 0 || total.Drains == 0 || total.Rewinds == 0 || total.Moves == 0 || total.Checkpoints == 0 {
		t.Errorf("some fault never happened: %+v", total)
	}
}

// TestLostHolders is the same without shared storage, so that a server takes its files of checkpoints with it. One lost
// server costs no checkpoint. Several may, and the job then falls back to an earlier one or to its start.
func TestLostHolders(t *testing.T) {
	t.Parallel()
	j, m := small(t, "run.epochs=12", "run.checkpoint.every=1s")
	j.Uploads.Checkpoints = "on the nodes"
	for _, kills := range []int{1, 4} {
		total := sameBits(t, j, m, 40, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
			c := faulty(j, m, seed)
			c.Servers, c.Kills, c.Stops, c.Joins, c.Span = 2+int(seed%2), 2, 1, 1, 8*time.Second
			c.ServerKills, c.OfficeKills, c.Drains = kills, int(seed/2%2), kills/4
			return c
		})
		// The few seeds of a short run may lack two failures close together.
		if total.LostHolders == 0 && !testing.Short() || kills == 1 && total.LostParts > 0 ||
			kills > 1 && total.LostParts == 0 && !testing.Short() {
			t.Errorf("%d lost servers: %d parts have lost a holder, and %d all", kills, total.LostHolders, total.LostParts)
		}
	}
}

// TestCoordinators is the same with coordinators that die or are replaced, whatever servers and trainers do meanwhile.
func TestCoordinators(t *testing.T) {
	t.Parallel()
	for name, overrides := range map[string][]string{
		"one":  {"run={epochs: 12, batch: 16, workers: 5, ranges: 3}"},
		"two":  {"run={epochs: 12, batch: 16, workers: 5, ranges: 3, replicas: 2}"},
		"full": {"optimizer={kind: newton}", "run={epochs: 12, workers: 7, ranges: 3, replicas: 2}", "model.l2=0.001"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, m := small(t, append(overrides, "run.checkpoint.every=1s")...)
			total := sameBits(t, j, m, 300, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
				c := faulty(j, m, seed)
				c.Servers, c.Kills, c.Stops, c.Span = 2+int(seed%3), 2, 1, 8*time.Second
				c.OfficeKills, c.Takeovers = 1+int(seed%2), int(seed/2%2)
				c.ServerKills, c.ServerStops, c.ServerJoins, c.Drains = int(seed%3), int(seed/3%2), int(seed%2), int(seed/2%2)
				c.Cuts, c.Stalls, c.Jumps, c.Full = 1, int(seed%2), int(seed/2%2), 0.1
				return c
			})
			// With replicas, a rollback takes two failures close together, which the few seeds of a short run may lack.
			mustRewind := name == "one" || !testing.Short()
			if total.Coordinators == 0 || mustRewind && total.Rewinds == 0 || (name != "one") != (total.Promoted > 0) {
				t.Errorf("some fault never happened: %+v", total)
			}
		})
	}
}

// TestReplicas: with replicas of ranges the parameters are the same, whatever happens to servers and
// trainers. Where one server at a time dies, no round is done again.
func TestReplicas(t *testing.T) {
	t.Parallel()
	for name, overrides := range map[string][]string{
		"adagrad": {"run={epochs: 12, batch: 16, workers: 5, ranges: 3, replicas: 2}"},
		"newton":  {"optimizer={kind: newton}", "run={epochs: 12, workers: 7, ranges: 3, replicas: 2}", "model.l2=0.001"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, m := small(t, append(overrides, "run.checkpoint.every=1s")...)
			t.Run("all", func(t *testing.T) {
				total := sameBits(t, j, m, 300, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
					c := faulty(j, m, seed)
					c.Servers, c.Kills, c.Stops, c.Span = 2+int(seed%3), 2, 1, 8*time.Second
					c.ServerKills, c.ServerStops, c.ServerJoins, c.Drains = int(seed%3), int(seed/3%2), 1+int(seed%2), int(seed/2%2)
					c.Cuts, c.Stalls, c.Jumps, c.Full = 2, int(seed%2), int(seed/2%2), 0.1
					return c
				})
				if total.Blocked == 0 || total.Stalls == 0 || total.Jumps == 0 || total.Unwritten == 0 {
					t.Errorf("some fault never happened: %+v", total)
				}
				// Replicas make rollbacks too rare for the few seeds of -short.
				if total.Promoted == 0 || total.ServerStops == 0 || total.Rewinds == 0 && !testing.Short() {
					t.Errorf("there was no failover, or no rollback: %+v", total)
				}
			})
			for together, offices := range []int{0, 1} {
				t.Run([]string{"one", "with the coordinator"}[together], func(t *testing.T) {
					total := sameBits(t, j, m, 100, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
						c := faulty(j, m, seed)
						c.Servers, c.Span, c.KillCopied, c.OfficeKills, c.ServerJoins = 2, 3*time.Second, true, offices, 2
						return c
					})
					if total.Promoted == 0 || total.Moves == 0 {
						t.Errorf("no copy has taken over, or no range moved: %+v", total)
					}
				})
			}
		})
	}
}

func (f *FaultCounts) add(o FaultCounts) {
	to, from := reflect.ValueOf(f).Elem(), reflect.ValueOf(o)
	for i := range to.NumField() {
		to.Field(i).SetInt(to.Field(i).Int() + from.Field(i).Int())
	}
}

// all returns how many faults there were. The other counts say what came of them.
func (f FaultCounts) all() int {
	return f.Kills + f.Stops + f.Joins + f.Servers + f.Drains + f.ServerStops + f.Coordinators + f.Unwritten + f.Stalls + f.Jumps + f.Dropped + f.Repeated + f.Blocked + f.Partitions
}

// TestReplay runs a seed twice: the same faults, so that one can be looked into.
func TestReplay(t *testing.T) {
	j, m := small(t)
	_, first, err := Run(eventqueue.New(17), faulty(j, m, 17))
	if err != nil {
		t.Fatal(err)
	}
	_, second, err := Run(eventqueue.New(17), faulty(j, m, 17))
	if err != nil {
		t.Fatal(err)
	}
	if first != second {
		t.Errorf("%+v, then %+v", first, second)
	}
}

// TestPauses is TestSameBits for jobs that pause for their validation curve, while nodes of every role fail. The
// undisturbed run is too quick for a pause.
func TestPauses(t *testing.T) {
	t.Parallel()
	for name, overrides := range map[string][]string{
		"mini-batch": {"run={epochs: 20, batch: 16, workers: 5, ranges: 3}"},
		"full batch": {"optimizer={kind: newton}", "run={epochs: 24, workers: 7, ranges: 3}", "model.l2=0.001"},
	} {
		t.Run(name, func(t *testing.T) {
			j, m := small(t, append(overrides, "run.checkpoint.every=1s", "data.holdout=0.2", "run.curve=full")...)
			total := sameBits(t, j, m, 100, func(j *job.Job, m *plan.Manifest, seed uint64) Config {
				c := faulty(j, m, seed)
				c.Kills, c.Stops, c.Span, c.OfficeKills = 2, 1, 12*time.Second, int(seed%2)
				c.ServerKills, c.ServerJoins, c.Drains = int(seed/2%2), int(seed%2), int(seed/4%2)
				return c
			})
			if total.Pauses == 0 || total.Rewinds == 0 || total.Coordinators == 0 {
				t.Errorf("no pause, rollback or failover: %+v", total)
			}
		})
	}
}
