package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"
	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/search"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// tuneOptions are the flags of parley tune.
type tuneOptions struct {
	train  trainOptions
	trials int
	folds  int
	metric string
	out    string
	seed   uint64
}

func tuneCommand() *cobra.Command {
	o := tuneOptions{train: trainOptions{servers: 1}}
	c := &cobra.Command{
		Use:   "tune JOB.yaml key=FROM..TO|key=A,B,C ...",
		Short: "Search for the best settings of a job",
		Long: `Tune trains a job with different settings, and writes the job with the best ones to a new file. Each
argument names a key of the job file with a range or some values. Arguments with a single value hold for
all trials.

The trials are compared by a part of the training rows that they do not learn from, or by several parts in
turn (folds). Rows of data.test are not looked at. The first trial is the job as it is. The search makes use
of what earlier trials have shown, and the same seed tries the same settings. Data is parsed once.

Exit codes: 0 done; 1 all trials have failed; 2 usage, or a mistake in job file or data;
3 cluster unreachable; 130 interrupted: the best job so far is written.`,
		Example: `  parley tune job.yaml model.l2=1e-8..1e-2
  parley tune job.yaml model.l2=1e-8..1e-2 model.rank=2,4,8 --trials 40
  parley tune job.yaml optimizer.kind=adagrad optimizer.rate=0.01..2 run.epochs=1..20 --folds 3 --out best.yaml`,
		Args:              needsJob,
		ValidArgsFunction: overrides,
	}
	f := c.Flags()
	f.StringVar(&o.train.cluster, "cluster", "", "train on the cluster of the agent at this address, not in this process")
	values(c, "cluster", nodes)
	tokenFlag(c)
	f.IntVar(&o.trials, "trials", 20, "number of different settings to try")
	f.IntVar(&o.folds, "folds", 0, "number of parts that the trials are measured on in turn; 1 for a single one (default: 5 below 10,000 rows, else 1)")
	f.StringVar(&o.metric, "metric", "", "the metric that is to get better (default: that of the loss, such as logloss or rmse)")
	f.StringVar(&o.out, "out", "", "file for the best job, in the folder of the job file (default: JOB.best.yaml)")
	f.Uint64Var(&o.seed, "seed", 1, "seed of the search")
	f.BoolVar(&o.train.force, "force", false, "replace the file for the best job")
	f.BoolVar(&o.train.json, "json", false, "print only the result, as JSON")
	o.train.data.addFlags(c, "without --cluster: folder for the cache of parsed rows (default: parley-data in the user's cache folder)")
	c.RunE = do(func(c *cobra.Command, args []string) error {
		t, err := newTuning(c.Context(), &o, args[0], args[1:])
		if err != nil {
			return exit(exitUsage, err)
		}
		return t.run(c.Context())
	})
	return c
}

// tuning is a search for the best settings of a job.
type tuning struct {
	options *tuneOptions
	path    string   // of the job file
	fixed   []string // overrides that all trials have
	keys    []string // that are searched
	spaces  []search.Dimension
	job     *job.Job // as it is
	warm    warmStart
	share   float64 // of the rows, that a trial is measured on
	folds   int     // 0 until the number of rows is known
	scratch string  // folder for what trials leave behind

	client *client.Client
	best   *settled
	trials []settled
}

// settled is a trial that is over.
type settled struct {
	Settings map[string]string `json:"settings"` // none for the job as it is
	Value    *float64          `json:"value"`    // of the metric, null if the trial has failed
	Seconds  float64           `json:"seconds"`
	Error    string            `json:"error,omitempty"`

	values []string // of the keys; "" where a key does nothing beside the others
	idle   []string // keys that the job has, and that do nothing beside the settings
}

// holdoutShare is the part of the rows that trials are measured on, if the job has none.
const holdoutShare = 0.2

// fewRows is the number of rows below which one part of them is too few to compare by.
const fewRows = 10_000

