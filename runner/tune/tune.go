// Package tune does hyperparameter tuning for parley tune: it trains a job with different settings, compares
// them on a validation split or by cross-validation, and returns the job file with the best ones.
//
// The main type is [Tuner]. Package search proposes the settings of each trial, and the caller's [TrainFunc]
// trains them, so this package knows nothing about clusters. A Tuner is not safe for concurrent use.
package tune

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/runner/tune/search"
)

// Config describes a search.
type Config struct {
	Path string // of the job file
	Text []byte // unless it is nil, it stands for that file, which may be missing or lack secrets
	// Args are key=FROM..TO or key=A,B,C for the keys to tune, and key=value for overrides of all trials.
	Args   []string
	Trials int    // number of trials after the baseline
	Batch  int    // as in search.Search.SetBatch, up to MaxBatch; 0 is 1
	Folds  int    // cross-validation folds; 1 is a single validation split, and 0 decides by the number of rows
	Metric string // empty for the metric of the job's loss, or one that all trials share
	Seed   uint64

	DetectFormat job.Detector // as for job.Load; may be nil
}

// Tuner is one hyperparameter search.
type Tuner struct {
	config     Config
	fixed      []string // overrides of all trials
	keys       []string // the tuned job keys
	dimensions []search.Dimension
	job        *job.Job   // the baseline
	variants   []*job.Job // the baseline with each listed value, and each end of a range

	metric   string  // empty until the first report, unless Config has it
	fraction float64 // of the rows in a validation set
	folds    int     // 0 until the number of rows is known
	trials   []*Trial
	best     *Trial
}

// defaultFraction is the size of the validation set if the job has no data.holdout.
const defaultFraction = 0.2

var errStream = errors.New("run.until: a stream has no validation rows to tune on: train it with each setting, " +
	"with run.until=now and an output of its own, and compare the progressive metrics with parley runs")

var errTimeLimit = errors.New("run.time_limit: trials that the clock cuts short cannot be compared: " +
	"add run.time_limit=null, and bound the search with --trials")

// New validates the job, the metric and the search space. It trains nothing.
func New(config Config) (*Tuner, error) {
	t := &Tuner{config: config, metric: config.Metric, folds: config.Folds, fraction: defaultFraction}
	err := t.parseArgs(config.Args)
	if err == nil {
		t.job, err = t.load()
	}
	if err == nil && len(t.keys) == 0 {
		err = t.defaultSpace()
	}
	if err == nil && t.job.IsStream() {
		err = errStream
	}
	if err == nil && t.job.Run.TimeLimit != "" {
		err = errTimeLimit
	}
	if err == nil {
		err = t.loadVariants()
	}
	if err == nil {
		err = t.checkMetric()
	}
	if err != nil {
		return nil, err
	}
	if config.Folds > 1 && t.job.Data.Split.ByTime() { // the earliest part is only trained on
		t.fraction = 1 / float64(config.Folds+1)
	} else if config.Folds > 1 {
		t.fraction = 1 / float64(config.Folds)
	} else if t.job.Data.Holdout > 0 {
		t.fraction = t.job.Data.Holdout
	}
	return t, nil
}

// parseArgs separates the search space from the fixed overrides.
func (t *Tuner) parseArgs(args []string) error {
	for _, text := range args {
		if !search.IsSpace(text) {
			t.fixed = append(t.fixed, text)
			continue
		}
		d, err := search.ParseDimension(text, job.IsWhole)
		if err != nil {
			return err
		}
		if slices.Contains(t.keys, d.Key) {
			return fmt.Errorf("%s is given twice: list all of its values in one argument", d.Key)
		}
		t.keys, t.dimensions = append(t.keys, d.Key), append(t.dimensions, d)
	}
	return nil
}

// defaultSpace tunes the usual keys of the job's kind, except those that an argument sets.
func (t *Tuner) defaultSpace() error {
	space := t.job.Model.SearchSpace()
	for _, text := range t.fixed {
		key, _, _ := strings.Cut(text, "=")
		space = slices.DeleteFunc(space, func(s string) bool { return strings.HasPrefix(s, strings.TrimSpace(key)+"=") })
	}
	if len(space) > 0 {
		return t.parseArgs(space)
	}
	example := "model.l2=1e-8..1e-2"
	if t.job.Model.About().RunsCode {
		example = "optimizer.rate=1e-4..1e-1"
	}
	return errors.New("nothing to tune: give a job key with a range or a list of values, such as " + example)
}

