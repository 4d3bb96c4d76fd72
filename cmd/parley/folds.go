package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/predict"
	"parley/predict/crossval"
	"parley/predict/offline"
	parleyv1 "parley/proto/parley/v1"
)

// crossValidation holds the results of parley train --folds until the job's own model is saved.
type crossValidation struct {
	dir      string // a temporary directory
	metrics  []artifact.MetricValues
	warnings []param.Warning // about the rows that the first fold has held out
	files    []string        // the predictions of each fold; empty if only the cluster can read the data
}

// checkFolds rejects a job that --folds does not apply to.
func (o trainOptions) checkFolds(j *job.Job) error {
	switch {
	case o.folds == 0:
		return nil
	case j.IsStream():
		return usageErrorf("--folds does not apply to a stream, whose rows are all scored before they are learned from: omit it")
	case !j.Model.About().Supervised():
		return usageErrorf("--folds requires a model that predicts a label, which %s does not: set data.holdout instead", j.Model.Kind)
	case checkNotInput("", filepath.Join(j.Output, artifact.FoldsFile), j.Data.Train.Path) != nil:
		return usageErrorf("--folds writes %s, which is also training data: choose another output", artifact.FoldsFile)
	}
	return nil
}

// run trains and measures a job on each of so many folds. The caller removes c.dir.
func (c *crossValidation) run(ctx context.Context, runner *trialRunner, j *job.Job, folds int) (err error) {
	if c.dir, err = os.MkdirTemp("", "parley-folds-"); err != nil {
		return err
	}
	p := newProgress(os.Stderr)
	for fold := range folds {
		p.line("cross-validation: fit %d of %d", fold+1, folds)
		if err := c.add(ctx, runner, foldJob(*j, fold, folds, c.dir)); ctx.Err() != nil {
			return exit(exitInterrupted, fmt.Errorf("interrupted after %d of %d folds: nothing was saved", fold, folds))
		} else if err != nil {
			return fmt.Errorf("--folds %d: fold %d: %w", folds, fold, err)
		}
	}
	return nil
}

// foldJob returns the job that holds out one fold, in place of the job's own holdout or test data.
func foldJob(j job.Job, fold, folds int, output string) *job.Job {
	if j.Data.Split.ByTime() { // the earliest period is only trained on
		folds++
	}
	j.Data.Test, j.Data.Refit = nil, false
	j.Data.Holdout, j.Data.Fold = 1/float64(folds), fold
	j.Output, j.Run.Checkpoint = output, &job.Checkpoint{Every: "off", Keep: 1, To: job.DefaultCheckpoints(output)}
	return &j
}

// add trains one fold, and predicts the rows that it has held out.
func (c *crossValidation) add(ctx context.Context, runner *trialRunner, j *job.Job) error {
	report, err := runner.train(ctx, new(*j))
	if err != nil {
		return err
	}
	if len(report.Metrics.Holdout) == 0 {
		return usageErrorf("it has no rows: use fewer folds")
	}
	c.metrics = append(c.metrics, report.Metrics.Holdout)
	if j.Data.Fold == 0 {
		c.warnings = selfcheck.AboutHoldout(report.Warnings)
	}
	if j.Data.Fold > 0 && len(c.files) == 0 {
		return nil
	}
	model, err := predict.Open(j.Output)
	if err != nil {
		return err
	}
	remote := newRemote()
	defer remote.Close()
	fold := crossval.Fold{Model: model.Scorer, Report: report}
	reader := offline.Reader{Remote: remote, Warn: func(string) {}} // the job itself warns about its data
	rows, err := fold.Open(ctx, reader, report.Tables.Pin(j).Data.Train)
	if err != nil && j.Data.Fold == 0 && runner.uploads != nil && ctx.Err() == nil {
		warnf("%s is not written, because this machine cannot read the data: %v", artifact.FoldsFile, err)
		return nil
	} else if err != nil {
		return err
	}
	defer rows.Close()
	c.files = append(c.files, filepath.Join(c.dir, fmt.Sprint(j.Data.Fold, ".csv")))
	return fold.Predict(ctx, rows, c.files[j.Data.Fold])
}

// save adds the metrics to the report of a finished job, and writes the predictions to its output directory. c is nil
// without --folds. Then it only removes the predictions of the job whose results are being replaced.
func (c *crossValidation) save(outcome *parleyv1.Outcome, output string) (err error) {
	path := filepath.Join(output, artifact.FoldsFile)
	if earlier, err := artifact.ReadReport(output); err == nil && earlier.Folds != nil {
		os.Remove(path) // it may be gone already
	}
	if c == nil {
		return nil
	}
	report := artifact.Report{Folds: artifact.NewCrossValidation(c.metrics)}
	if err := json.Unmarshal(outcome.GetReport(), &report); err != nil {
		return err
	}
	report.Warnings = withNewWarnings(report.Warnings, c.warnings) // a job without a holdout has not given them
	if outcome.Report, err = json.Marshal(&report); err != nil || len(c.files) == 0 {
		return err
	}
	file, err := renameio.NewPendingFile(path, renameio.WithTempDir(output), renameio.WithPermissions(0o644))
	if err != nil {
		return err
	}
	defer file.Cleanup()
	if err := crossval.Merge(file, c.files); err != nil {
		return err
	}
	return file.CloseAtomicallyReplace()
}

// printFolds prints the mean and the standard deviation of each metric. c may be nil.
func printFolds(out io.Writer, c *artifact.CrossValidation) error {
	if c == nil {
		return nil
	}
	display.Fprintf(out, "\nCross-validation on %d folds:\n\n", len(c.Metrics))
	w := newNumberTable(out, 3)
	display.Fprintf(w, "\tmean\tstd\t\n")
	var partial []string
	for _, name := range artifact.MetricNames(c.Mean) {
		if n := len(c.Values(name)); n < len(c.Metrics) {
			partial = append(partial, fmt.Sprintf("%s in %d", name, n))
		}
		switch mean := c.Mean[name]; {
		case math.IsNaN(mean):
			display.Fprintf(w, "%s\t-\t-\t\n", name)
		case math.IsNaN(c.Std[name]):
			display.Fprintf(w, "%s\t%.4f\t-\t\n", name, mean)
		case mean != 0 && math.Abs(mean) < 0.001:
			display.Fprintf(w, "%s\t%.3e\t%.3e\t\n", name, mean, c.Std[name])
		default:
			display.Fprintf(w, "%s\t%.4f\t%.4f\t\n", name, mean, c.Std[name])
		}
	}
	err := w.Flush()
	if partial != nil {
		display.Fprintf(out, "\nSome metrics are defined only in some folds, and are averaged over these: %s.\n"+
			"The other folds lack a class, or have only one label. Fewer folds avoid that.\n", strings.Join(partial, ", "))
	}
	return err
}
