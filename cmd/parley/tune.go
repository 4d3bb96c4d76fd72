package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/renameio/v2"
	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/tune"
)

// tuneOptions are the flags of parley tune.
type tuneOptions struct {
	train  trainOptions
	search tune.Config
	out    string
}

func tuneCommand() *cobra.Command {
	o := tuneOptions{train: trainOptions{servers: 1}, search: tune.Config{Now: time.Now}}
	c := &cobra.Command{
		Use:   "tune {JOB.yaml | OUTPUT | DATA} [key=FROM..TO|key=A,B,C ...]",
		Short: "Tune the hyperparameters of a job",
		Long: `Tune trains a job with different hyperparameter settings, and writes the job with the best ones to a
new file. Each argument names a job key with a range or a list of values. Arguments with a single
value apply to all trials. For gbdt, the default is to tune leaves, min_rows, l2 and
column_fraction; for an additive model, l2 and interactions; for als, rank, l2 and alpha.

In place of a job file, give the OUTPUT of parley train DATA, or DATA itself, for which a job is
drafted as by parley train. The command that is printed at the end trains the best job into a new
directory if the job's own has a model.

Trials are compared on a validation set held out from the training rows, or by k-fold
cross-validation (--folds). data.test is not used. The first trial is the unmodified job, as a
baseline. The search uses the results of earlier trials to choose the next one (Bayesian
optimization), and the same seed tries the same settings. The data is parsed only once.

Exit codes: 0 success; 1 all trials failed, or a fault such as a full disk ended the search; 2 usage
error, or an invalid job file or invalid data; 3 cluster unreachable; 130 interrupted, after writing
the best job so far.`,
		Example: `  parley tune runs/customers
  parley tune customers.csv --label churned --model gbdt
  parley tune job.yaml model.l2=1e-8..1e-2
  parley tune job.yaml model.l2=1e-8..1e-2 model.rank=2,4,8 --trials 40
  parley tune job.yaml optimizer.kind=adagrad optimizer.rate=0.01..2 run.epochs=1..20 --folds 3 --out best.yaml`,
		Args:              needsJob,
		ValidArgsFunction: completeOverrides,
	}
	f := c.Flags()
	o.train.clusterOptions.addFlags(c, "train")
	o.train.addDraftFlags(c)
	f.IntVar(&o.search.Trials, "trials", 20, "number of trials besides the unmodified job")
	f.IntVar(&o.search.Folds, "folds", 0, "number of cross-validation folds; 1 for a single validation split (default: 5 below 10,000 rows, else 1)")
	f.StringVar(&o.search.Metric, "metric", "", "validation metric to optimize (default: that of the loss, such as logloss or rmse)")
	f.StringVar(&o.out, "out", "", "output file for the best job, in the directory of the job file (default: JOB.best.yaml)")
	f.Uint64Var(&o.search.Seed, "seed", 1, "random seed of the search")
	f.BoolVar(&o.train.force, "force", false, "overwrite the output file if it exists")
	f.BoolVar(&o.train.json, "json", false, "print only the result, as JSON")
	o.train.data.addFlags(c, dataDirUsage)
	c.RunE = func(c *cobra.Command, args []string) error {
		go exitBeforeKill()
		if err := o.findJob(c.Context(), args[0], append(o.train.flagOverrides(), args[1:]...)); err != nil {
			return err
		}
		o.search.DetectFormat = formatDetector(c.Context())
		t, err := o.newTuner()
		if err != nil {
			return exit(exitUsage, err)
		}
		return o.run(c.Context(), t)
	}
	o.train.wrap(c, &o.train.data, directoryOf)
	return c
}

// newTuner validates the flags, the job and the search space.
func (o *tuneOptions) newTuner() (*tune.Tuner, error) {
	switch {
	case o.search.Trials < 1 || o.search.Trials > 10_000:
		return nil, errors.New("--trials must be between 1 and 10000")
	case o.search.Folds < 0 || o.search.Folds > 100:
		return nil, errors.New("--folds must be between 1 and 100")
	}
	t, err := tune.New(o.search)
	if err != nil {
		return nil, err
	}
	return t, o.checkOut()
}

// checkOut completes and validates --out. The best job must be in the directory of the job file, because the
// paths in a job are relative to that.
func (o *tuneOptions) checkOut() error {
	path := o.search.Path
	if o.out == "" {
		ext := filepath.Ext(path)
		o.out = strings.TrimSuffix(path, ext) + ".best" + ext
	}
	if dir := filepath.Dir(sharedPath(path)); filepath.Dir(sharedPath(o.out)) != dir {
		return fmt.Errorf("--out %s: paths in a job are relative to its directory: name a file in %s", o.out, shortPath(dir))
	}
	if _, err := os.Stat(o.out); !errors.Is(err, fs.ErrNotExist) && !o.train.force {
		return fmt.Errorf("%s already exists: overwrite it with --force, or name another file with --out", o.out)
	}
	return nil
}

func (o *tuneOptions) run(ctx context.Context, t *tune.Tuner) error {
	runner, end, err := o.train.startTrials(ctx, t.Job())
	if err != nil {
		return err
	}
	defer end()
	table := &tuneTable{out: os.Stdout, tuner: t, columns: terminalWidth()}
	if o.train.json {
		table.out = io.Discard
	}
	train := func(ctx context.Context, j *job.Job) (*artifact.Report, error) {
		report, err := runner.train(ctx, j)
		if err == nil {
			printWarnings(o.train.seen.Warnings(j, datastats.DecisionsOf(report.Decisions)))
			o.train.seen = nil // once is enough
		}
		return report, err
	}
	err = t.Run(ctx, train, table.row)
	if errors.As(err, new(rejectedInput)) {
		return fmt.Errorf("%w%s", err, sampleHint(o.search.Path))
	} else if err != nil {
		return o.endedEarly(ctx, t, err)
	}
	return o.finish(t, table)
}

// endedEarly writes the best job so far, if there is one, after an interrupt or a fault has ended the search.
func (o *tuneOptions) endedEarly(ctx context.Context, t *tune.Tuner, cause error) error {
	if t.Best() == nil {
		return cause
	}
	if err := o.writeBest(t); err != nil {
		return errors.Join(cause, err)
	}
	if ctx.Err() == nil {
		return failuref("the search has ended after %d trials, and the best job so far is in %s: %w",
			len(t.Trials()), o.out, cause)
	}
	return exit(exitInterrupted, fmt.Errorf("interrupted after %d trials: the best job so far is in %s", len(t.Trials()), o.out))
}

// finish writes the best job and prints the result.
func (o *tuneOptions) finish(t *tune.Tuner, table *tuneTable) error {
	trials := t.Trials()
	if t.Best() == nil {
		return failuref("all trials failed; the last one: %s", trials[len(trials)-1].Error)
	}
	if err := o.writeBest(t); err != nil {
		return exit(exitFailed, err)
	}
	if !o.train.json {
		return table.end(o.out, o.trainCommandLine(t.Job()))
	}
	folds, _ := t.Validation()
	return printJSON(os.Stdout, struct {
		Metric string        `json:"metric"`
		Folds  int           `json:"folds"`
		Trials []*tune.Trial `json:"trials"`
		Best   *tune.Trial   `json:"best"`
		Job    string        `json:"job"`
	}{t.Metric(), folds, trials, t.Best(), o.out})
}

func (o *tuneOptions) writeBest(t *tune.Tuner) error {
	text, err := t.BestJob()
	if err != nil {
		return err
	}
	return renameio.WriteFile(o.out, text, 0o644)
}