func newTuning(ctx context.Context, o *tuneOptions, path string, args []string) (*tuning, error) {
	t := &tuning{options: o, path: path, folds: o.folds, share: holdoutShare}
	for _, text := range args {
		if !search.IsSpace(text) {
			t.fixed = append(t.fixed, text)
			continue
		}
		d, err := search.ParseDimension(text, job.IsWhole)
		if err != nil {
			return nil, err
		}
		if slices.Contains(t.keys, d.Key) {
			return nil, fmt.Errorf("%s is there twice: give all of its values at once", d.Key)
		}
		t.keys, t.spaces = append(t.keys, d.Key), append(t.spaces, d)
	}
	switch {
	case len(t.spaces) == 0:
		return nil, errors.New("what is to be searched? give a key with a range or some values, such as model.l2=1e-8..1e-2")
	case o.trials < 1 || o.trials > 10_000:
		return nil, errors.New("--trials must be between 1 and 10000")
	case o.folds < 0 || o.folds > 100:
		return nil, errors.New("--folds must be between 1 and 100")
	}
	var err error
	if t.job, err = job.Load(path, t.fixed, formatBehind(ctx)); err != nil {
		return nil, err
	}
	if err := t.setMetric(); err != nil {
		return nil, err
	}
	if t.job.Data.Holdout > 0 {
		t.share = t.job.Data.Holdout
	}
	if o.folds > 1 {
		t.share = 1 / float64(o.folds)
	}
	if err := t.checkValues(ctx); err != nil {
		return nil, err
	}
	return t, t.setOut()
}

func (t *tuning) setMetric() error {
	metrics := t.job.Model.RowLoss().Metrics
	switch o := t.options; {
	case t.job.AutoLoss != "": // the report of the first trial tells which metrics there are
	case len(metrics) == 0:
		return fmt.Errorf("model.kind %s has no metric that trials could be compared by", t.job.Model.Kind)
	case o.metric == "":
		o.metric = metrics[0]
	case !slices.Contains(metrics, o.metric):
		return fmt.Errorf("--metric %s: model.kind %s has %s", o.metric, t.job.Model.Kind, strings.Join(metrics, ", "))
	}
	return nil
}

// lossMetric returns the default metric of a network whose loss has followed from its labels.
func lossMetric(r *artifact.Report) string {
	if _, numbers := r.Metrics.Train["rmse"]; numbers {
		return "rmse"
	}
	return "logloss"
}

// checkValues refuses values that the job cannot have, before anything is trained. Which values go
// together shows in the trials.
func (t *tuning) checkValues(ctx context.Context) error {
	for i := range t.spaces {
		d := &t.spaces[i]
		values := d.Values
		if values == nil {
			values = []string{fmt.Sprint(d.From), fmt.Sprint(d.To)}
		}
		for _, value := range values {
			one := d.Key + "=" + value
			if _, err := job.Load(t.path, append(slices.Clone(t.fixed), one), formatBehind(ctx)); err != nil && job.Idle(err) == nil {
				return err
			}
		}
	}
	return nil
}

// setOut finds the file for the best job. It stays in the folder of the job file, since paths in
// a job are seen from there.
func (t *tuning) setOut() error {
	o := t.options
	if o.out == "" {
		ext := filepath.Ext(t.path)
		o.out = strings.TrimSuffix(t.path, ext) + ".best" + ext
	}
	if a, b := folderOf(o.out), folderOf(t.path); a != b {
		return fmt.Errorf("--out %s: paths in a job are seen from its folder: name a file in %s", o.out, shortPath(b))
	}
	if _, err := os.Stat(o.out); !errors.Is(err, fs.ErrNotExist) && !o.train.force {
		return fmt.Errorf("%s is there already: --force replaces it, and --out names another file", o.out)
	}
	return nil
}

func folderOf(path string) string {
	full, err := filepath.Abs(path)
	if err != nil {
		return filepath.Dir(path)
	}
	return filepath.Dir(full)
}

