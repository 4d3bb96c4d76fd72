package runner

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/garbage"
	"parley/node/exit"
	"parley/runner/survey"
)

// A draft that is done before FirstDraftLine is not worth a line of a log. A longer one gets a line every
// NextDraftLine.
const FirstDraftLine, NextDraftLine = 2 * time.Second, 20 * time.Second

// draftedJob is a draft with the user's overrides.
type draftedJob struct {
	*job.Job
	draft   *survey.Draft
	text    []byte // of its job file
	sampled bool   // the draft has not seen all rows

	warnings []param.Warning
}

func (r *run) loadDraft(ctx context.Context, draft *survey.Draft, overrides []string) (*draftedJob, error) {
	j, text, err := job.LoadDraft(draft.Text, slices.Concat(overrides, draft.Overrides), r.storage.FormatDetector(ctx))
	return &draftedJob{Job: j, draft: draft, text: text}, err
}

// draftJob profiles the data, drafts a job, and lets validation choose what the user has left open. tuning says
// that the job is for Runner.Tune.
func (r *run) draftJob(ctx context.Context, given *job.Job, overrides []string, tuning bool) (*draftedJob, error) {
	draft := r.Draft
	in, err := r.inherit(ctx, given, survey.Task(draft.Task))
	if err != nil {
		return nil, err
	}
	if in.overrides != nil {
		overrides, draft.Task = slices.Concat(in.overrides, overrides), "" // the model decides the task
		own := given
		if given, err = draft.given(own.Data.Train.Path.Full(), overrides); err != nil {
			return nil, err
		}
		given.Data.Train = own.Data.Train // its format may be a second guess
	}
	report, stop := r.Observer.Drafting("sampling", FirstDraftLine)
	var s *survey.Survey
	err = r.readForDraft(ctx, given, func(ctx context.Context, options datashard.Options) (err error) {
		s, err = r.profile(ctx, given, in.columns, options, report)
		return err
	})
	if err == nil {
		err = r.compareTest(ctx, s, given)
	}
	if err == nil && r.DryRun { // a job that runs checks this itself
		err = s.CheckReadings(given.Data.Read)
	}
	if err != nil {
		stop()
		return nil, err
	}
	s.Continue(in.columns)
	s.KeepPositive(r.earlierPositive(ctx, given))
	report("choosing the features", 0)
	j, err := r.firstValid(ctx, s, survey.Task(draft.Task), given, overrides)
	stop()
	if err == nil && j.draft.HasVariants() {
		if s.IsSample() {
			defer garbage.Allow(garbage.ForTrials)()
		}
		c := &chooser{run: r, survey: s, draft: j.draft, given: given, overrides: overrides, tuning: tuning}
		c.local = r.Detach || r.Once != "" || r.DryRun // those do not wait for trials in the cluster's queue
		c.limit = c.limitChoice(ctx, j.Job)
		j, err = c.improve(ctx, j)
	}
	if err != nil {
		return nil, err
	}
	j.sampled = s.IsSample()
	j.warnings = append(j.draft.Warnings(), j.warnings...)
	for _, note := range j.draft.Notes {
		r.Observer.Note(note)
	}
	j.draft = nil // the garbage collector would scan its sample again and again in training
	return j, nil
}

// earlierPositive returns the positive class of the model that a job replaces, or else of its model.start_from. It is ""
// if there is no such binary classifier.
func (r *run) earlierPositive(ctx context.Context, given *job.Job) string {
	for _, name := range []string{given.Output, given.Model.StartFrom.Full()} {
		path, err := job.AtHome(name)
		if err != nil || path == "" {
			continue
		}
		if !strings.Contains(path, "://") {
			if _, err := os.Stat(path); err != nil { // opening a store may create its directory
				continue
			}
		}
		var report artifact.Report
		if r.readJSON(ctx, path, artifact.ReportFile, &report) == nil && report.PositiveClass != "" {
			return report.PositiveClass
		}
	}
	return ""
}

// firstValid returns the first draft that accepts the overrides, since one such as model.l1 applies only to some
// models. If there is none, it returns the error with the fewest faults, whose draft is probably for the model that
// the user meant.
func (r *run) firstValid(ctx context.Context, s *survey.Survey, task survey.Task, given *job.Job,
	overrides []string) (*draftedJob, error) {
	var shortest error
	for model := survey.AnyModel; model <= survey.TreeModel; model++ {
		draft, err := s.DraftFor(given, task, model)
		if err != nil {
			return nil, cmp.Or(shortest, err)
		}
		j, err := r.loadDraft(ctx, draft, overrides)
		if err == nil {
			return j, nil
		}
		if shortest == nil || countFaults(err) < countFaults(shortest) {
			shortest = err
		}
	}
	return nil, shortest
}

