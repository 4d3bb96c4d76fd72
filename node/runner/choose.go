package runner

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/survey"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/tune"
	"parley/internal/tune/selection"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/crossval"
	"parley/predict/offline"
)

// chooser chooses among the variants of a draft. It is the selection.Trainer, whose trials read a sample in a file.
type chooser struct {
	*run
	survey    *survey.Survey
	draft     *survey.Draft
	given     *job.Job
	overrides []string
	tuning    bool // the job is for Runner.Tune
	local     bool // the trials run in this process, even if there is a cluster
	limit     *choiceLimit

	dir  string     // a temporary directory for the sample
	pool *trialPool // nil before the first trial

	// These are the results of Observer.Drafting while trials run.
	report func(step string, share float64)
	stop   func()
}

const sampleFile = "sample.csv"

var errChoiceInterrupted = exit.With(exit.Interrupted,
	errors.New("interrupted while choosing the model: nothing was saved"))

// improve returns the job to train in place of the draft's own job j.
func (c *chooser) improve(ctx context.Context, j *draftedJob) (*draftedJob, error) {
	if !c.draft.LeavesModelOpen() {
		return c.chooseColumns(ctx, j)
	}
	variant, chosen, err := c.choose(ctx, j.Job)
	if err != nil || variant == nil && !c.limit.reached {
		return j, err
	} else if variant == nil {
		return c.loadDraft(ctx, c.draft, slices.Concat(c.overrides, c.limit.overrides()))
	}
	if j, err = c.load(ctx, *variant, c.limit.overrides()...); err == nil {
		j.Selection = chosen
	}
	return j, err
}