func (t *tuning) run(ctx context.Context) (err error) {
	if t.warm, err = beginWith(ctx, t.job); err != nil {
		return err
	}
	if t.scratch, err = os.MkdirTemp("", "parley-tune-"); err != nil {
		return exit(exitFailed, err)
	}
	defer os.RemoveAll(t.scratch)
	cl, end, err := t.options.train.connect(ctx, t.job)
	if err != nil {
		return err
	}
	defer end()
	t.client = cl
	table := &tuneTable{out: os.Stdout, tuning: t}
	if t.options.train.json {
		table.out = io.Discard
	}
	if _, err := t.measure(ctx, table, nil); err != nil { // the job as it is
		return err
	}
	s := search.New(t.spaces, t.options.trials, t.options.seed)
	for range t.options.trials {
		x, more := s.Next()
		if !more {
			break
		}
		loss, err := t.measure(ctx, table, x.Values)
		if err != nil {
			return t.interrupted(err)
		}
		s.Told(x, loss)
	}
	return t.finish(table)
}

// measure tries some values of the keys, or with nil the job as it is, notes what came out, and
// returns the loss. Its error ends the search.
func (t *tuning) measure(ctx context.Context, table *tuneTable, values []string) (loss float64, err error) {
	trial, began, sum := settled{values: slices.Clone(values)}, time.Now(), 0.0
	for fold := 0; fold == 0 || fold < t.folds; fold++ {
		j, err := t.load(ctx, &trial, fold)
		if before := t.before(&trial); before != nil {
			return t.loss(before), nil
		}
		var report *artifact.Report
		if err == nil {
			report, err = t.train(ctx, j)
		}
		if ctx.Err() != nil || err != nil && values == nil {
			return 0, cmp.Or(err, ctx.Err())
		}
		value := math.NaN()
		if err == nil {
			t.countFolds(report)
			if t.options.metric == "" {
				t.options.metric = lossMetric(report)
			}
			value = report.Metrics.Holdout[t.options.metric]
		} else {
			trial.Error = err.Error()
		}
		if sum += value; math.IsNaN(sum) {
			break
		}
	}
	if mean := sum / float64(max(1, t.folds)); !math.IsNaN(mean) && !math.IsInf(mean, 0) {
		trial.Value = &mean
	} else if trial.Error == "" {
		trial.Error = "the rows that it was measured on have no " + t.options.metric
	}
	trial.Settings = trial.settings(t.keys)
	trial.Seconds = time.Since(began).Seconds()
	t.trials = append(t.trials, trial)
	if t.best == nil || t.loss(&trial) < t.loss(t.best) || t.best.Value == nil {
		t.best = &trial
	}
	table.row(len(t.trials)-1, &trial, t.best == &trial)
	return t.loss(&trial), nil
}

// before returns the earlier trial from which one differs at most in keys that do nothing, or nil.
func (t *tuning) before(trial *settled) *settled {
	if trial.values == nil { // the job as it is
		return nil
	}
	for i := range t.trials {
		if slices.Equal(t.trials[i].values, trial.values) {
			return &t.trials[i]
		}
	}
	return nil
}

// countFolds decides on how many parts trials are measured, once the number of rows is known.
func (t *tuning) countFolds(r *artifact.Report) {
	if t.folds > 0 {
		return
	}
	if t.folds = 1; float64(r.Rows) < fewRows*(1-t.share) {
		t.folds = min(5, int(1/t.share+1e-9))
	}
}

// loss is what is to become small: NaN for a trial that has failed.
func (t *tuning) loss(trial *settled) float64 {
	switch {
	case trial.Value == nil:
		return math.NaN()
	case job.HigherIsBetter(t.options.metric):
		return -*trial.Value
	}
	return *trial.Value
}

func (s *settled) overrides(keys []string) (all []string) {
	for i, value := range s.values {
		if value != "" {
			all = append(all, keys[i]+"="+value)
		}
	}
	for _, key := range s.idle {
		all = append(all, key+"=null")
	}
	return all
}