// load reads the job with the fixed overrides, followed by the given ones.
func (t *Tuner) load(overrides ...string) (*job.Job, error) {
	all := slices.Concat(t.fixed, overrides)
	if t.config.Text != nil {
		return job.LoadText(t.config.Path, t.config.Text, all, t.config.DetectFormat)
	}
	return job.Load(t.config.Path, all, t.config.DetectFormat)
}

// loadTrial reads the job of a trial with further overrides. It drops the keys that have no effect from the trial.
func (t *Tuner) loadTrial(trial *Trial, overrides ...string) (*job.Job, error) {
	for {
		j, err := t.load(append(trial.overrides(t.keys), overrides...)...)
		if !trial.drop(job.Idle(err), t.keys) {
			return j, err
		}
	}
}

// loadVariants rejects values that are invalid on their own. Invalid combinations only fail their trials.
func (t *Tuner) loadVariants() error {
	for i, d := range t.dimensions {
		values := d.Values
		if values == nil {
			values = []string{fmt.Sprint(d.From), fmt.Sprint(d.To)}
		}
		for _, value := range values {
			trial := &Trial{Values: make([]string, len(t.keys))}
			trial.Values[i] = value
			j, err := t.loadTrial(trial)
			if err == nil {
				t.variants = append(t.variants, j)
			} else if job.Idle(err) == nil {
				return err
			}
		}
	}
	return nil
}

// Job returns the baseline: the job file with the fixed overrides.
func (t *Tuner) Job() *job.Job { return t.job }

// Dimensions returns the search space, in the order of [Trial.Values].
func (t *Tuner) Dimensions() []search.Dimension { return t.dimensions }

// Metric returns the validation metric. It is final after the first trial.
func (t *Tuner) Metric() string { return t.metric }

// Validation returns the number of folds and the fraction of the rows in each. It is final after the first trial.
func (t *Tuner) Validation() (folds int, fraction float64) { return t.folds, t.fraction }

// Trials returns the completed trials in order. The first is the baseline.
func (t *Tuner) Trials() []*Trial { return t.trials }

// Best returns the best trial so far, or nil if none has succeeded.
func (t *Tuner) Best() *Trial { return t.best }

// BestJob returns the text of the job file with the settings of [Tuner.Best], which must not be nil.
func (t *Tuner) BestJob() ([]byte, error) {
	text, err := os.ReadFile(t.config.Path)
	if err != nil {
		return nil, err
	}
	return job.Rewrite(text, slices.Concat(t.fixed, t.best.overrides(t.keys)))
}

// Trial is the result of one combination of settings.
type Trial struct {
	Settings map[string]string `json:"settings"` // empty for the baseline
	Value    *float64          `json:"value"`    // the metric, averaged over the folds; nil if the trial failed
	Seconds  float64           `json:"seconds"`
	Error    string            `json:"error,omitempty"`

	// Values has a value for each dimension, or "" where the key has no effect given the other settings,
	// like the learning rate of newton. It is nil for the baseline.
	Values []string `json:"-"`

	unset []string // keys of the job file that have no effect given the settings
	first *FoldRun // its first fold, until that is planned
	folds int      // how many are done
	sum   float64  // of their metrics; NaN once one has failed
}

// overrides returns the trial's settings as overrides of the job file.
func (t *Trial) overrides(keys []string) (all []string) {
	for i, value := range t.Values {
		if value != "" {
			all = append(all, keys[i]+"="+value)
		}
	}
	for _, key := range t.unset {
		all = append(all, key+"=null")
	}
	return all
}

// drop removes keys that have no effect, and reports whether that changed the trial.
func (t *Trial) drop(unused, keys []string) (dropped bool) {
	for _, key := range unused {
		switch i := slices.Index(keys, key); {
		case i >= 0 && t.Values != nil && t.Values[i] != "":
			t.Values[i], dropped = "", true
		case !slices.Contains(t.unset, key):
			t.unset, dropped = append(t.unset, key), true
		}
	}
	return dropped
}

func (t *Trial) settings(keys []string) map[string]string {
	all := map[string]string{}
	for i, value := range t.Values {
		if value != "" {
			all[keys[i]] = value
		}
	}
	return all
}
