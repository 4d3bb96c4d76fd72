package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"

	"parley/internal/job"
	"parley/node/access"
	"parley/node/exit"
	"parley/runner/tune"
)

// Search describes a search for the best settings of a job. The request's overrides hold the ranges to search.
type Search struct {
	Trials, Folds int    // as in tune.Config
	Batch         int    // as in tune.Config
	Metric        string // as in tune.Config
	Seed          uint64
	Out           string // the file for the best job; empty for JOB.best.yaml
	// OnTrial is called after each trial, in their order.
	OnTrial func(*tune.Tuner, *tune.Trial)
}

// Tuned is the result of a search.
type Tuned struct {
	*tune.Tuner
	JobFile string // has the best job; empty with Request.DryRun, which runs no trial of the search
	Command string // trains it
}

// tuning is the state of one call of Runner.Tune.
type tuning struct {
	*run
	config tune.Config
	out    string
}

// Tune searches for the best settings of a job, and writes the job with them to a file. request.Path may also be the
// output of a drafted job.
func (r Runner) Tune(ctx context.Context, request Request, s Search) (_ *Tuned, err error) {
	run := &tuning{run: r.begin(request), out: s.Out}
	defer run.end()
	ctx, end := run.watchMemory(ctx)
	defer end(&err)
	run.config = tune.Config{Trials: s.Trials, Batch: s.Batch, Folds: s.Folds, Metric: s.Metric, Seed: s.Seed,
		DetectFormat: run.storage.FormatDetector(ctx)}
	if err := run.findJob(ctx, request.Path, request.allOverrides()); err != nil {
		return nil, err
	}
	t, err := tune.New(run.config)
	if err == nil {
		err = run.checkOut()
	}
	if err == nil && request.DryRun {
		_, err = hashCode(t.Job())
	}
	if err != nil {
		return nil, exit.With(exit.Usage, err)
	}
	if request.DryRun {
		return &Tuned{Tuner: t}, nil
	}
	run.warnOfOtherLosses(t)
	defer run.watchStage(t.Job()).release()
	switch err := run.search(ctx, t, s.OnTrial); {
	case errors.As(err, new(rejectedInput)):
		return nil, fmt.Errorf("%w%s", err, sampleHint(run.config.Path))
	case err != nil:
		return nil, run.endedEarly(ctx, t, err)
	case t.Best() == nil:
		return nil, exit.Failuref("all trials failed; the last one: %s", t.Trials()[len(t.Trials())-1].Error)
	}
	return &Tuned{t, run.out, run.trainCommandLine(t.Job())}, exit.With(exit.Failed, run.writeBest(t))
}

// warnOfOtherLosses warns of tuned keys that may change what the loss of a user's own model measures. Only its author
// knows whether they do.
func (r *tuning) warnOfOtherLosses(t *tune.Tuner) {
	if !t.Job().Model.About().RunsCode {
		return
	}
	for _, d := range t.Dimensions() {
		switch d.Key {
		case "run.batch":
			r.warnf("unlike_trials", "if the loss of a row depends on its batch, as with in-batch negatives, "+
				"trials with another run.batch cannot be compared, and the smallest batch will seem best")
		case "model.torch":
			r.warnf("unlike_trials", "trials with another model.torch can be compared only if "+
				"all of these modules have the same loss")
		}
	}
}

func (r *tuning) search(ctx context.Context, t *tune.Tuner, onTrial func(*tune.Tuner, *tune.Trial)) error {
	pool, err := r.startTrials(ctx, t.Job(), false)
	if err != nil {
		return err
	}
	defer pool.disconnect()
	return t.Run(ctx, pool.train, func(trial *tune.Trial) { onTrial(t, trial) })
}

// checkOut completes and validates --out. The best job must be in the directory of the job file, because the
// paths in a job are relative to that.
func (r *tuning) checkOut() error {
	path := r.config.Path
	if r.out == "" {
		ext := filepath.Ext(path)
		r.out = strings.TrimSuffix(path, ext) + ".best" + ext
	}
	if dir := filepath.Dir(access.SharedPath(path)); filepath.Dir(access.SharedPath(r.out)) != dir {
		return fmt.Errorf("--out %s: paths in a job are relative to its directory: name a file in %s", r.out,
			access.ShortPath(dir))
	}
	if _, err := os.Stat(r.out); !errors.Is(err, fs.ErrNotExist) && !r.Force && !r.DryRun {
		return fmt.Errorf("%s already exists: overwrite it with --force, or name another file with --out", r.out)
	}
	return nil
}

// endedEarly writes the best job so far, if there is one, after an interrupt or a fault has ended the search.
func (r *tuning) endedEarly(ctx context.Context, t *tune.Tuner, cause error) error {
	if t.Best() == nil {
		return cause
	}
	if err := r.writeBest(t); err != nil {
		return errors.Join(cause, err)
	}
	if ctx.Err() == nil {
		return exit.Failuref("the search has ended after %d trials, and the best job so far is in %s: %w",
			len(t.Trials()), r.out, cause)
	}
	return exit.With(exit.Interrupted, fmt.Errorf("interrupted after %d trials: the best job so far is in %s",
		len(t.Trials()), r.out))
}

func (r *tuning) writeBest(t *tune.Tuner) error {
	text, err := t.BestJob()
	if err != nil {
		return err
	}
	return renameio.WriteFile(r.out, job.HideSecrets(t.Job(), text), 0o644)
}
