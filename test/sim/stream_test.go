package sim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/testing/eventqueue"
)

// operated is a run with a random selection of all faults, outages and those of storage among them.
func operated(j *job.Job, m *plan.Manifest, a *eventqueue.Queue) Config {
	some := func(p float64) int {
		if a.Chance(p) {
			return 1
		}
		return 0
	}
	return Config{Job: j, Manifest: m, Storage: new(Storage), Observed: true, Span: 6 * time.Second,
		Servers: 1 + a.Random.IntN(3), Trainers: 1 + a.Random.IntN(3), Stagger: time.Duration(some(0.5)) * 3 * time.Second,
		Drop: 0.01, Repeat: 0.05, Delay: 60 * time.Millisecond, SourceErrors: 0.02,
		Kills: some(0.5), Stops: some(0.3), Joins: some(0.3), Cuts: some(0.2), Stalls: some(0.2), Jumps: some(0.2),
		ServerKills: some(0.5), ServerStops: some(0.2), ServerJoins: some(0.3), Drains: some(0.3),
		OfficeKills: some(0.5), Takeovers: some(0.2), Outages: some(0.7),
		Unmounts: some(0.2), StorageErrors: some(0.3), Full: 0.05 * float64(some(0.2)), Damage: 0.1 * float64(some(0.2))}
}

// TestStreams: a stream job publishes each row once, whatever fails. It may itself fail only for its storage, and
// then the next job continues it.
func TestStreams(t *testing.T) {
	t.Parallel()
	var jobs []*job.Job
	_, m := small(t)
	for i := range 8 {
		overrides := []string{"data.hash=4", fmt.Sprintf(
			"run={until: %s, replicas: %d, batch: 32, workers: 3, ranges: 3, checkpoint: {every: 1s}, publish: {every: 2s}}",
			[]string{job.UntilNow, job.UntilForever}[i%2], 1+i/2%2)}
		if i >= 4 {
			overrides = append(overrides, "data.test=/none")
		}
		j, _ := small(t, overrides...)
		jobs = append(jobs, j)
	}
	quiet := Config{Job: jobs[0], Manifest: m, Servers: 1, Trainers: 1, Delay: time.Millisecond}
	want, _, err := Run(eventqueue.New(0), quiet)
	if err != nil || len(want) == 0 {
		t.Fatalf("undisturbed run: %v, %d weights", err, len(want))
	}
	var total FaultCounts
	failed := 0
	eventqueue.Each(t, 400, func(a *eventqueue.Queue) error {
		config := operated(jobs[a.Seed%8], m, a)
		ends := config.Job.Run.Until == job.UntilNow
		got, faults, err := Run(a, config)
		total.add(faults)
		young := len(config.Storage.complete) == 0
		mayFail := faults.Unmounts+faults.Damaged > 0 || (ends || young) && faults.StorageErrors+faults.Unwritten > 0
		if err != nil && mayFail && !errors.Is(err, errHung) {
			failed++
			a.Tell("the job is run again after: %v", err)
			next := quiet
			next.Storage = config.Storage
			next.Force = faults.Unmounts > 0 && young
			got, _, err = Run(eventqueue.New(0), next)
		}
		if err == nil && (got == nil || ends && !slices.Equal(got, want)) {
			err = errors.New("other parameters")
		}
		return err
	})
	t.Logf("%d jobs failed for their storage; %+v", failed, total)
	if failed == 0 || total.Outages == 0 || total.StorageErrors == 0 || total.Coordinators == 0 || total.Rewinds == 0 {
		t.Errorf("some fault never happened: %+v", total)
	}
}

// TestScoring: a scoring job has the result of each unit once. It may fail only if its output cannot be written.
func TestScoring(t *testing.T) {
	t.Parallel()
	_, m := small(t)
	j := job.NewTask(job.Task{Kind: "predict", Models: make([]job.TaskModel, 1)}, job.Source{Path: "/none"}, "", "/none")
	var total FaultCounts
	eventqueue.Each(t, 400, func(a *eventqueue.Queue) error {
		got, faults, err := Run(a, operated(j, m, a))
		total.add(faults)
		switch {
		case err != nil && faults.StorageErrors > 0 && !errors.Is(err, errHung):
			return nil
		case err == nil && !slices.Equal(got, []float32{taskUnits}):
			return errors.New("the job is done without its last pass")
		}
		return err
	})
	t.Logf("%+v", total)
	if total.Outages == 0 || total.Kills == 0 || total.Coordinators == 0 {
		t.Errorf("some fault never happened: %+v", total)
	}
}

// TestStreamEndsWhileServersJoin: no range moves between the last publication and the saving of the model.
func TestStreamEndsWhileServersJoin(t *testing.T) {
	t.Parallel()
	j, m := small(t, "data.hash=4", "run={until: now, batch: 256, workers: 1, ranges: 8}")
	eventqueue.Each(t, 200, func(a *eventqueue.Queue) error {
		_, _, err := Run(a, Config{Job: j, Manifest: m, Servers: 1, Trainers: 1, ServerJoins: 7, Delay: 60 * time.Millisecond, Span: 8 * time.Second})
		return err
	})
}
