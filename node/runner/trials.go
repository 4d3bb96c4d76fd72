package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"time"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/process/panics"
	"parley/internal/tune"
	"parley/node"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

// trialPool trains variants of one job on one cluster, which parses and uploads their data only once. It runs the
// trials of a choice, of cross-validation and of tuning.
type trialPool struct {
	cluster     *connection
	warm        *warmstart.Model // nil unless the jobs have yet to get their model.init
	keepsModels bool             // each model is in the output of its job while its fit is reported

	width int // how many trials may run side by side; 0 until one has shown their size
}

// Trials run side by side only while they are small. A large one keeps all cores busy by itself, and several might not
// fit into memory.
const (
	smallTrialSeconds = 10
	smallTrialRows    = 1_000_000
	memoryPerTrial    = 2 << 30
	mostTrials        = 4 // a coordinator queues further jobs by default
)

// startTrials connects to a cluster for variants of the job j, as run.connect does. The caller closes that connection.
func (r *run) startTrials(ctx context.Context, j *job.Job, local bool) (p *trialPool, err error) {
	p = new(trialPool)
	if p.warm, err = r.applyWarmStart(ctx, j); err != nil {
		return nil, err
	}
	if p.cluster, err = r.connect(ctx, j, local); err != nil {
		return nil, err
	}
	if err := p.cluster.prepare(ctx, new(*j)); err != nil { // or each trial would fail for it
		p.cluster.close()
		return nil, err
	}
	return p, nil
}

// train is a tune.TrainFunc. Its results do not depend on how many trials run side by side, since one that fails
// beside others is repeated alone.
func (p *trialPool) train(ctx context.Context, fits []*tune.Fit, done func(i int) error) error {
	dir, err := os.MkdirTemp("", "parley-trials-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	for next := 0; next < len(fits); {
		end := min(len(fits), next+max(1, p.width))
		group := slices.DeleteFunc(slices.Clone(fits[next:end]), func(f *tune.Fit) bool { return f.Err != nil })
		for i, f := range group {
			f.Job.Output = filepath.Join(dir, strconv.Itoa(i))
			f.Job.Run.Checkpoint = &job.Checkpoint{Every: "off", Keep: 1, To: job.DefaultCheckpoints(f.Job.Output)}
		}
		p.trainTogether(ctx, group...)
		for _, f := range group {
			if f.Err != nil && len(group) > 1 && ctx.Err() == nil && exit.Code(f.Err) != exit.Unreachable {
				if p.trainTogether(ctx, f); f.Err == nil {
					p.width = 1
				}
			}
			p.adapt(ctx, f)
		}
		for ; next < end; next++ {
			if err := done(next); err != nil {
				return err
			}
		}
	}
	return nil
}

// adapt sets the width after the first trial that succeeds, and lowers it for good after a large one.
func (p *trialPool) adapt(ctx context.Context, f *tune.Fit) {
	switch {
	case f.Err != nil:
	case f.Seconds > smallTrialSeconds || f.Report.Rows > smallTrialRows:
		p.width = 1
	case checkRereadable(f.Job.Data.Train.Path) != nil: // the jobs would stage a database or a command in one place
		p.width = 1
	case p.width == 0:
		p.width = max(1, min(mostTrials, p.capacity(ctx)))
	}
}

// capacity returns the number of small trials for which the trainers have a core and the memory.
func (p *trialPool) capacity(ctx context.Context) (trials int) {
	room := func(cores int, memory int64) int {
		return max(1, int(min(int64(cores), cmp.Or(memory, math.MaxInt64)/memoryPerTrial)))
	}
	if p.cluster.uploads == nil { // the nodes share this process
		return room(runtime.GOMAXPROCS(0), node.MemoryLimit())
	}
	status, _ := p.cluster.Status(ctx, "") // the next trial reports a cluster that does not answer
	for _, m := range status.GetMembers() {
		if slices.Contains(m.GetRoles(), node.Trainer) {
			trials += room(int(m.GetResources().GetCores()), m.GetMemoryLimit())
		}
	}
	return trials
}

// trainTogether trains fits at the same time, and sets their results. Each needs a client of its own.
func (p *trialPool) trainTogether(ctx context.Context, fits ...*tune.Fit) {
	var running panics.WaitGroup
	for i, f := range fits {
		j, cl := new(*f.Job), p.cluster.Client
		if f.Err = p.warm.Apply(j); f.Err == nil {
			f.Err = p.cluster.prepare(ctx, j)
		}
		if f.Err == nil && i < len(fits)-1 { // the shared client is free once the last job is prepared
			if cl, f.Err = cl.Clone(); f.Err == nil {
				defer cl.Close()
			}
		}
		if f.Err == nil {
			running.Go(func() {
				began := time.Now()
				f.Report, f.Err = p.trainOne(ctx, cl, j)
				f.Seconds = time.Since(began).Seconds()
			})
		}
	}
	running.Wait()
}

// trainOne trains a job without showing its progress. The error has the kind of the job's fault, for tune.IsRepeatable.
func (p *trialPool) trainOne(ctx context.Context, cl *client.Client, j *job.Job) (*artifact.Report, error) {
	id, err := cl.Submit(ctx, j, false)
	if err != nil {
		return nil, err
	}
	outcome, err := followOrStop(ctx, cl, id, nopWatcher{}, func() {})
	if err != nil {
		return nil, exit.With(exit.Failed, err)
	}
	if outcome.GetFault() != nil {
		return nil, describeFault(id, outcome, rpc.FromFault(outcome.GetFault()))
	}
	var report artifact.Report
	if err := json.Unmarshal(outcome.GetReport(), &report); err != nil {
		return nil, exit.Failuref("report of job %s: %w", id, err)
	}
	if p.keepsModels {
		if _, err := cl.Fetch(ctx, id, outcome.GetModel(), j.Output, true); err != nil {
			// The job was valid, even if the error calls its output invalid, so the kind of that error is dropped.
			return nil, exit.Failuref("model of job %s: %v", id, err)
		}
	}
	return &report, cl.Remove(ctx, id)
}

// nopWatcher ignores the progress of a job.
type nopWatcher struct{}

func (nopWatcher) Event(artifact.Event)       {}
func (nopWatcher) Status(*parleyv1.JobStatus) {}