// choose returns the variant to train, or nil for the job of the draft. The selection is nil unless validation has
// chosen that variant.
func (c *chooser) choose(ctx context.Context, j *job.Job) (*job.Variant, *job.Selection, error) {
	j = new(*j)
	j.Run.TimeLimit = "" // a job may be resumed with another limit
	key := sha256.Sum256(append(j.Public().Canonical(), c.survey.SHA256...))
	chosen := &job.Selection{Key: fmt.Sprintf("%.16x", key)}
	if text, err := artifact.ReadJob(j.Output); err == nil && (c.Resume || c.Once != "") {
		if earlier, err := job.Decode(text); err == nil && earlier.Selection != nil &&
			earlier.Selection.Key == chosen.Key && earlier.Run.GivenCut().Choice == c.limit.cut {
			// The trials would give the same result again.
			c.limit.steps, c.limit.reached = c.limit.cut, c.limit.cut > 0
			return &earlier.Selection.Chosen().Variant, earlier.Selection, nil
		}
	}
	space, sample, err := c.screen(ctx, c.draft.Variants, j)
	if sample == nil {
		return nil, nil, err
	}
	c.notef("Choosing the model by validation on %d of the training rows. --model skips this.", space.Rows)
	err = c.onSample(ctx, sample, func() (err error) {
		chosen.Candidates, err = selection.Choose(ctx, space, c)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	switch trees := space.Untried(chosen); {
	case trees != nil && c.limit.reached && c.Accepts(ctx, *trees):
		c.notef("The choice was cut short before it had validated trees. They usually win, so the model is gbdt.")
		return trees, nil, nil
	case chosen.Candidates == nil && c.limit.reached:
		c.notef("The choice was cut short before its first result, so the model is the default for the label.")
		return nil, nil, nil
	case chosen.Candidates == nil:
		c.notef("No candidate could be trained on these rows, so the model is the default for the label.")
		return nil, nil, nil
	}
	c.Observer.Chosen(chosen.Candidates)
	c.explain(space)
	return &chosen.Chosen().Variant, chosen, nil
}

// screen returns the variants of a job, and shows that it is looking for them. That cannot be cancelled, so after an
// error it goes on in the background, and the draft must not be used again.
func (c *chooser) screen(ctx context.Context, variants func(*job.Job) (selection.Space, []byte),
	j *job.Job) (selection.Space, []byte, error) {
	_, stop := c.Observer.Drafting("screening the features", FirstDraftLine/3)
	defer stop()
	var space selection.Space
	var sample []byte
	err := c.withinLimit(ctx, c.given, "screening the features", func(ctx context.Context) error {
		select {
		case <-inBackground(func() { space, sample = variants(j) }):
			return nil
		case <-ctx.Done():
			return errChoiceInterrupted
		}
	})
	if err != nil {
		return selection.Space{}, nil, err
	}
	return c.constrained(space), sample, nil
}

// constrained adds to a space what the user's settings say about trees.
func (c *chooser) constrained(space selection.Space) selection.Space {
	j := c.given
	number, size := j.Model.FixesTrees()
	space.Tuned = c.tuning || c.sets("model.trees") || number || j.Optimizer.Rate != 0 || j.Run.Stop != nil ||
		j.Model.ClassWeight != ""
	space.GivenSize, space.GivenSplits = size, c.sets("model.random_splits")
	return space
}

// onSample writes the sample to a file, and calls search, which runs the trials.
func (c *chooser) onSample(ctx context.Context, sample []byte, search func() error) (err error) {
	if c.dir, err = os.MkdirTemp("", "parley-sample-"); err == nil {
		defer os.RemoveAll(c.dir)
		err = os.WriteFile(filepath.Join(c.dir, sampleFile), sample, 0o600)
	}
	if err != nil {
		return exit.Failuref("cannot write the sample for choosing the model (%w): set TMPDIR to another directory",
			err)
	}
	defer c.disconnect()
	c.report, c.stop = c.Observer.Drafting("choosing the model", NextDraftLine)
	err = search()
	c.stop()
	if ctx.Err() != nil {
		return errChoiceInterrupted
	} else if errors.Is(err, errOutOfTime) {
		return nil
	}
	return err
}

// load returns the job of a variant. The user's overrides take precedence over the variant's settings.
func (c *chooser) load(ctx context.Context, v job.Variant, more ...string) (*draftedJob, error) {
	return c.loadDraft(ctx, c.draft.With(v), slices.Concat(v.Settings, c.overrides, more))
}

// sets reports whether the user overrides a key, or any key of a section.
func (c *chooser) sets(key string) bool {
	return slices.ContainsFunc(c.overrides, func(override string) bool { return strings.HasPrefix(override, key) })
}

// Accepts implements selection.Trainer.
func (c *chooser) Accepts(ctx context.Context, v job.Variant) bool {
	if v.Family == job.TreeFamily && c.given.Model.L2 != 0 && c.draft.Family() != v.Family {
		return false // model.l2 would mean something else than the user expects
	}
	if v.Family == job.ConstantFamily && (c.tuning || c.sets("model") || c.sets("optimizer") || c.sets("run.epochs")) {
		return false // these keys would have no effect
	}
	v.Settings = nil // they are valid only for a trial, which has a holdout
	j, err := c.load(ctx, v)
	return err == nil && (v.Family != job.AdditiveFamily || j.draft.Family() == v.Family) // hashing rules out curves
}

// trainAnywhere runs trials on the cluster, or else in this process.
func (c *chooser) trainAnywhere(ctx context.Context, trials []selection.Trial) ([]selection.Fit, error) {
	step := "trying " + selection.Name(trials[0].Variant)
	c.report(step, 0)
	results, err := c.trainAndValidate(ctx, trials)
	// A cluster may refuse the sample, or fail for reasons of its own, and neither must change the choice. But
	// without a connection the job itself would fail too, so the user should not wait for the trials first.
	failed := err != nil && !errors.Is(err, errOutOfTime)
	if failed && c.onCluster() && c.remote != nil && ctx.Err() == nil && exit.Code(err) != exit.Unreachable {
		c.stop()
		c.notef("The remaining trials run in this process, since one has failed on the cluster: %v", err)
		c.report, c.stop = c.Observer.Drafting(step, NextDraftLine)
		c.disconnect()
		c.local = true
		return c.trainAndValidate(ctx, trials)
	}
	return results, err
}

func (c *chooser) onCluster() bool { return c.Cluster.exists() && !c.local }

// trialJob returns the job of a trial. Trials are compared by their unweighted loss, so they have no class weights.
func (c *chooser) trialJob(ctx context.Context, t selection.Trial) (*job.Job, error) {
	j, err := c.load(ctx, t.Variant, "data.test=null", "data.refit=false", "data.cache=off", "run.checkpoint=off",
		fmt.Sprint("data.holdout=", 1.0/selection.Folds), fmt.Sprint("data.fold=", t.Fold), "data.negative_rate=null",
		"model.class_weight=null", "model.threshold=null", "output="+filepath.Join(c.dir, "output"))
	if err != nil {
		return nil, err
	}
	j.Run.TimeLimit, j.Run.Cut = "", nil
	if j.PausesForCurve() {
		j.Run.Curve = job.CurveOff
	}
	j.Data.Train = job.Source{Path: filepath.Join(c.dir, sampleFile), Format: "csv"}
	j.Data.Quality = &job.Quality{MaxBadRows: math.MaxInt32} // the job itself checks the quality, on all rows
	return j.Job, nil
}

// trainAndValidate runs trials. On a cluster any failure is an error. In this process, one that the data or the
// settings have caused is the result of its trial.
func (c *chooser) trainAndValidate(ctx context.Context, trials []selection.Trial) (_ []selection.Fit, err error) {
	fits, results := make([]*tune.Fit, len(trials)), make([]selection.Fit, len(trials))
	for i, t := range trials {
		j, invalid := c.trialJob(ctx, t)
		fits[i] = &tune.Fit{Job: j, Err: invalid}
		if invalid != nil {
			results[i].Error = invalid.Error()
		} else if c.pool == nil {
			if c.pool, err = c.startTrials(ctx, j, c.local); err != nil {
				return nil, err
			}
			c.pool.keepsModels = true
		}
	}
	if c.pool == nil { // no trial has been valid so far
		return results, nil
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
			results[i].Error = strings.ReplaceAll(err.Error(), j.Data.Train.Path, "the sample")
		} else if err != nil {
			return exit.Failuref("no model was chosen, since the trial of %s has failed for a reason outside the "+
				"data: %w", selection.Name(trials[i].Variant), err)
		}
		return ctx.Err()
	}
	return results, c.until(ctx, c.limit.time, func(ctx context.Context) error { return c.pool.train(ctx, fits, done) })
}

func (c *chooser) disconnect() {
	if c.pool != nil {
		c.pool.cluster.close()
		c.pool = nil
	}
}

// validate predicts the rows that a finished trial has held out.
func validate(ctx context.Context, j *job.Job, report *artifact.Report) (fit selection.Fit, err error) {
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
	fit.Rows, err = fold.Outcomes(ctx, rows)
	return fit, err
}

// explain says why the candidate with the lowest loss may not have won.
func (c *chooser) explain(space selection.Space) {
	if space.ByTime {
		c.notef("The values are those of the latest rows. One period can mislead, so trees must win clearly.")
	}
	switch {
	case space.IsTooWideForTrees():
		c.notef("Trees take very long on so many columns. --model gbdt trains them all the same.")
	case space.IDGain > 0 || space.IsWide() && space.Doublings > 0:
		c.notef("This sample is small for so many weights, so models are credited with what they gain from all rows.")
	case space.Doublings > 0:
		c.notef("Trees get a head start, because they gain more from the rows beyond this sample.")
	}
}
