package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/survey"
	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/node"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// trainOptions are the flags of parley train.
type trainOptions struct {
	clusterOptions
	resume   bool   // continue from the output's checkpoint if it has one, and do nothing if the job has finished there
	once     string // idempotency name of this run; "" without one
	folds    int
	crossVal *crossValidation // the results of --folds, once there are any
	servers  int
	trainers int
	detach   bool
	dryRun   bool
	json     bool
	force    bool
	restart  bool // a stream job starts from scratch
	chaos    []string
	data     dataOptions
	draft    draftFlags
	test     string
	ignore   []string
	tuning   bool   // the draft is for parley tune
	jobFile  string // where a drafted job is saved

	monitor       *node.Monitor         // nil without --http
	seen          survey.SampledColumns // nil unless the features were drafted from a sample
	draftWarnings []param.Warning
	sent          *checkpoint.Manifest // of the checkpoint that was uploaded to resume from, or nil
}

// addFlags adds the flags of all commands that run a job.
func (o *trainOptions) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&o.servers, "servers", 1, "number of parameter servers in this process")
	f.IntVar(&o.trainers, "trainers", 0, "number of trainers in this process (default: one per core; for full-batch methods, a single one that uses all cores)")
	o.data.addFlags(c, dataDirUsage)
	o.addOutputFlags(c, "with --cluster: print the job ID and exit without waiting")
}

// dataDirUsage describes the --data-dir of the commands that run jobs.
const dataDirUsage = "directory for the cache of parsed rows (default: parley-data in the user's cache directory). With --hosts or " +
	schedulerCluster + " it is on each machine, and holds its temporary files too. Other clusters ignore it"

