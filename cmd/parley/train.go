package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/memory"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	"parley/runner"
)

// trainOptions are the flags of parley train.
type trainOptions struct {
	clusterOptions
	runner.Request
	embedded runner.Embedded
	data     dataOptions
	json     bool
	chaos    []string
	monitor  *node.Monitor // nil without --http
}

// addFlags adds the flags of all commands that run a job.
func (o *trainOptions) addFlags(c *cobra.Command) {
	o.addNodeFlags(c)
	o.addOutputFlags(c, "with --cluster: print the job ID and exit without waiting")
}

// addNodeFlags adds the flags that describe the nodes in this process.
func (o *trainOptions) addNodeFlags(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&o.embedded.Servers, "servers", 1, "number of parameter servers in this process")
	f.IntVar(&o.embedded.Trainers, "trainers", 0, "number of trainers in this process (default: one per core; for full-batch methods, a single one that uses all cores)")
	o.data.addFlags(c, dataDirUsage)
}

// dataDirUsage describes the --data-dir of the commands that run jobs.
const dataDirUsage = "directory for the cache of parsed rows (default: parley-data in the user's cache directory). With --hosts or " +
	schedulerCluster + " it is on each machine, and holds its temporary files too. Other clusters ignore it"

// addOutputFlags adds the flags that control what is printed and written.
func (o *trainOptions) addOutputFlags(c *cobra.Command, detach string) {
	f := c.Flags()
	f.BoolVar(&o.Detach, "detach", false, detach)
	f.BoolVar(&o.json, "json", false, "print only the report, as JSON, on standard output; with --detach, the job ID")
	stream := "a stream job then starts from scratch"
	code := "with run.publish, run the code of the output's current version although it is not that of the job's custom model"
	if c.Name() == "resume" {
		stream = "a stream job still continues (parley train --force starts it from scratch)"
		code = "run the code of a custom model that the stored job names, and with run.publish that of the current version"
	}
	f.BoolVar(&o.AllowExec, "allow-exec", false, code)
	f.BoolVar(&o.Force, "force", false, "overwrite an existing model in the output directory; with run.publish, train again "+
		"although the job and the rows are those of a version; "+stream)
}

// needsJob validates the arguments of commands that take a job file followed by overrides.
var needsJob = atLeastOneArg("the path of a job file")

func trainCommand() *cobra.Command {
	var o trainOptions
	c := &cobra.Command{
		Use:   "train {DATA | JOB.yaml} [key=value ...]",
		Short: "Train a model, in this process or on a cluster",
		Long: `Train trains a model, and writes it with a report and the job's events to an output directory.

DATA is a file, a directory, a glob in quotes or a URL. Train profiles it, and drafts a job that
predicts the column --label. For a table, validation chooses the kind of model and its features. The
model is measured on rows that are held out, and then trained on all rows. The output is runs/NAME,
where NAME is the file's name without extensions. The commented job is saved there as job.yaml, which
you can edit and train again. A log of users and items needs no --label: its model is for parley recommend.

Arguments such as run.epochs=10 override keys of the job. Without --cluster or --hosts the job runs
in this process; the model is bit-identical either way.

With run.publish, each run adds a version to the output if it meets the requirements. The command can
then be repeated safely, as from cron: see docs/guides/retraining.md.

Exit codes: 0 success; 1 the job failed; 2 usage error, or an invalid job file or invalid data
detected before training; 3 cluster unreachable; 4 the model fails run.publish.require, and is not
published; 130 interrupted, after writing a checkpoint from which parley resume continues.`,
		Example: `  parley train customers.csv --label churned
  parley train train.parquet --label price --ignore address --test test.parquet
  parley train docs/ --model lda
  parley train events.csv --model als data.user=customer data.item=product
  parley train experiments/a9a/job.yaml
  parley train job.yaml run.epochs=1 output=/tmp/out --servers 3 --trainers 2
  parley train job.yaml --hosts host1,host2,ann@host3 --resume
  parley train job.yaml --hosts host1,host2 --http 127.0.0.1:7780
  srun parley train job.yaml --cluster env://
  parley train job.yaml --cluster 127.0.0.1:7700 --json
  parley train job.yaml --cluster 127.0.0.1:7700 --detach
  parley train job.yaml --cluster parley:7700 --connect-within 5m --once nightly-2026-11-28`,
		Args:              atLeastOneArg("a data file with --label COLUMN, or a job file"),
		ValidArgsFunction: completeTrain,
	}
	f := c.Flags()
	o.addDraftFlags(c)
	f.StringVar(&o.Test, "test", "", "measure the model on this `file` in place of a holdout; short for data.test=FILE")
	f.StringVar(&o.TimeLimit, "time-limit", "",
		"end after this `duration`, such as 90s or 30m, with the best model so far; short for run.time_limit=DURATION")
	o.clusterOptions.addFlags(c, "run the job")
	f.BoolVar(&o.Resume, "resume", false, "continue from the output's checkpoint if there is one, succeed at once if this job has finished there, and otherwise start. It is the default with --cluster "+schedulerCluster)
	f.StringVar(&o.Once, "once", "", "with --cluster: a `name` that makes the submission idempotent. Repeating "+
		"the command with the same name follows the existing job, or resumes it if it failed or was stopped. Once the "+
		"output has the model, that needs --resume. If the rows have changed since, --force or run.publish trains again")
	f.IntVar(&o.Folds, "folds", 0, "also cross-validate the job on `K` folds: print the mean and standard deviation of each metric, and write the out-of-fold predictions to "+artifact.FoldsFile+" in the output")
	f.BoolVar(&o.DryRun, "dry-run", false, "validate the job and print it as JSON, with overrides and defaults applied, instead of training")
	o.addFlags(c)
	addChaos(c, &o.chaos)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.check(c); err != nil {
			return exit.With(exit.Usage, err)
		}
		o.Resume = o.Resume || o.cluster == schedulerCluster && !f.Changed("resume")
		memory.Process.OnFatal(exitBeforeKill)
		return o.print(o.runner().Train(c.Context(), o.request(args)))
	}
	o.addMonitor(c)
	o.wrap(c, &o.data, func(ctx context.Context, args []string) (string, error) {
		return o.runner().Output(ctx, o.request(args))
	})
	return c
}

