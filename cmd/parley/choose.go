package main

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
	"parley/internal/linalg"
	"parley/internal/report/display"
	"parley/internal/tune"
	"parley/internal/tune/selection"
	"parley/predict"
	"parley/predict/crossval"
	"parley/predict/offline"
)

// chooser chooses among the variants of a draft. It is the selection.Trainer, whose trials read a sample in a file.
type chooser struct {
	options   trainOptions
	survey    *survey.Survey
	draft     *survey.Draft
	given     *job.Job
	overrides []string
	progress  *progress
	watch     *draftProgress // shows the trials

	dir    string       // a temporary directory for the sample and the models of the trials
	runner *trialRunner // nil before the first trial
	end    func()       // ends the runner
}

const sampleFile = "sample.csv"

// improve returns the job to train in place of the draft's own job j.
func (c *chooser) improve(ctx context.Context, j *draftedJob) (*draftedJob, error) {
	if !c.draft.LeavesModelOpen() {
		return c.chooseColumns(ctx, j)
	}
	chosen, err := c.choose(ctx, j.Job)
	if chosen == nil || err != nil {
		return j, err
	}
	if j, err = c.load(ctx, chosen.Chosen().Variant); err == nil {
		j.Selection = chosen
	}
	return j, err
}

// choose returns the selection for the job of the draft, or nil if that job should be trained as it is.
func (c *chooser) choose(ctx context.Context, j *job.Job) (*job.Selection, error) {
	key := sha256.Sum256(append(j.Public().Canonical(), c.survey.SHA256...))
	chosen := &job.Selection{Key: fmt.Sprintf("%.16x", key)}
	if text, err := artifact.ReadJob(j.Output); err == nil && (c.options.resume || c.options.once != "") {
		if earlier, err := job.Decode(text); err == nil && earlier.Selection != nil && earlier.Selection.Key == chosen.Key {
			return earlier.Selection, nil // the trials would give the same result again
		}
	}
	space, sample := c.screen(c.draft.Variants, j)
	if sample == nil {
		return nil, nil
	}
	space.Tuned, space.GivenSplits = space.Tuned || c.options.tuning, c.sets("model.random_splits")
	c.progress.line("Choosing the model by validation on %d of the training rows. --model skips this.", space.Rows)
	err := c.onSample(ctx, sample, func() (err error) {
		chosen.Candidates, err = selection.Choose(ctx, space, c)
		return err
	})
	if err != nil {
		return nil, err
	} else if chosen.Candidates == nil {
		c.progress.line("No candidate could be trained on these rows, so the model is the default for the label.")
		return nil, nil
	}
	return chosen, c.print(chosen.Candidates, space)
}

// screen returns the variants of a job, and shows that it is looking for them.
func (c *chooser) screen(variants func(*job.Job) (selection.Space, []byte), j *job.Job) (selection.Space, []byte) {
	watch := c.progress.watchDraft("screening the features", firstDraftLine/3)
	defer watch.stop()
	return variants(j)
}

// onSample writes the sample to a file, and calls search, which runs the trials.
func (c *chooser) onSample(ctx context.Context, sample []byte, search func() error) (err error) {
	if c.dir, err = os.MkdirTemp("", "parley-trials-"); err == nil {
		defer os.RemoveAll(c.dir)
		err = os.WriteFile(filepath.Join(c.dir, sampleFile), sample, 0o600)
	}
	if err != nil {
		return failuref("cannot write the sample for choosing the model (%w): set TMPDIR to another directory", err)
	}
	defer c.disconnect()
	c.watch = c.progress.watchDraft("choosing the model", nextDraftLine)
	err = search()
	c.watch.stop()
	if ctx.Err() != nil {
		return exit(exitInterrupted, errors.New("interrupted while choosing the model: nothing was saved"))
	}
	return err
}

// load returns the job of a variant. The user's overrides take precedence over the variant's settings.
func (c *chooser) load(ctx context.Context, v job.Variant, more ...string) (*draftedJob, error) {
	return loadDraft(ctx, c.draft.With(v), slices.Concat(v.Settings, c.overrides, more))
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
	if v.Family == job.ConstantFamily && (c.options.tuning || c.sets("model") || c.sets("optimizer") || c.sets("run.epochs")) {
		return false // these keys would have no effect
	}
	v.Settings = nil // they are valid only for a trial, which has a holdout
	j, err := c.load(ctx, v)
	return err == nil && (v.Family != job.AdditiveFamily || j.draft.Family() == v.Family) // hashing rules out curves
}

