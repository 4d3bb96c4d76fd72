package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/tempdir"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/offline"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner/crossval"
	"parley/runner/tune"
)

// crossValidation holds the results of parley train --folds until the job's own model is saved.
type crossValidation struct {
	dir      string // a temporary directory
	metrics  []artifact.MetricValues
	warnings []param.Warning // about the rows that the first fold has held out
	files    []string        // the predictions of each fold; empty if only the cluster can read the data
}

// checkFolds rejects a job that --folds does not apply to.
func (r *run) checkFolds(j *job.Job) error {
	switch {
	case r.Folds == 0:
		return nil
	case j.IsStream():
		return exit.Usagef("--folds does not apply to a stream, whose rows are all scored before they are learned " +
			"from: omit it")
	case j.Run.TimeLimit != "":
		return exit.Usagef("--folds cannot be combined with a time limit, since folds that are cut short would not " +
			"measure the saved model: omit it, or add run.time_limit=null")
	case !j.Model.About().Supervised() && !j.Model.About().RunsCode:
		return exit.Usagef("--folds requires a model that predicts a label, which %s does not: "+
			"set data.holdout instead", j.Model.Kind)
	case access.CheckNotInput("", filepath.Join(j.Output, artifact.FoldsFile), j.Data.Train.Path.Full()) != nil:
		return exit.Usagef("--folds writes %s, which is also training data: choose another output", artifact.FoldsFile)
	}
	return nil
}

// crossValidate trains and measures the job on each of its folds.
func (s *submission) crossValidate(ctx context.Context) (err error) {
	if s.folds.dir, err = tempdir.Make("", "parley-folds-"); err != nil {
		return err
	}
	fits := make([]*tune.FoldRun, s.Folds)
	for fold := range fits {
		fits[fold] = &tune.FoldRun{Job: foldJob(*s.job, fold, s.Folds)}
	}
	const awaited = "cross-validation: fit %d of %d"
	s.notef(awaited, 1, s.Folds)
	pool, err := newTrialPool(s.cluster)
	if err != nil {
		return err
	}
	defer pool.close()
	pool.keepsModels = !s.job.Model.About().RunsCode
	return pool.train(ctx, fits, nil, func(fold int) error {
		switch err := s.addFold(ctx, fits[fold]); {
		case ctx.Err() != nil:
			err = fmt.Errorf("interrupted after %d of %d folds: nothing was saved", fold, s.Folds)
			return exit.With(exit.Interrupted, err)
		case err != nil:
			return fmt.Errorf("--folds %d: fold %d: %w", s.Folds, fold, err)
		case fold+1 < s.Folds:
			s.notef(awaited, fold+2, s.Folds)
		}
		return nil
	})
}

func (c *crossValidation) remove() { tempdir.Remove(c.dir) }

// foldJob returns the job that holds out one fold, in place of the job's own holdout or test data.
func foldJob(j job.Job, fold, folds int) *job.Job {
	if j.Data.Split.ByTime() { // the earliest period is only trained on
		folds++
	}
	j.Data.Test, j.Data.Refit = nil, false
	j.Data.Holdout, j.Data.Fold = 1/float64(folds), fold
	return &j
}

// addFold records the metrics of a trained fold, and predicts the rows that it has held out.
func (s *submission) addFold(ctx context.Context, fit *tune.FoldRun) error {
	c, j, report := s.folds, fit.Job, fit.Report
	if fit.Err != nil {
		return fit.Err
	}
	if len(report.Metrics.Holdout) == 0 {
		return exit.Usagef("it has no rows: use fewer folds")
	}
	c.metrics = append(c.metrics, report.Metrics.Holdout)
	if j.Data.Fold == 0 {
		c.warnings = selfcheck.AboutHoldout(report.Warnings)
	}
	if j.Data.Fold == 0 && j.Model.About().RunsCode {
		s.notef("%s is not written for a %s model, which has no label to set beside its outputs", artifact.FoldsFile, j.Model.Kind)
		return nil
	}
	if j.Data.Fold > 0 && len(c.files) == 0 {
		return nil
	}
	model, err := predict.Open(j.Output)
	if err != nil {
		return err
	}
	remote := s.storage.Remote()
	defer remote.Close()
	fold := crossval.Fold{Model: model.Scorer, Report: report}
	reader := offline.Reader{Remote: remote, Warn: func(string) {}} // the job itself warns about its data
	rows, err := fold.Open(ctx, reader, report.Tables.Pin(j).Data.Train)
	if err != nil && j.Data.Fold == 0 && s.Cluster.exists() && ctx.Err() == nil {
		s.warnf("folds_not_written", "%s is not written, because this machine cannot read the data: %v",
			artifact.FoldsFile, err)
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
	file, err := renameio.NewPendingFile(path, renameio.WithTempDir(output), renameio.WithPermissions(0o600))
	if err != nil {
		return err
	}
	defer file.Cleanup()
	if err := crossval.Merge(file, c.files); err != nil {
		return err
	}
	return file.CloseAtomicallyReplace()
}
