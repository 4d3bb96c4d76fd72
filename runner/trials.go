package runner

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
	"parley/internal/storage/tempdir"
	"parley/node/exit"
	"parley/runner/tune"
)

// trialPool trains variants of one job on one cluster, which parses and uploads their data only once. It runs the
// trials of a choice, of cross-validation and of tuning. They start in their order as places become free, each on a
// part of the nodes. No result depends on that, since a trial that fails on a part is repeated alone on the whole
// cluster.
type trialPool struct {
	cluster     *connection
	warm        *warmstart.Model // nil unless the jobs have yet to get their model.init
	keepsModels bool             // each model is in the output of its job while its fit is reported
	code        codePins
	room        trialRoom
	narrow      bool // see assumeSmall

	dir      string // has the outputs of the trials
	outputs  int    // how many were named
	trials   map[*tune.FoldRun]*trial
	expected []*tune.FoldRun // see expect
	running  panics.WaitGroup
	changed  chan struct{} // says that some trial has ended or has a new status
}

// newTrialPool returns a pool, which the caller closes before the connection.
func newTrialPool(cluster *connection) (*trialPool, error) {
	p := &trialPool{cluster: cluster, code: codePins{}, trials: map[*tune.FoldRun]*trial{}, changed: make(chan struct{}, 1)}
	if !p.isRemote() {
		p.room.useProcess()
	}
	var err error
	p.dir, err = tempdir.Make("", "parley-trials-")
	return p, err
}

// startTrials connects to a cluster for variants of the job j, as run.connect does. The caller calls disconnect.
func (r *run) startTrials(ctx context.Context, j *job.Job, local bool) (p *trialPool, err error) {
	warm, err := r.applyInit(ctx, j) // trials compare settings, so they take none from model.start_from
	if err != nil {
		return nil, err
	}
	j = new(*j)
	pins := codePins{}
	if err := pins.pin(j); err != nil {
		return nil, err
	}
	cluster, err := r.connect(ctx, j, local)
	if err != nil {
		return nil, err
	}
	if err = cluster.prepare(ctx, j); err == nil { // or each trial would fail for it
		p, err = newTrialPool(cluster)
	}
	if err != nil {
		cluster.close()
		return nil, err
	}
	p.warm = warm
	p.code = pins
	return p, nil
}

// close stops the trials that still run, and removes all outputs.
func (p *trialPool) close() {
	defer tempdir.Remove(p.dir)
	for f := range p.trials {
		p.abandon(f)
	}
	p.running.Wait()
}

// disconnect closes the pool and its connection.
func (p *trialPool) disconnect() {
	defer p.cluster.close()
	p.close()
}

func (p *trialPool) isRemote() bool { return p.cluster.uploads != nil }

// assumeSmall says that the trials are those of a sample. None has to run alone first to show its size, and none gets
// more nodes than it needs for its memory, since they would mostly wait for the network.
func (p *trialPool) assumeSmall(ctx context.Context) {
	p.room.need = 1
	if p.isRemote() {
		status, _ := p.cluster.Status(ctx, "") // the first trial reports a cluster that does not answer
		p.room.useMembers(status.GetMembers())
		p.narrow = true
	}
}

// expect names the fits that later calls of train will probably ask for, the most urgent first. They run on nodes that
// would be idle otherwise, or beside the needed ones if this process has room. Those of an earlier call that are not
// among them are stopped.
func (p *trialPool) expect(fits []*tune.FoldRun) {
	for _, f := range p.expected {
		if t := p.trials[f]; t != nil && t.isRunning() && !slices.Contains(fits, f) {
			p.abandon(f)
		}
	}
	p.expected = fits
}

// train is the tune.TrainFunc of all searches. It expects the likely fits, unless that is nil. On a cluster, further
// trials start while done runs, which is then in another goroutine.
func (p *trialPool) train(ctx context.Context, fits, likely []*tune.FoldRun, done func(i int) error) error {
	if likely != nil {
		p.expect(likely)
	}
	isNeeded := func(f *tune.FoldRun) bool { return slices.Contains(fits, f) }
	p.expected = slices.DeleteFunc(slices.Clone(p.expected), isNeeded)
	for i, f := range fits {
		output := ""
		if f.Err == nil {
			p.finish(ctx, fits[i:])
			output = f.Job.Output
		}
		p.abandon(f)
		later, reported := p.trialsOf(fits[i+1:]), make(chan struct{})
		var err error
		report := func() {
			defer close(reported)
			err = done(i)
		}
		if p.isRemote() {
			var reporting panics.WaitGroup
			reporting.Go(report)
			p.runUntil(ctx, later, reported)
			reporting.Wait()
		} else { // the nodes would compete with it for the cores and the memory
			report()
		}
		if os.RemoveAll(output); err != nil {
			return err
		}
	}
	return nil
}

// finish gets the result of the first fit, and starts others meanwhile.
func (p *trialPool) finish(ctx context.Context, fits []*tune.FoldRun) {
	f, needed := fits[0], p.trialsOf(fits)
	t := needed[0]
	if p.runUntil(ctx, needed, t.ended); t.needsRepeat() && ctx.Err() == nil {
		p.expect(nil)
		p.running.Wait()
		delete(p.trials, f)
		t = p.trialsOf(fits[:1])[0]
		p.start(ctx, t, p.room.trainers)
		p.runUntil(ctx, nil, t.ended)
		p.room.alone = p.room.alone || t.result.Err == nil
	}
	if ctx.Err() != nil {
		for _, other := range p.trials {
			if other.isStarted() {
				other.stop(nil)
			}
		}
		p.running.Wait()
	}
	f.Job, f.Report, f.Err, f.Seconds = t.job, t.result.Report, t.result.Err, t.result.Seconds
	if !t.isStarted() {
		f.Err = exit.With(exit.Interrupted, ctx.Err())
	} else if f.Err == nil {
		p.room.learn(f, t.size().features)
	}
}

// trialsOf returns the trials of those fits that have no error, and adds the missing ones.
func (p *trialPool) trialsOf(fits []*tune.FoldRun) (trials []*trial) {
	wake := func() { clock.Wake(p.changed) }
	for _, f := range fits {
		if f.Err != nil {
			continue
		}
		if p.trials[f] == nil {
			p.outputs++
			j := new(*f.Job)
			j.Output = filepath.Join(p.dir, strconv.Itoa(p.outputs))
			j.Run.Checkpoint = &job.Checkpoint{Every: "off", Keep: 1, To: job.DefaultCheckpoints(j.Output)}
			p.trials[f] = &trial{job: j, changed: wake, ended: make(chan struct{})}
		}
		trials = append(trials, p.trials[f])
	}
	return trials
}

// abandon forgets the trial of a fit, and stops it if it still runs.
func (p *trialPool) abandon(f *tune.FoldRun) {
	if t := p.trials[f]; t != nil && t.isStarted() {
		t.stop(errAbandoned)
	}
	delete(p.trials, f)
}
