package runner

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/storage/tempdir"
	"parley/node/access"
	"parley/node/exit"
)

// finishedResult is the result of a job that has finished in its output before this run.
func (s *submission) finishedResult(report *artifact.Report) (*Result, error) {
	if err := s.checkHasFolds(report); err != nil {
		return nil, err
	}
	s.warnf("already_trained", "the job has already finished in %s; --force trains it again",
		access.ShortPath(s.job.Output))
	return &Result{Job: s.job, Report: report, Trained: trainedJob(s.job.Output)}, nil
}

// checkHasFolds refuses to take a finished job for this one if it lacks the cross-validation of the request.
func (s *submission) checkHasFolds(finished *artifact.Report) error {
	if s.Folds == 0 || finished.Folds != nil && len(finished.Folds.Metrics) == s.Folds {
		return nil
	}
	return exit.Usagef("the job has finished in %s, but without --folds %d: train it again with --force",
		s.job.Output, s.Folds)
}

// ofEarlierRelease returns the job in an output if a release with other training rules has begun it, and otherwise nil.
func (r *run) ofEarlierRelease(ctx context.Context, output string) *job.Job {
	if j, err := r.jobOf(ctx, output); err == nil && j.Run.Rules < job.RunRules {
		return j
	}
	return nil
}

// keepEarlierRules gives j the rules with which an earlier release has begun the same job. Only then does the
// coordinator migrate its checkpoints.
func (r *run) keepEarlierRules(ctx context.Context, j *job.Job) {
	earlier, pinned := r.ofEarlierRelease(ctx, j.Output), j
	if earlier == nil {
		return
	}
	_ = artifact.EachEvent(j.Output, func(e artifact.Event) { pinned = e.Tables.Pin(pinned) }) // there may be none
	if pinned.WithDefaultsOf(earlier).SameSettings(earlier) {
		*j = *j.WithDefaultsOf(earlier)
		j.Run.Rules, j.Data.Rules = earlier.Run.Rules, earlier.Data.Rules
	}
}

// compareOutput returns how far a job has come in its output, and the report of a finishedModel. It is an error if the
// output has the model of another job or of other data.
func (r *run) compareOutput(ctx context.Context, j *job.Job) (outputState, *artifact.Report, error) {
	dir, remove, err := r.localResults(ctx, j.Output)
	if err != nil {
		return noModel, nil, exit.Usagef("output: %w", err)
	}
	defer remove()
	model, err := artifact.Open(dir)
	if err != nil {
		return noModel, nil, nil // opening the output reports a model that is damaged
	}
	another := func(what string) error {
		return exit.Usagef("%s already holds a finished model of %s: choose another output, "+
			"or replace it with --force", j.Output, what)
	}
	var began time.Time
	var saved string
	var tables plan.TableVersions
	_ = artifact.EachEvent(dir, func(e artifact.Event) { // without events, nothing shows that the model is this job's
		if began.IsZero() {
			began = e.Time
		}
		if e.Tables != nil {
			tables = e.Tables
		}
		if e.Kind == artifact.EventSaved {
			saved = e.ModelSHA256
		}
	})
	text, _ := artifact.ReadJob(dir)
	earlier, err := job.Decode(text)
	if err != nil {
		return someModel, nil, another("another job")
	}
	trainMoved, testMoved := followMove(&earlier.Data.Train, &j.Data.Train), followMove(earlier.Data.Test, j.Data.Test)
	// If model.start_from is the job's own output, it now finds the job's own model, which makes it no other job.
	same := tables.Pin(j).WithoutResolvedStart().WithDefaultsOf(earlier).SameSettings(earlier.WithoutResolvedStart())
	if !same || saved != model.SHA256() {
		return someModel, nil, another("another job")
	}
	trained, _ := model.MadeBy() // verifyFinished reports a damaged model
	j = new(*withModuleOf(j, trained))
	j.Data.Rules = earlier.Data.Rules // its hashes are those of the rows as its release has read them
	report, err := artifact.ReadReport(dir)
	hasReport := err == nil && report.ModelSHA256 == model.SHA256()
	rows := artifact.RowsHash{Cells: model.DataSHA256}
	if hasReport {
		rows.Partitions = report.PartitionsSHA256
	}
	if changed, err := r.dataChanged(ctx, j, j.Data.Train, rows, began, trainMoved); err != nil || changed {
		return someModel, nil, cmp.Or(err, another("other data"))
	}
	if !hasReport {
		return unsavedModel, nil, nil
	}
	if j.Data.Test != nil && report.TestSHA256 != "" {
		if changed, err := r.dataChanged(ctx, j, *j.Data.Test, report.TestRows(), began, testMoved); err != nil ||
			changed {
			return someModel, nil, cmp.Or(err, another("other test data"))
		}
	}
	return finishedModel, report, r.verifyFinished(ctx, j.Output)
}