// Train implements selection.Trainer. Trials are compared by their unweighted loss, so they have no class weights.
func (c *chooser) Train(ctx context.Context, v job.Variant, fold int) (fit selection.Fit, err error) {
	c.watch.report("trying "+selection.Name(v), 0)
	j, err := c.load(ctx, v, "data.test=null", "data.refit=false", "data.cache=off", "run.checkpoint=off",
		fmt.Sprint("data.holdout=", 1.0/selection.Folds), fmt.Sprint("data.fold=", fold),
		"data.negative_rate=null", "model.class_weight=null", "model.threshold=null", "output="+filepath.Join(c.dir, "output"))
	if err != nil {
		return selection.Fit{Error: err.Error()}, nil
	}
	j.Data.Train = job.Source{Path: filepath.Join(c.dir, sampleFile), Format: "csv"}
	j.Data.Quality = &job.Quality{MaxBadRows: math.MaxInt32} // the job itself checks the quality, on all rows
	report, err := c.run(ctx, new(*j.Job))
	// A cluster may refuse the sample, or fail for reasons of its own, and neither must change the choice.
	if err != nil && c.options.cluster != "" && ctx.Err() == nil && codeOf(err) != exitUnreachable {
		c.watch.stop()
		c.progress.line("The remaining trials run in this process, since one has failed on the cluster: %v", err)
		c.watch = c.progress.watchDraft("trying "+selection.Name(v), nextDraftLine)
		c.disconnect()
		c.options.clusterOptions = clusterOptions{}
		report, err = c.run(ctx, new(*j.Job))
	}
	if codeOf(err) == exitUnreachable || c.runner == nil {
		return fit, err
	}
	if err == nil {
		fit, err = validate(ctx, j.Job, report)
	}
	switch {
	case tune.IsRepeatable(err):
		fit.Error = strings.ReplaceAll(err.Error(), j.Data.Train.Path, "the sample")
	case err != nil:
		return fit, failuref("no model was chosen, since the trial of %s has failed for a reason outside the data: %w",
			selection.Name(v), err)
	}
	return fit, ctx.Err()
}

// run trains a trial.
func (c *chooser) run(ctx context.Context, j *job.Job) (_ *artifact.Report, err error) {
	if c.runner == nil {
		if c.runner, c.end, err = c.options.startTrials(ctx, j); err != nil {
			return nil, err
		}
		c.runner.keepsModels = true
	}
	return c.runner.train(ctx, j)
}

func (c *chooser) disconnect() {
	if c.runner != nil {
		c.end()
		c.runner = nil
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
	train := report.Metrics.Train
	fit.TrainingLoss = cmp.Or(train["logloss"], train["rmse"]*train["rmse"])
	fit.Rows, err = fold.Outcomes(ctx, rows)
	return fit, err
}

// print shows the candidates. They are progress, so that standard output stays that of the chosen job.
func (c *chooser) print(candidates []job.Candidate, space selection.Space) error {
	w := newNumberTable(c.progress.out, 2)
	display.Fprintf(w, "\n\t%s\t±\t  candidate\n", candidates[0].Metric)
	digits := max(0, 4-int(linalg.Log(max(*candidates[0].Value, 1e-9))/math.Ln10)) // about five significant ones
	for _, x := range candidates {
		switch {
		case x.Value == nil:
			display.Fprintf(w, "\tfailed\t\t  %s: %s\n", x.Name, x.Error)
		case x.Chosen:
			display.Fprintf(w, "chosen\t%.*f\t\t  %s\n", digits, *x.Value, x.Name)
		default:
			display.Fprintf(w, "\t%.*f\t%.*f\t  %s\n", digits, *x.Value, digits, x.StandardError, x.Name)
		}
	}
	display.Fprintln(w)
	err := w.Flush()
	c.progress.line("± is the standard error of the difference from the chosen model. In doubt, the simpler model wins.")
	if space.ByTime {
		c.progress.line("The values are those of the latest rows. One period can mislead, so coming closer to its level is not enough to win.")
	}
	switch {
	case space.IsTooWideForTrees():
		c.progress.line("Trees take very long on so many columns. --model gbdt trains them all the same.")
	case space.IDGain > 0 || space.IsWide() && space.Doublings > 0:
		c.progress.line("This sample is small for so many weights, so models are credited with what they gain from all rows.")
	case space.Doublings > 0:
		c.progress.line("Trees get a head start, because they gain more from the rows beyond this sample.")
	}
	return err
}