func (o trainOptions) check(c *cobra.Command) error {
	switch {
	case o.standing() && len(o.chaos) > 0:
		return errors.New("--chaos applies only to the embedded cluster; pass it to parley agent instead")
	case o.cluster == "" && o.Once != "":
		return errors.New("--once and --connect-within require --cluster")
	case o.Once == "" && c.Flags().Changed("once"):
		return errors.New("--once is empty: give this run a name, such as nightly-2026-11-28")
	case (o.Folds < 2 || o.Folds > 100) && c.Flags().Changed("folds"):
		return errors.New("--folds must be between 2 and 100")
	case o.Folds > 0 && (o.Detach || o.Once != ""):
		return errors.New("--folds runs several jobs and collects their results: omit --detach and --once")
	case o.Once != "" && o.Detach:
		return errors.New("--once follows its job to the end: omit --detach")
	case o.cluster == "" && o.Detach:
		return errors.New("--detach requires --cluster: otherwise the job would end with this process")
	}
	return o.checkNodes(c)
}

// checkNodes validates the flags of addNodeFlags.
func (o trainOptions) checkNodes(c *cobra.Command) error {
	embedded := c.Flags().Changed("servers") || c.Flags().Changed("trainers")
	switch {
	case o.cluster != "" && embedded:
		return errors.New("--servers and --trainers apply only to the embedded cluster and cannot be combined with --cluster or --hosts")
	case o.embedded.Servers < 1 || o.embedded.Trainers < 1 && c.Flags().Changed("trainers"):
		return errors.New("--servers and --trainers must be at least 1")
	case o.embedded.Servers > 64 || o.embedded.Trainers > 256:
		return errors.New("--servers must be at most 64 and --trainers at most 256: they share this process's cores")
	case o.standing() && access.CheckAddress(o.cluster) != nil: // before a draft takes its time
		return access.CheckAddress(o.cluster)
	}
	o.data.Offer()
	return o.data.check()
}

// request returns the request of the flags, for arguments that are a path and overrides.
func (o *trainOptions) request(args []string) runner.Request {
	r := o.Request
	r.Path, r.Overrides = args[0], args[1:]
	if o.Resume && o.cluster == schedulerCluster {
		r.HowToResume = "the same command"
	}
	return r
}

// runner returns the runner of the flags.
func (o *trainOptions) runner() runner.Runner {
	p := newProgress(os.Stderr)
	p.embedded, p.resumes = o.cluster == "", o.Resume || o.own != nil
	r := runner.Runner{Cluster: o.target(), Embedded: o.embedded, Observer: p}
	r.Embedded.Cache = o.data.Cache
	r.Embedded.Inject = func(e *node.Embedded) error { return slowDown(e, o.chaos) }
	if o.monitor != nil {
		r.Connected = func(cl *client.Client) { o.monitor.Watch(cl.Uploads().Network, cl.Uploads().Entry()) }
	}
	return r
}

// print prints the result of a runner, if there is one, and passes its error on.
func (o *trainOptions) print(r *runner.Result, failure error) (err error) {
	switch {
	case r == nil:
		return failure
	case o.DryRun:
		err = printJob(r.Job)
	case r.Report != nil:
		err = printReport(r, o.json, o.cluster == "")
	case o.json:
		err = printJSON(os.Stdout, map[string]string{"job": r.ID})
	default:
		_, err = display.Println(r.ID)
	}
	printWarnings(r.Advice...)
	return cmp.Or(failure, err)
}

// printJob prints a job for --dry-run. If it has placeholders, they are shown as auto or left out.
func printJob(j *job.Job) error {
	text, placeholders := j.Public().Canonical(), j.Model.About().Placeholders
	if placeholders == nil {
		return printJSON(os.Stdout, json.RawMessage(text))
	}
	var shown map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&shown); err != nil {
		return err
	}
	locate := func(key string) (map[string]any, string) {
		section, name, _ := strings.Cut(key, ".")
		return shown[section].(map[string]any), name
	}
	for _, key := range j.Model.AutoKeys {
		section, name := locate(key)
		section[name] = "auto"
	}
	for _, key := range placeholders {
		section, name := locate(key)
		delete(section, name)
	}
	return printJSON(os.Stdout, shown)
}