// verifyFinished checks all files of the model in an output against their hashes. It downloads a remote model.
func (r *run) verifyFinished(ctx context.Context, output string) error {
	dir, end, err := r.storage.LocalModel(ctx, output)
	if err != nil {
		return exit.Failuref("cannot verify the finished model in %s: %w", output, err)
	}
	defer end()
	if _, err := artifact.Verify(dir); err != nil {
		return exit.Failuref("the job has finished in %s, but its model is damaged, so train it again with --force: %s",
			output, strings.ReplaceAll(err.Error(), dir+string(filepath.Separator), ""))
	}
	return nil
}

// localResults returns a directory with the results in an output. Of an output at a URL it has only the descriptions.
func (r *run) localResults(ctx context.Context, output string) (dir string, remove func(), err error) {
	if !strings.Contains(output, "://") {
		return output, func() {}, nil
	}
	remote := r.storage.Remote()
	defer remote.Close()
	store, err := remote.Checkpoints(output)
	if err == nil {
		dir, err = tempdir.Make("", "parley-results-")
	}
	if err != nil {
		return "", nil, err
	}
	remove = func() { tempdir.Remove(dir) }
	err = os.Mkdir(filepath.Join(dir, artifact.ModelDir), 0o700)
	for _, name := range []string{path.Join(artifact.ModelDir, artifact.ModelFile), artifact.JobFile,
		artifact.EventsFile, artifact.ReportFile} {
		var file io.ReadCloser
		var text []byte
		if err == nil {
			file, err = store.Open(ctx, name)
		}
		if err == nil {
			text, err = io.ReadAll(file)
			err = errors.Join(err, file.Close(), os.WriteFile(filepath.Join(dir, name), text, 0o600))
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		remove()
		return "", nil, err
	}
	return dir, remove, nil
}

// followMove gives an earlier source the path of the present one, if that is another local file, and reports whether it
// did. Only the rows can then tell whether the data is the same. Python, for one, writes a table to a new file each
// time.
func followMove(earlier, now *job.Source) bool {
	if earlier == nil || now == nil || earlier.Path == now.Path {
		return false
	}
	if info, err := os.Stat(now.Path.Full()); err != nil || !info.Mode().IsRegular() {
		return false
	}
	earlier.Path = now.Path
	return true
}

// rereadLimit is the size up to which data is read again to compare it with that of a finished job.
const rereadLimit = 256 << 20

// dataChanged reports whether the rows of a source no longer have the hash that a job found when it began. Large data
// is read only if its files have changed or moved since. If data that has not moved cannot be compared, it warns and
// returns false.
func (r *run) dataChanged(ctx context.Context, j *job.Job, s job.Source, hash artifact.RowsHash, began time.Time,
	moved bool) (bool, error) {
	remote := r.storage.Remote()
	defer remote.Close()
	source := hashedSource(s, j)
	scanner, err := datashard.Start(ctx, source, datashard.Options{Remote: remote, CacheBytes: -1})
	if err == nil {
		defer scanner.Close()
		files, _ := scanner.Listing().Revision() // without one, the files do not count as changed
		if moved || scanner.Listing().StoredBytes() <= rereadLimit || files.Exact && files.Changed.After(began) {
			found, err := scanner.Scan(ctx)
			return err == nil && !rowsHashOf(found.Manifest).Matches(hash), err
		}
	}
	if moved {
		return false, err
	}
	r.warnf("rows_not_compared", "%s was not read again: if its rows have changed since the job ran, "+
		"train again with --force", s.Path)
	return false, ctx.Err()
}