// drop takes away keys that do nothing, and reports whether there are some.
func (s *settled) drop(idle, keys []string) (dropped bool) {
	for _, key := range idle {
		switch i := slices.Index(keys, key); {
		case i >= 0 && s.values != nil && s.values[i] != "":
			s.values[i], dropped = "", true
		case !slices.Contains(s.idle, key):
			s.idle, dropped = append(s.idle, key), true
		}
	}
	return dropped
}

func (s *settled) settings(keys []string) map[string]string {
	all := map[string]string{}
	for i, value := range s.values {
		if value != "" {
			all[keys[i]] = value
		}
	}
	return all
}

// load returns the job with the settings of a trial, which does without the rows of a fold. Keys
// that do nothing beside the settings are taken away.
func (t *tuning) load(ctx context.Context, trial *settled, fold int) (*job.Job, error) {
	all := append(slices.Clone(t.fixed), trial.overrides(t.keys)...)
	all = append(all, "data.test=null", fmt.Sprintf("data.holdout=%v", t.share), fmt.Sprintf("data.fold=%d", fold), "run.checkpoint.every=off", "output="+t.scratch)
	j, err := job.Load(t.path, all, formatBehind(ctx))
	if trial.drop(job.Idle(err), t.keys) { // such as the rate of a method that has none
		return t.load(ctx, trial, fold)
	}
	if err == nil {
		err = t.warm.apply(j)
	}
	return j, err
}

func (t *tuning) train(ctx context.Context, j *job.Job) (*artifact.Report, error) {
	id, err := t.client.Submit(ctx, j, false)
	if err != nil {
		return nil, err
	}
	watch, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if err := t.client.Stop(watch, id, "interrupted"); err != nil {
			cancel()
		}
		time.AfterFunc(stopWithin, cancel)
	})()
	outcome, err := t.client.Follow(watch, id, unwatched{})
	if err != nil {
		return nil, exit(exitFailed, err)
	}
	if outcome.GetFault() != nil {
		return nil, failure(id, outcome)
	}
	var report artifact.Report
	if err := json.Unmarshal(outcome.GetReport(), &report); err != nil {
		return nil, exit(exitFailed, fmt.Errorf("report of job %s: %w", id, err))
	}
	return &report, t.client.Remove(ctx, id) // and with it its model
}

// unwatched tells nobody how a trial goes on.
type unwatched struct{}

func (unwatched) Event(artifact.Event)       {}
func (unwatched) Status(*parleyv1.JobStatus) {}

// interrupted writes the best job so far.
func (t *tuning) interrupted(cause error) error {
	if t.best == nil || t.best.Value == nil {
		return cause
	}
	if err := t.write(); err != nil {
		return errors.Join(cause, err)
	}
	return exit(exitInterrupted, fmt.Errorf("interrupted after %d trials: the best job so far is in %s", len(t.trials), t.options.out))
}

func (t *tuning) finish(table *tuneTable) error {
	if t.best.Value == nil {
		return exit(exitFailed, fmt.Errorf("all trials have failed; the last one: %s", t.trials[len(t.trials)-1].Error))
	}
	if err := t.write(); err != nil {
		return exit(exitFailed, err)
	}
	if t.options.train.json {
		return printJSON(os.Stdout, struct {
			Metric string    `json:"metric"`
			Folds  int       `json:"folds"`
			Trials []settled `json:"trials"`
			Best   *settled  `json:"best"`
			Job    string    `json:"job"`
		}{t.options.metric, t.folds, t.trials, t.best, t.options.out})
	}
	return table.end()
}

// write writes the job file with the best settings in one step.
func (t *tuning) write() error {
	text, err := os.ReadFile(t.path)
	if err == nil {
		text, err = job.Rewrite(text, append(slices.Clone(t.fixed), t.best.overrides(t.keys)...))
	}
	if err == nil {
		err = renameio.WriteFile(t.options.out, text, 0o644)
	}
	return err
}