// addOutputFlags adds the flags that control what is printed and written.
func (o *trainOptions) addOutputFlags(c *cobra.Command, detach string) {
	f := c.Flags()
	f.BoolVar(&o.detach, "detach", false, detach)
	f.BoolVar(&o.json, "json", false, "print only the report, as JSON, on standard output; with --detach, the job ID")
	stream := "a stream job then starts from scratch"
	if c.Name() == "resume" {
		stream = "a stream job still continues (parley train --force starts it from scratch)"
	}
	f.BoolVar(&o.force, "force", false, "overwrite an existing model in the output directory; "+stream)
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

Exit codes: 0 success; 1 the job failed; 2 usage error, or an invalid job file or invalid data
detected before training; 3 cluster unreachable; 130 interrupted, after writing a checkpoint from
which parley resume continues.`,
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
	f.StringVar(&o.test, "test", "", "measure the model on this `file` in place of a holdout; short for data.test=FILE")
	o.clusterOptions.addFlags(c, "run the job")
	f.BoolVar(&o.resume, "resume", false, "continue from the output's checkpoint if there is one, succeed at once if this job has finished there, and otherwise start. It is the default with --cluster "+schedulerCluster)
	f.StringVar(&o.once, "once", "", "with --cluster: a `name` that makes the submission idempotent. Repeating the command with the same name follows the existing job, or resumes it if it failed or was stopped")
	f.IntVar(&o.folds, "folds", 0, "also cross-validate the job on `K` folds: print the mean and standard deviation of each metric, and write the out-of-fold predictions to "+artifact.FoldsFile+" in the output")
	f.BoolVar(&o.dryRun, "dry-run", false, "validate the job and print it as JSON, with overrides and defaults applied, instead of training")
	o.addFlags(c)
	addChaos(c, &o.chaos)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.check(c); err != nil {
			return exit(exitUsage, err)
		}
		o.resume = o.resume || o.cluster == schedulerCluster && !f.Changed("resume")
		go exitBeforeKill()
		return train(c.Context(), o, args[0], append(o.flagOverrides(), args[1:]...))
	}
	o.addMonitor(c)
	o.wrap(c, &o.data, o.outputOf)
	return c
}

// flagOverrides returns the overrides that --test and --ignore stand for.
func (o *trainOptions) flagOverrides() (overrides []string) {
	if path := o.test; path != "" {
		// The path of an override is relative to the job file, but that of a flag to the working directory.
		if _, command := job.Command(path); !command && !strings.Contains(path, "://") && !strings.HasPrefix(path, "~") {
			path = sharedPath(path)
		}
		overrides = append(overrides, "data.holdout=null", "data.fold=null", "data.test.path="+strconv.Quote(path))
	}
	for _, column := range o.ignore {
		overrides = append(overrides, job.ReadOverride(column, "ignore"))
	}
	return overrides
}

// outputOf returns the output of the job that the arguments of parley train describe.
func (o *trainOptions) outputOf(ctx context.Context, args []string) (string, error) {
	var j *job.Job
	var err error
	if draft := o.draft; draft.isData(args[0], args[1:]) {
		overrides := draft.expand(args[1:])
		j, err = draft.given(args[0], overrides)
	} else {
		j, err = job.Load(args[0], args[1:], formatDetector(ctx))
	}
	if err != nil {
		return "", err
	}
	return j.Output, nil
}

func (o trainOptions) check(c *cobra.Command) error {
	embedded := c.Flags().Changed("servers") || c.Flags().Changed("trainers")
	switch {
	case o.cluster != "" && embedded:
		return errors.New("--servers and --trainers apply only to the embedded cluster and cannot be combined with --cluster or --hosts")
	case o.standing() && len(o.chaos) > 0:
		return errors.New("--chaos applies only to the embedded cluster; pass it to parley agent instead")
	case o.cluster == "" && o.once != "":
		return errors.New("--once and --connect-within require --cluster")
	case o.once == "" && c.Flags().Changed("once"):
		return errors.New("--once is empty: give this run a name, such as nightly-2026-11-28")
	case (o.folds < 2 || o.folds > 100) && c.Flags().Changed("folds"):
		return errors.New("--folds must be between 2 and 100")
	case o.folds > 0 && (o.detach || o.once != ""):
		return errors.New("--folds runs several jobs and collects their results: omit --detach and --once")
	case o.once != "" && o.detach:
		return errors.New("--once follows its job to the end: omit --detach")
	case o.cluster == "" && o.detach:
		return errors.New("--detach requires --cluster: otherwise the job would end with this process")
	case o.servers < 1 || o.trainers < 1 && c.Flags().Changed("trainers"):
		return errors.New("--servers and --trainers must be at least 1")
	case o.servers > 64 || o.trainers > 256:
		return errors.New("--servers must be at most 64 and --trainers at most 256: they share this process's cores")
	}
	o.data.offerCache()
	return o.data.check()
}

func train(ctx context.Context, o trainOptions, path string, overrides []string) error {
	if o.standing() {
		if err := checkCluster(o.cluster); err != nil {
			return err
		}
	}
	if o.draft.isData(path, overrides) {
		return trainOnData(ctx, o, path, overrides)
	}
	if o.draft != (draftFlags{}) {
		return usageErrorf("%s is taken for a job file, but --all-rows, --label, --task and --model are for data: "+
			"use data.label=COLUMN and model.kind=KIND", path)
	}
	j, err := job.Load(path, overrides, formatDetector(ctx))
	if err != nil {
		return err
	}
	if o.dryRun {
		return printJob(j)
	}
	return runJob(ctx, o, j, false)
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

// runJob runs a job from the start or, with resume, from its last checkpoint. In that case j was read from its output.
func runJob(ctx context.Context, o trainOptions, j *job.Job, resume bool) error {
	if err := o.checkFolds(j); err != nil {
		return err
	}
	var to *client.Output
	_, err := os.Stat(j.Output)
	fresh := errors.Is(err, fs.ErrNotExist)
	if j.IsStream() && o.force && resume {
		warnf("the stream continues despite --force: parley train --force starts it from scratch")
	}
	o.restart = j.IsStream() && o.force && !resume
	if !resume { // a resumed job gets its parameters from the checkpoint
		_, err := applyWarmStart(ctx, j)
		if err != nil && (!j.IsStream() || o.restart || !continueWarmStart(ctx, j)) {
			return err
		}
	}
	if o.resume = o.resume && !j.IsStream(); o.resume { // a stream always continues
		var finished *artifact.Report
		if finished, resume, err = o.planResume(ctx, j); err != nil {
			return err
		} else if finished != nil && o.folds > 0 && (finished.Folds == nil || len(finished.Folds.Metrics) != o.folds) {
			return usageErrorf("the job has finished in %s, but without --folds %d: train it again with --force", job.Shown(j.Output), o.folds)
		} else if finished != nil {
			warnf("the job has already finished in %s; --force trains it again", shortPath(job.Shown(j.Output)))
			return o.printReport(j, finished, j.Output, false)
		} else if resume {
			keepEarlierRules(ctx, j)
		}
	}
	// A resumed job keeps the --force of its first run. A stream replaces its own models, and rejects those of other jobs.
	o.force = o.force || resume && client.Replaces(j.Output) || j.IsStream()
	if !o.detach {
		if to, err = openOutput(ctx, j.Output, o.force); err != nil {
			return err
		}
		defer to.Close()
	}
	if !resume && !o.detach && !j.IsStream() && o.once == "" {
		warnResumable(j)
	}
	cl, end, err := o.connect(ctx, j)
	if err != nil {
		return err
	}
	defer end()
	uploads := newUploader(cl, o.cluster)
	defer uploads.close(ctx)
	if o.folds > 0 {
		o.crossVal = new(crossValidation)
		err := o.crossVal.run(ctx, &trialRunner{client: cl, uploads: uploads, keepsModels: true}, j, o.folds)
		defer os.RemoveAll(o.crossVal.dir)
		if err != nil {
			return err
		}
	}
	if err := uploads.prepare(ctx, j); err != nil {
		return err
	}
	if resume && j.Uploads.Checkpoints != "" {
		o.sent, err = uploads.sendCheckpoints(ctx, j)
		if o.standing() && param.KindOf(err) == param.Full {
			warnf("the job resumes from the cluster's own checkpoint, or else starts over: %v", err)
		} else if err != nil {
			return err
		}
	}
	if o.detach {
		return o.submit(ctx, cl, j, resume)
	}
	if o.once != "" {
		return o.runOnce(ctx, cl, j, to, resume)
	}
	reply, err := cl.SubmitAs(ctx, j, &parleyv1.SubmitRequest{Resume: resume, Restart: o.restart, Copies: o.cluster != ""})
	if err != nil {
		return err
	}
	warnSharedOutput(reply, j)
	id := reply.GetJob()
	err = follow(ctx, cl, o, j, id, to, resume)
	if !o.standing() || err != nil && codeOf(err) == exitUsage { // the nodes also clean up, but later
		withCheckpoints(j, func(ctx context.Context, s checkpoint.Store) error { return checkpoint.EndProbe(ctx, s, id) })
		removeEmpty(j, fresh)
	}
	return err
}

// connect returns a client of the cluster that the flags give, or of an embedded cluster that it starts for the job.
func (o trainOptions) connect(ctx context.Context, j *job.Job) (cl *client.Client, end func(), err error) {
	defer func() {
		if err == nil && o.monitor != nil {
			route := cl.Uploads()
			o.monitor.Watch(route.Network, route.Entry())
		}
	}()
	if o.shared != nil {
		if o.shared.client == nil {
			o.shared.client, err = o.open(ctx)
		}
		return o.shared.client, func() {}, err
	}
	if o.cluster != "" {
		if cl, err = o.open(ctx); err != nil {
			return nil, nil, err
		}
		return cl, func() { cl.Close() }, nil
	}
	e, stop, err := o.embed(j)
	if err != nil {
		return nil, nil, err
	}
	if cl, err = client.Connect(ctx, e.Network, e.Address); err != nil {
		stop()
		return nil, nil, err
	}
	cl.Kept = e.Model
	return cl, func() { cl.Close(); stop() }, nil
}

// embed starts a cluster in this process.
func (o trainOptions) embed(j *job.Job) (e *node.Embedded, stop func(), err error) {
	var blocks datashard.BlockCache
	if j.Data.Cache == "on" { // otherwise the cache directory is not touched
		blocks = o.data.blocks(false)
	}
	logger := slog.New(slog.DiscardHandler) // progress is reported through events
	trainers := o.trainers
	switch {
	case trainers > 0:
	case j.ExpectsFullBatch() || j.IsStream(): // each trainer would hold a copy of all parameters, or read each segment
		trainers = 1
	default:
		trainers = min(runtime.NumCPU(), runtime.GOMAXPROCS(0))
	}
	if e, err = node.NewEmbedded(o.servers, trainers, version, blocks, logger); err != nil {
		return nil, nil, err
	}
	if err := slowDown(e, o.chaos); err != nil {
		e.Close()
		return nil, nil, exit(exitUsage, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := e.Run(ctx); err != nil {
			warnf("embedded cluster: %v", err)
		}
	}()
	starting, started := context.WithTimeout(ctx, time.Second) // the job itself waits for slower nodes
	defer started()
	e.AwaitNodes(starting)
	return e, func() { cancel(); <-done }, nil
}

// withCheckpoints runs a cleanup on the checkpoint store of a finished job. Errors are ignored: they only leave
// files behind.
func withCheckpoints(j *job.Job, cleanup func(context.Context, checkpoint.Store) error) {
	if j.Run.Checkpoint.Interval() == 0 {
		return
	}
	remote := newRemote()
	defer remote.Close()
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	if store, err := remote.Checkpoints(j.Run.Checkpoint.To); err == nil {
		_ = cleanup(ctx, store)
	}
}

// removeEmpty removes the job's directories if they are empty.
func removeEmpty(j *job.Job, fresh bool) {
	if to := j.Run.Checkpoint.To; to == job.DefaultCheckpoints(j.Output) {
		os.Remove(to) // fails if it is not empty, or is a URL
	}
	if fresh {
		os.Remove(j.Output)
	}
}

// cleanupTimeout is the timeout of best-effort cleanups.
const cleanupTimeout = 10 * time.Second

// applyWarmStart opens the model of model.init and applies it to the job. It returns nil for a job without one.
func applyWarmStart(ctx context.Context, j *job.Job) (m *warmstart.Model, err error) {
	if j.Model.Init == "" {
		return nil, nil
	}
	dir, end, err := localModel(ctx, j.Model.Init)
	if err == nil {
		defer end()
		m, err = warmstart.Open(dir)
	}
	if err != nil {
		return nil, usageErrorf("model.init: %w", err)
	}
	return m, m.Apply(j)
}

// continueWarmStart is the fallback for a stream job whose model.init cannot be used, for example because that version
// has been pruned. It applies the job's own published model instead, and reports whether that worked. That model has
// the same features, and the weights come from the checkpoints.
func continueWarmStart(ctx context.Context, j *job.Job) bool {
	initial := j.Model.Init
	j.Model.Init = j.Output
	_, err := applyWarmStart(ctx, j)
	j.Model.Init = initial
	return err == nil
}
