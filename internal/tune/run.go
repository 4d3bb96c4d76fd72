package tune

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"syscall"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/tune/search"
)

// TrainFunc trains one fold of a trial and returns its report. It may modify the job.
type TrainFunc func(context.Context, *job.Job) (*artifact.Report, error)

// run is the state of one call of Tuner.Run.
type run struct {
	*Tuner
	train   TrainFunc
	onTrial func(*Trial)
	output  string // temporary output directory of all trials
}

// IsRepeatable reports whether a job has failed because of its settings or its data, as it would on any machine. Only
// such an error may eliminate a trial. After any other, such as a full disk or too little memory, the best of the
// remaining trials would depend on the machine.
func IsRepeatable(err error) bool {
	kind := param.KindOf(err)
	mentions := func(e syscall.Errno) bool { return strings.Contains(err.Error(), e.Error()) }
	return kind == param.Diverged || kind == param.Invalid && !slices.ContainsFunc(machineFaults, mentions)
}

// machineFaults are the errors of the system for which a job calls its input invalid, as it does for any file that it
// cannot read. Only their texts reach the client.
var machineFaults = []syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EIO, syscall.ENOSPC,
	syscall.EDQUOT, syscall.EFBIG, syscall.ENOENT, syscall.EACCES, syscall.ESTALE}

// Run trains the baseline and then the trials, and calls onTrial after each. A trial whose failure IsRepeatable is
// recorded, and the search continues. Run returns an error after any other failure, if the baseline fails, or if ctx is
// cancelled; the trials completed by then remain available.
func (t *Tuner) Run(ctx context.Context, train TrainFunc, onTrial func(*Trial)) error {
	output, err := os.MkdirTemp("", "parley-tune-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(output)
	r := &run{t, train, onTrial, output}
	if _, err := r.evaluate(ctx, nil); err != nil {
		return err
	}
	s := search.New(t.dimensions, t.config.Trials, t.config.Seed)
	for range t.config.Trials {
		x, more := s.Next()
		if !more {
			break
		}
		trial, err := r.evaluate(ctx, x.Values)
		if err != nil {
			return err
		}
		s.Observe(x, t.loss(trial))
	}
	return nil
}

// evaluate runs and records the trial with the given values, or the baseline for nil. If an earlier trial
// differs only in keys that have no effect, it returns that one. An error ends the search.
func (r *run) evaluate(ctx context.Context, values []string) (*Trial, error) {
	trial, began, sum := &Trial{Values: slices.Clone(values)}, r.config.Now(), 0.0
	for fold := 0; fold < max(1, r.folds) && !math.IsNaN(sum); fold++ {
		j, err := r.foldJob(trial, fold)
		if earlier := r.duplicateOf(trial); earlier != nil {
			return earlier, nil
		}
		var report *artifact.Report
		if err == nil {
			report, err = r.train(ctx, j)
		}
		switch {
		case ctx.Err() != nil || err != nil && (values == nil || !IsRepeatable(err)):
			return nil, cmp.Or(err, ctx.Err())
		case err != nil:
			trial.Error, sum = err.Error(), math.NaN()
		default:
			r.completeDefaults(report)
			sum += r.score(j, report)
		}
	}
	trial.Seconds = r.config.Now().Sub(began).Seconds()
	r.record(trial, sum/float64(max(1, r.folds)))
	r.onTrial(trial)
	return trial, nil
}

// foldJob returns the job that trains a trial and validates it on one fold.
func (r *run) foldJob(trial *Trial, fold int) (*job.Job, error) {
	return r.loadTrial(trial, "data.test=null", "data.refit=false", fmt.Sprintf("data.holdout=%v", r.fraction),
		fmt.Sprintf("data.fold=%d", fold), "run.checkpoint=off", "output="+r.output)
}

// duplicateOf returns the earlier trial with the same values, or nil.
func (t *Tuner) duplicateOf(trial *Trial) *Trial {
	for _, earlier := range t.trials {
		if slices.Equal(earlier.Values, trial.Values) {
			return earlier
		}
	}
	return nil
}

// minSplitRows is the number of rows below which a single validation split is too noisy to compare trials by.
const minSplitRows = 10_000

// completeDefaults chooses the number of folds and the metric from the first report, where they depend on the data.
func (t *Tuner) completeDefaults(r *artifact.Report) {
	if t.folds == 0 {
		if t.folds = 1; float64(r.Rows) < minSplitRows*(1-t.fraction) && !t.job.Data.Split.ByTime() {
			t.folds = min(5, int(1/t.fraction+1e-9))
		}
	}
	if t.metric == "" {
		t.metric = t.commonMetric(&r.Metrics)
	}
}

// record adds a trial with the mean of its metric, which is not finite if the trial failed.
func (t *Tuner) record(trial *Trial, mean float64) {
	if !math.IsNaN(mean) && !math.IsInf(mean, 0) {
		trial.Value = &mean
	} else if trial.Error == "" {
		trial.Error = t.metric + " is undefined for this model, or on the validation rows"
	}
	trial.Settings = trial.settings(t.keys)
	t.trials = append(t.trials, trial)
	if trial.Value != nil && (t.best == nil || t.loss(trial) < t.loss(t.best)) {
		t.best = trial
	}
}

// loss returns the value to minimize, or NaN for a failed trial.
func (t *Tuner) loss(trial *Trial) float64 {
	switch {
	case trial.Value == nil:
		return math.NaN()
	case job.HigherIsBetter(t.metric), t.metric == "coverage": // of recommended items; quantile coverage is not tunable
		return -*trial.Value
	}
	return *trial.Value
}
