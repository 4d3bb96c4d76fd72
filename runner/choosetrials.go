package runner

import (
	"cmp"
	"context"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/offline"
	"parley/runner/crossval"
	"parley/runner/selection"
	"parley/runner/tune"
)

// earlyTrial is a trial that the pool may run before the search asks for it.
type earlyTrial struct {
	selection.Trial
	fit *tune.FoldRun
}

// trainAnywhere runs trials on the cluster, or else in this process.
func (c *chooser) trainAnywhere(ctx context.Context, trials, likely []selection.Trial) ([]selection.TrialResult, error) {
	step := "trying " + selection.Name(trials[0].Variant)
	c.report(step, 0)
	results, err := c.trainAndValidate(ctx, trials, likely)
	// A cluster may refuse the sample, or fail for reasons of its own, and neither must change the choice. But
	// without a connection the job itself would fail too, so the user should not wait for the trials first.
	failed := err != nil && !errors.Is(err, errOutOfTime)
	if failed && c.onCluster() && c.remote != nil && ctx.Err() == nil && exit.Code(err) != exit.Unreachable {
		c.stop()
		c.notef("The remaining trials run in this process, since one has failed on the cluster: %v", err)
		c.report, c.stop = c.Observer.Drafting(step, NextDraftLine)
		c.disconnect()
		c.local = true
		return c.trainAndValidate(ctx, trials, nil)
	}
	return results, err
}

func (c *chooser) onCluster() bool { return c.Cluster.exists() && !c.local }

// trialJob returns the job of a trial. Trials are compared by their unweighted loss, so they have no class weights.
func (c *chooser) trialJob(ctx context.Context, t selection.Trial) (*job.Job, error) {
	j, err := c.load(ctx, t.Variant, append(tune.FoldOverrides(t.Fold, 1.0/selection.Folds, filepath.Join(c.dir, "output")),
		"data.cache=off", "data.negative_rate=null", "model.class_weight=null", "model.threshold=null")...)
	if err != nil {
		return nil, err
	}
	j.Candidate = true
	j.Run.TimeLimit, j.Run.Cut = "", nil
	if j.PausesForCurve() {
		j.Run.Curve = job.CurveOff
	}
	j.Data.Train = job.Source{Path: job.Location(filepath.Join(c.dir, sampleFile)), Format: "csv"}
	j.Data.Quality = &job.Quality{MaxBadRows: math.MaxInt32} // the job itself checks the quality, on all rows
	return j.Job, nil
}

// trainAndValidate runs trials. On a cluster any failure is an error. In this process, one that the data or the
// settings have caused is the result of its trial.
func (c *chooser) trainAndValidate(ctx context.Context,
	trials, likely []selection.Trial) (_ []selection.TrialResult, err error) {
	fits, results := make([]*tune.FoldRun, len(trials)), make([]selection.TrialResult, len(trials))
	for i, t := range trials {
		if fits[i] = c.fitOf(ctx, t); fits[i].Job == nil {
			results[i].Error = fits[i].Err.Error()
		} else if c.pool == nil {
			if c.pool, err = c.startTrials(ctx, fits[i].Job, c.local); err != nil {
				return nil, err
			}
			c.pool.keepsModels = true
			c.pool.assumeSmall(ctx)
		}
	}
	if c.pool == nil { // no trial has been valid so far
		return results, nil
	}
	c.early = slices.DeleteFunc(c.early, func(e earlyTrial) bool { return slices.Contains(fits, e.fit) })
	expected := slices.Clone(fits)
	for _, t := range likely[:min(len(likely), c.earlyTrials(len(trials)))] {
		expected = append(expected, c.fitOf(ctx, t))
	}
	done := func(i int) error {
		j, err := fits[i].Job, fits[i].Err
		switch {
		case j == nil:
			return nil
		case err == nil:
			results[i], err = validate(ctx, j, fits[i].Report)
		case c.onCluster():
			return err
		}
		if tune.IsRepeatable(err) {
			results[i].Error = strings.ReplaceAll(err.Error(), j.Data.Train.Path.Full(), "the sample")
		} else if err != nil {
			return exit.Failuref("no model was chosen, since the trial of %s has failed for a reason outside the "+
				"data: %w", selection.Name(trials[i].Variant), err)
		}
		return ctx.Err()
	}
	train := func(ctx context.Context) error { return c.pool.train(ctx, fits, expected, done) }
	return results, c.until(ctx, c.limit.time, train)
}

// earlyTrials returns how many likely trials may start beside some needed ones. In this process a wrong guess takes
// cores from the others, so only the second trial starts early. It is all but certain, and the two fill each other's
// serial steps. That delays the first result, which a time limit might then cut off.
func (c *chooser) earlyTrials(needed int) int {
	if !c.onCluster() && c.limit.steps == 1 && c.limit.time == 0 {
		return 1
	}
	return max(0, c.pool.room.trainers-needed)
}

// fitOf returns the fit of a trial, which is the same one until the search has asked for it.
func (c *chooser) fitOf(ctx context.Context, t selection.Trial) *tune.FoldRun {
	if i := slices.IndexFunc(c.early, func(e earlyTrial) bool { return e.Equal(t) }); i >= 0 {
		return c.early[i].fit
	}
	j, err := c.trialJob(ctx, t)
	c.early = append(c.early, earlyTrial{t, &tune.FoldRun{Job: j, Err: err}})
	return c.early[len(c.early)-1].fit
}

func (c *chooser) disconnect() {
	if c.pool != nil {
		c.pool.disconnect()
	}
	c.pool, c.early = nil, nil
}

// validate predicts the rows that a finished trial has held out.
func validate(ctx context.Context, j *job.Job, report *artifact.Report) (fit selection.TrialResult, err error) {
	model, err := predict.Open(j.Output)
	if err != nil {
		return fit, err
	}
	fold := crossval.Fold{Model: model.Scorer, Report: report}
	rows, err := fold.Open(ctx, offline.Reader{Warn: func(string) {}}, j.Data.Train)
	if err != nil {
		return fit, err
	}
	defer rows.Close()
	fit.Job, fit.Trees = model.Job, *cmp.Or(report.Trees, new(0))
	fit.LateGain = report.LateGain
	train := report.Metrics.Train
	fit.TrainingLoss = cmp.Or(train["logloss"], train["rmse"]*train["rmse"])
	if firsts := model.Job.Model.Basis.FrequentPairs(); len(firsts) > 0 {
		fit.Pairs = namesOfPairs(firsts, model.Schema.Transform().Layout().Spans())
	}
	fit.Rows, err = fold.Outcomes(ctx, rows)
	return fit, err
}

// namesOfPairs returns selection.TrialResult.Pairs for the first model columns of some pairs of features.
func namesOfPairs(firsts [][2]uint32, spans []feature.Span) (pairs [][]string) {
	names := map[uint32]string{}
	for _, s := range spans {
		if s.End > s.First {
			names[s.First] = s.Name // a plain category is named after its column
		}
	}
	for _, first := range firsts {
		a, b := names[first[0]], names[first[1]]
		pairs = append(pairs, []string{min(a, b), max(a, b)})
	}
	return pairs
}
