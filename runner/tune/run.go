package tune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/storage/tempdir"
	"parley/runner/tune/search"
)

// FoldRun is the job of one fold of a trial, with its result once it is trained.
type FoldRun struct {
	Job     *job.Job
	Report  *artifact.Report
	Err     error
	Seconds float64
}

// TrainFunc trains those fits that have no error yet, perhaps several at a time, and may change the outputs of their
// jobs. It calls done for every fit in their order, and stops at the first error of done. later are fits that later calls
// will ask for, which it may begin on idle nodes.
type TrainFunc func(ctx context.Context, fits, later []*FoldRun, done func(i int) error) error

// run is the state of one call of Tuner.Run.
type run struct {
	*Tuner
	train   TrainFunc
	onTrial func(*Trial)
	output  string // temporary output directory of all trials

	fits   []*FoldRun // the folds that are trained next
	owners []*Trial   // the trial of each of them
}

// IsRepeatable reports whether a job has failed because of its settings or its data, as it would on any machine. Only
// such an error may eliminate a trial. After any other, such as a full disk or too little memory, the best of the
// remaining trials would depend on the machine.
func IsRepeatable(err error) bool {
	kind := param.KindOf(err)
	return kind == param.Diverged || kind == param.Invalid && !param.IsSystemFault(err)
}

// MaxBatch is the most trials that are planned at one time, since all their jobs are loaded.
const MaxBatch = 64

// Run trains the baseline and then the trials, and calls onTrial after each. A trial whose failure IsRepeatable is
// recorded, and the search continues. Run returns an error after any other failure, if the baseline fails, or if ctx is
// cancelled; the trials completed by then remain available.
func (t *Tuner) Run(ctx context.Context, train TrainFunc, onTrial func(*Trial)) error {
	output, err := tempdir.Make("", "parley-tune-")
	if err != nil {
		return err
	}
	defer tempdir.Remove(output)
	r := &run{Tuner: t, train: train, onTrial: onTrial, output: output}
	s := search.New(t.dimensions, t.config.Trials, t.config.Seed)
	s.SetBatch(t.config.Batch)
	left := t.config.Trials
	batch := s.NextBatch(min(left, MaxBatch))
	trials := buffer.Map(batch, r.newTrial)
	if err := r.evaluateBaseline(ctx, firstFolds(trials)); err != nil {
		return err
	}
	for len(batch) > 0 {
		trials = buffer.Map(trials, r.plan)
		if err := r.trainPlanned(ctx, nil); err != nil {
			return err
		}
		for i, x := range batch {
			s.Observe(x, t.loss(trials[i]))
		}
		if left -= len(batch); left == 0 {
			break
		}
		batch = s.NextBatch(min(left, MaxBatch))
		trials = buffer.Map(batch, r.newTrial)
	}
	return nil
}

// newTrial returns the trial of a proposal. Loading its first fold drops the keys that have no effect.
func (r *run) newTrial(x search.Settings) *Trial {
	trial := &Trial{Values: slices.Clone(x.Values)}
	trial.first = r.newFit(trial, 0)
	return trial
}

// firstFolds returns the first folds of the distinct, valid trials. These do not depend on the baseline, so they may begin
// beside it.
func firstFolds(trials []*Trial) (fits []*FoldRun) {
	for i, trial := range trials {
		if trial.first.Err == nil && !slices.ContainsFunc(trials[:i], trial.hasSameValues) {
			fits = append(fits, trial.first)
		}
	}
	return fits
}

func (t *Trial) hasSameValues(other *Trial) bool { return slices.Equal(t.Values, other.Values) }

// evaluateBaseline runs the trial of the job as it is. Its first fold may decide the number of folds.
func (r *run) evaluateBaseline(ctx context.Context, later []*FoldRun) error {
	baseline := new(Trial)
	r.planFolds(baseline, 0, 1)
	if err := r.trainPlanned(ctx, later); err != nil {
		return err
	}
	r.planFolds(baseline, 1, r.folds)
	return r.trainPlanned(ctx, nil)
}

// plan adds the folds of a new trial to those that are trained next, and returns it. If an earlier trial differs only in
// keys that have no effect, it returns that one instead.
func (r *run) plan(trial *Trial) *Trial {
	earlier := slices.Concat(r.trials, r.owners)
	if i := slices.IndexFunc(earlier, trial.hasSameValues); i >= 0 {
		return earlier[i]
	}
	r.fits, r.owners, trial.first = append(r.fits, trial.first), append(r.owners, trial), nil
	r.planFolds(trial, 1, r.folds)
	return trial
}

func (r *run) planFolds(trial *Trial, from, to int) {
	for fold := from; fold < to; fold++ {
		r.fits, r.owners = append(r.fits, r.newFit(trial, fold)), append(r.owners, trial)
	}
}

// errNeedless marks the remaining folds of a trial that has failed, so that they are not trained.
var errNeedless = errors.New("an earlier fold has failed")

// trainPlanned trains the planned folds, and records each trial after its last one. An error ends the search.
func (r *run) trainPlanned(ctx context.Context, later []*FoldRun) error {
	fits, owners := r.fits, r.owners
	r.fits, r.owners = nil, nil
	return r.train(ctx, fits, later, func(i int) error {
		fit, trial := fits[i], owners[i]
		switch {
		case math.IsNaN(trial.sum):
		case ctx.Err() != nil || fit.Err != nil && (trial.Values == nil || !IsRepeatable(fit.Err)):
			return cmp.Or(fit.Err, ctx.Err())
		case fit.Err != nil:
			trial.Error, trial.sum = fit.Err.Error(), math.NaN()
		default:
			r.completeDefaults(fit.Report)
			trial.sum += r.score(fit.Job, fit.Report)
		}
		for later := i + 1; math.IsNaN(trial.sum) && later < len(fits) && owners[later] == trial; later++ {
			fits[later].Err = errNeedless
		}
		trial.Seconds += fit.Seconds
		if trial.folds++; trial.folds == r.folds {
			r.record(trial, trial.sum/float64(r.folds))
			r.onTrial(trial)
		}
		return nil
	})
}

// newFit loads the job that trains a trial and validates it on one fold.
func (r *run) newFit(trial *Trial, fold int) *FoldRun {
	j, err := r.loadTrial(trial, FoldOverrides(fold, r.fraction, r.output)...)
	return &FoldRun{Job: j, Err: err}
}

// FoldOverrides turn a job into a trial that is validated on one fold, which has the given share of the rows.
func FoldOverrides(fold int, share float64, output string) []string {
	return []string{"data.test=null", "data.refit=false", fmt.Sprint("data.holdout=", share),
		fmt.Sprint("data.fold=", fold), "run.checkpoint=off", "output=" + output}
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