// profile surveys the data of a command line. earlier are the columns of the model that the job continues, if any.
func (r *run) profile(ctx context.Context, given *job.Job, earlier []string,
	options datashard.Options, report func(string, float64)) (*survey.Survey, error) {
	hasTrials := given.Model.Init == "" && (given.Model.Kind == "" || given.Model.About().Supervised())
	profiler := survey.Profiler{Label: given.Data.Label.Column, Trials: hasTrials, Given: given, Progress: report}
	if !r.Draft.AllRows {
		profiler.Limit = survey.DraftLimit
	}
	if given.Model.Kind != "" { // only the choice of the model needs so many cells
		profiler.Limit.WideCells = profiler.Limit.Cells / 4
	}
	train := sourceOf(&given.Data.Train)
	train.GivenRead, train.Spellings = given.Data.Read, earlier
	return profiler.Profile(ctx, train, options)
}

// compareTest checks the test data of a command line, if it has any, and makes it known to the drafts of a survey.
func (r *run) compareTest(ctx context.Context, s *survey.Survey, given *job.Job) (err error) {
	if given.Data.Test == nil || checkRereadable(given.Data.Test.Path) != nil {
		return nil
	}
	train, source := sourceOf(&given.Data.Train), sourceOf(given.Data.Test)
	source.Spellings = buffer.Map(s.Columns, func(c survey.Column) string { return c.Name })
	path, err := job.AtHome(source.Path.Full())
	source.Path = job.Location(path)
	if err != nil {
		return err
	}
	own := job.FormatAt(source.Path.Full(), source.Partitions())
	if source.Format == "" && own != job.FormatAt(s.Path.Full(), train.Partitions()) { // as in a job
		source.Format = own
	}
	source.Format = cmp.Or(source.Format, s.Format)
	if source.Columns == nil && source.Format == s.Format {
		source.Columns = given.Data.Train.Columns
	}
	err = r.readForDraft(ctx, given, func(ctx context.Context, options datashard.Options) error {
		return s.CheckTestLabel(ctx, source, options)
	})
	if err != nil || given.Data.Split != nil {
		return err
	}
	return s.CompareTest(func() (test *survey.Survey, err error) {
		err = r.readForDraft(ctx, given, func(ctx context.Context, options datashard.Options) (err error) {
			test, err = survey.ProfileTest(ctx, source, options)
			return err
		})
		return test, err
	})
}

// readForDraft runs a step of the draft that reads data, within the job's time limit.
func (r *run) readForDraft(ctx context.Context, given *job.Job,
	read func(context.Context, datashard.Options) error) error {
	return r.withinLimit(ctx, given, "drafting the job", func(ctx context.Context) error {
		remote := r.storage.Remote()
		defer remote.Close()
		return read(ctx, datashard.Options{Remote: remote, CacheBytes: 64 << 20})
	})
}

func countFaults(err error) int {
	faults, _ := errors.AsType[job.Faults](err)
	return max(1, len(faults))
}

func sourceOf(t *job.Source) datashard.Source {
	return datashard.Source{Path: t.Path, Format: t.Format, Columns: t.Columns, Labels: t.Labels, Vocab: t.Vocab,
		Encoding: t.Encoding, Version: t.Version, AsOf: t.AsOf, Where: t.Where, LastPartitions: t.LastPartitions, Select: t.Select}
}

// draftFile is the name of a drafted job in its output.
const draftFile = "job.yaml"

// draftMark begins the last line of a drafted job file. The checksum that follows it shows whether the user has edited
// the file.
const draftMark = "# Edit this file freely. A new draft sets it aside unless it still has the checksum "

func withChecksum(text []byte) []byte {
	return fmt.Appendf(nil, "%s%s%.6x.\n", text, draftMark, sha256.Sum256(text))
}

// saveDraft writes a drafted job. It replaces an unchanged draft, and renames any other file.
func (r *run) saveDraft(file string, text []byte) error {
	old, err := os.ReadFile(file)
	body, _, _ := bytes.Cut(old, []byte(draftMark))
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(filepath.Dir(file), 0o755)
	} else if err == nil && !bytes.Equal(old, withChecksum(body)) {
		err = r.setAside(file)
	}
	if err == nil {
		err = renameio.WriteFile(file, withChecksum(text), 0o644, renameio.WithTempDir(filepath.Dir(file)))
	}
	if err != nil {
		return exit.Usagef("cannot save the job (%w): choose another directory with output=DIRECTORY", err)
	}
	return nil
}

func (r *run) setAside(file string) error {
	for i := 1; ; i++ {
		kept := filepath.Join(filepath.Dir(file), fmt.Sprintf("job.edited-%d.yaml", i))
		if _, err := os.Lstat(kept); err != nil {
			r.warnf("edits_unused", "your edits of %s are not part of this run; they are kept in %s", file, kept)
			return os.Rename(file, kept)
		}
	}
}
