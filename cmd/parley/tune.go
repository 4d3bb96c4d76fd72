package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/process/memory"
	"parley/node/exit"
	"parley/runner"
	"parley/runner/tune"
)

// tuneOptions are the flags of parley tune.
type tuneOptions struct {
	train  trainOptions
	search runner.Search
}

func tuneCommand() *cobra.Command {
	var o tuneOptions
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

On a cluster, folds and trials run side by side, each on a part of the nodes. A list of values
needs nothing for that. For ranges, set --batch to the number of nodes, and allow more trials.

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
	f.StringVar(&o.train.Test, "test", "",
		"have the best job measure its model on this `file`, which no trial sees; short for data.test=FILE")
	f.IntVar(&o.search.Trials, "trials", 20, "number of trials besides the unmodified job")
	f.IntVar(&o.search.Batch, "batch", 1, "number of trials that the Bayesian optimization proposes at a time, "+
		"so that a cluster can run them side by side")
	f.IntVar(&o.search.Folds, "folds", 0, "number of cross-validation folds; 1 for a single validation split (default: 5 below 10,000 rows, else 1)")
	f.StringVar(&o.search.Metric, "metric", "", "validation metric to optimize (default: that of the loss, such as logloss or rmse)")
	f.StringVar(&o.search.Out, "out", "", "output file for the best job, in the directory of the job file (default: JOB.best.yaml)")
	f.Uint64Var(&o.search.Seed, "seed", 1, "random seed of the search")
	f.BoolVar(&o.train.Force, "force", false, "overwrite the output file if it exists")
	f.BoolVar(&o.train.json, "json", false, "print only the result, as JSON")
	f.BoolVar(&o.train.DryRun, "dry-run", false,
		"validate the job and the ranges, and print the unmodified job as JSON, instead of tuning")
	o.train.addNodeFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.check(c); err != nil {
			return exit.With(exit.Usage, err)
		}
		memory.Process.OnFatal(exitBeforeKill)
		return o.run(c.Context(), args)
	}
	o.train.addMonitor(c)
	o.train.wrap(c, &o.train.data, directoryOf)
	return c
}

func (o *tuneOptions) check(c *cobra.Command) error {
	switch {
	case o.search.Trials < 1 || o.search.Trials > 10_000:
		return errors.New("--trials must be between 1 and 10000")
	case o.search.Batch < 1 || o.search.Batch > tune.MaxBatch:
		return fmt.Errorf("--batch must be between 1 and %d", tune.MaxBatch)
	case o.search.Folds < 0 || o.search.Folds > 100:
		return errors.New("--folds must be between 1 and 100")
	}
	return o.train.checkNodes(c)
}

func (o *tuneOptions) run(ctx context.Context, args []string) error {
	table := &tuneTable{out: os.Stdout, columns: terminalWidth()}
	if o.train.json {
		table.out = io.Discard
	}
	o.search.OnTrial = table.row
	t, err := o.train.runner().Tune(ctx, o.train.request(args), o.search)
	if err != nil {
		return err
	} else if o.train.DryRun {
		return printJob(t.Job())
	} else if !o.train.json {
		return table.end(t.JobFile, t.Command)
	}
	folds, _ := t.Validation()
	return printJSON(os.Stdout, struct {
		Metric string        `json:"metric"`
		Folds  int           `json:"folds"`
		Trials []*tune.Trial `json:"trials"`
		Best   *tune.Trial   `json:"best"`
		Job    string        `json:"job"`
	}{t.Metric(), folds, t.Trials(), t.Best(), t.JobFile})
}
