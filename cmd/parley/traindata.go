package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"parley/datashard"
	"parley/datashard/survey"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/node/client"
)

// rejectedInput is the error of a job that has failed on its data or its settings, before it began to train.
type rejectedInput struct{ error }

// redraftMark is a line of a job whose draft from a sample was rejected. A command that continues the job finds it, and
// so drafts the same job again.
const redraftMark = "# The job that was drafted from a sample did not fit all rows.\n"

// trainOnData drafts a job for a dataset, saves it in its output, and runs it.
func trainOnData(ctx context.Context, o trainOptions, path string, overrides []string) error {
	overrides = o.draft.expand(overrides)
	given, err := o.draft.given(path, overrides)
	if err != nil {
		return err
	}
	dir := given.Output
	if strings.Contains(dir, "://") {
		dir = filepath.Join("runs", survey.Stem(path))
	}
	if err := checkDraftable(path, dir); err != nil {
		return err
	}
	if _, err := artifact.Open(given.Output); err == nil && !o.force && !o.dryRun && !o.resume {
		return usageErrorf("%s already holds a finished model: replace it with --force, or keep it and add output=DIRECTORY", dir)
	}
	if o.cluster != "" && !o.detach && o.once == "" && !o.dryRun { // those do not wait for trials in the cluster's queue
		o.shared = new(sharedClient)
		defer o.shared.close()
	}
	o.jobFile = filepath.Join(dir, draftFile)
	saved, _ := os.ReadFile(o.jobFile) // there may be none
	if j := o.earlierDraft(ctx, saved, given, overrides); j != nil && !o.dryRun {
		warnf("--resume keeps the job that an earlier release has drafted, %s", shortPath(o.jobFile))
		return runJob(ctx, o, j, false)
	}
	redraft := (o.resume || o.once != "") && strings.Contains(string(saved), redraftMark)
	return o.draftAndTrain(ctx, given, overrides, redraft)
}

// earlierDraft returns the job of a saved draft if --resume has to continue it, and otherwise nil. That is so if an
// earlier release has begun it, whose draft this one might not repeat, and if the command line changes nothing in it.
func (o trainOptions) earlierDraft(ctx context.Context, saved []byte, given *job.Job, overrides []string) *job.Job {
	text, _, _ := bytes.Cut(saved, []byte(draftMark))
	_, unfinished := artifact.Open(given.Output)
	startsOver := !o.resume || o.force && unfinished == nil && !client.Replaces(given.Output)
	if startsOver || !bytes.Equal(saved, withChecksum(text)) {
		return nil
	}
	flags := []string{"output=" + strconv.Quote(given.Output),
		"data.train.path=" + strconv.Quote(given.Data.Train.Path)}
	if o.draft.label != "" {
		flags = append(flags, "data.label.column="+strconv.Quote(o.draft.label))
	}
	if kind := given.Model.Kind; kind != "" {
		flags = append(flags, "model.kind="+kind, "model.gam=null")
	}
	earlier := ofEarlierRelease(ctx, given.Output)
	drafted, err := job.Load(o.jobFile, nil, formatDetector(ctx))
	if earlier == nil || err != nil {
		return nil
	}
	j, _, err := job.LoadDraft(text, append(flags, overrides...), formatDetector(ctx))
	if err != nil || !sameSettings(drafted.Public(), j) {
		return nil
	}
	if o.draft.task != "" && j.Model.RowLoss().Labels.AreClasses() != (o.draft.task == string(survey.Classification)) {
		return nil
	}
	j.Selection = earlier.Selection
	return j
}

// draftAndTrain drafts a job and runs it. The job checks all rows before it trains. If it rejects what a sample has
// lacked, such as a third class, it is drafted again from all rows, which is a redraft.
func (o trainOptions) draftAndTrain(ctx context.Context, given *job.Job, overrides []string, redraft bool) error {
	o.draft.allRows = o.draft.allRows || redraft
	j, err := o.draftJob(ctx, given, overrides)
	if err != nil && mayMeanDocuments(given, overrides) {
		given.Data.Train.Format = job.Documents
		j, err = o.draftJob(ctx, given, overrides)
	}
	if err != nil {
		return err
	}
	if o.dryRun {
		j.Selection = nil // it is no key of a job file
		return printJob(j.Job)
	}
	o.seen, o.draftWarnings = j.draft.SampledColumns(), j.draft.Warnings()
	j.draft = nil // the garbage collector would scan its sample again and again in training
	if redraft {
		j.text = append(j.text, redraftMark...)
	}
	if redraft && o.once != "" { // the cluster knows the name as that of the rejected job
		o.once += ".all-rows"
	}
	if j.sampled && o.detach {
		warnf("a detached job is not drafted again. If it rejects rows or ignores columns that the sample lacked, " +
			"as parley job events shows, repeat the command with --all-rows")
	}
	err = launchDraft(ctx, o, j.Job, j.text)
	if j.sampled && errors.As(err, new(rejectedInput)) {
		warnf("the job is drafted again from all rows, since the draft from a sample has failed: %v", err)
		return o.draftAndTrain(ctx, given, overrides, true)
	}
	d, flat := &j.Data, j.Model.About().FlatOutside
	if err == nil && flat != "" && d.Holdout > 0 && !d.Refit && d.Split != nil && d.Split.Time != "" && j.Run.Stop == nil {
		warnf("The latest rows were held out, and %s do not extrapolate. Before you predict later rows, fit all of them with: "+
			"parley train %s --force data.holdout=null", flat, quoted(o.jobFile))
	}
	return err
}

// mayMeanDocuments reports whether the user probably wants to train on the folders of documents in a directory,
// although its format was guessed from a table beside them. The signs are the label "folder" or a topic model.
func mayMeanDocuments(given *job.Job, overrides []string) bool {
	set, err := job.Given(overrides)
	if err != nil || set.Data.Train.Format != "" || given.Data.Train.Format == job.Documents {
		return false
	}
	label := given.Data.Label.Column
	return (label == "folder" || findsTopics(given)) &&
		job.HoldsDocumentsWith(given.Data.Train.Path, cmp.Or(label, "text"))
}

// launchDraft runs a drafted job, and saves its text.
func launchDraft(ctx context.Context, o trainOptions, j *job.Job, text []byte) error {
	if _, err := artifact.Open(filepath.Dir(o.jobFile)); err != nil {
		if err := saveDraft(o.jobFile, text); err != nil {
			return err
		}
		return runJob(ctx, o, j, false)
	}
	err := runJob(ctx, o, j, false)
	// Training failed and the earlier model is still there, so its job file is not replaced either.
	if err != nil && codeOf(err) != exitInterrupted {
		return err
	}
	return cmp.Or(saveDraft(o.jobFile, text), err)
}

// checkRereadable rejects data that a draft cannot read before the job does.
func checkRereadable(path string) error {
	_, command := job.Command(path)
	info, err := os.Stat(path)
	switch {
	case command || job.IsStore(path) || job.IsBroker(path):
		return usageErrorf("%s needs a job file, as all databases, streams and commands do: see docs/reference/job.md", job.Shown(path))
	case path == "-" || err == nil && !info.IsDir() && !info.Mode().IsRegular():
		return usageErrorf("a pipe can be read only once, but a job reads its data several times: copy it to a file and use that")
	}
	return nil
}

// checkDraftable rejects data that a saved job could not read again as it is now.
func checkDraftable(path, output string) error {
	if err := checkRereadable(path); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(path, draftFile)); err == nil {
		return usageErrorf("%s is a directory with a job file: name the data in it, or run parley train %s",
			path, quoted(filepath.Join(path, draftFile)))
	}
	data, _ := filepath.Abs(path) // without a working directory, loading the job fails
	results, _ := filepath.Abs(output)
	if below, _ := filepath.Rel(data, results); filepath.IsLocal(below) {
		return usageErrorf("the results in %s would become part of the data: add output=DIRECTORY with one outside it", output)
	}
	return nil
}

// draftedJob is a draft with the user's overrides.
type draftedJob struct {
	*job.Job
	draft   *survey.Draft
	text    []byte // of its job file
	sampled bool   // the draft has not seen all rows
}

func loadDraft(ctx context.Context, draft *survey.Draft, overrides []string) (*draftedJob, error) {
	j, text, err := job.LoadDraft(draft.Text, slices.Concat(overrides, draft.Overrides), formatDetector(ctx))
	return &draftedJob{Job: j, draft: draft, text: text}, err
}

// draftJob profiles the data, drafts a job, and lets validation choose what the user has left open.
func (o trainOptions) draftJob(ctx context.Context, given *job.Job, overrides []string) (*draftedJob, error) {
	in, err := inherit(ctx, given, survey.Task(o.draft.task))
	if err != nil {
		return nil, err
	}
	if in.overrides != nil {
		overrides, o.draft.task = slices.Concat(in.overrides, overrides), "" // the model decides the task
		own := given
		if given, err = o.draft.given(own.Data.Train.Path, overrides); err != nil {
			return nil, err
		}
		given.Data.Train = own.Data.Train // its format may be a second guess
	}
	p := newProgress(os.Stderr)
	watch := p.watchDraft("sampling", firstDraftLine)
	s, err := o.draft.profile(ctx, given, watch)
	if err != nil {
		watch.stop()
		return nil, err
	}
	s.Continue(in.columns)
	watch.report("choosing the features", 0)
	j, err := o.draft.firstValid(ctx, s, given, overrides)
	watch.stop()
	if err == nil && j.draft.HasVariants() {
		if o.shared == nil {
			o.clusterOptions = clusterOptions{}
		}
		if s.IsSample() {
			maxGarbage.Store(trialGarbage)
			defer maxGarbage.Store(defaultGarbage)
		}
		c := &chooser{options: o, survey: s, draft: j.draft, given: given, overrides: overrides, progress: p}
		j, err = c.improve(ctx, j)
	}
	if err != nil {
		return nil, err
	}
	j.sampled = s.IsSample()
	for _, note := range j.draft.Notes {
		p.line("%s", note)
	}
	return j, nil
}

// firstValid returns the first draft that accepts the overrides, since one such as model.l1 applies only to some models.
// If there is none, it returns the error with the fewest faults, whose draft is probably for the model that the user meant.
func (f draftFlags) firstValid(ctx context.Context, s *survey.Survey, given *job.Job, overrides []string) (*draftedJob, error) {
	var shortest error
	for model := survey.AnyModel; model <= survey.TreeModel; model++ {
		draft, err := s.DraftFor(given, survey.Task(f.task), model)
		if err != nil {
			return nil, cmp.Or(shortest, err)
		}
		j, err := loadDraft(ctx, draft, overrides)
		if err == nil {
			return j, nil
		}
		if shortest == nil || strings.Count(err.Error(), "\n") < strings.Count(shortest.Error(), "\n") {
			shortest = err
		}
	}
	return nil, shortest
}

func (f draftFlags) profile(ctx context.Context, given *job.Job, watch *draftProgress) (*survey.Survey, error) {
	remote := newRemote()
	defer remote.Close()
	options := datashard.Options{Remote: remote, CacheBytes: 64 << 20}
	hasTrials := given.Model.Init == "" && (given.Model.Kind == "" || given.Model.About().Supervised())
	profiler := survey.Profiler{Label: given.Data.Label.Column, Trials: hasTrials, Given: given, Progress: watch.report}
	if !f.allRows {
		profiler.Limit = survey.DraftLimit
	}
	if given.Model.Kind != "" { // only the choice of the model needs so many cells
		profiler.Limit.WideCells = profiler.Limit.Cells / 4
	}
	train := sourceOf(&given.Data.Train)
	train.GivenRead = given.Data.Read
	s, err := profiler.Profile(ctx, train, options)
	if test := given.Data.Test; err == nil && test != nil && checkRereadable(test.Path) == nil {
		source := sourceOf(test)
		if source.Path, err = job.AtHome(source.Path); err != nil {
			return nil, err
		}
		if own := job.FormatAt(source.Path); source.Format == "" && own != job.FormatAt(s.Path) { // as in a job
			source.Format = own
		}
		source.Format = cmp.Or(source.Format, s.Format)
		if source.Columns == nil && source.Format == s.Format {
			source.Columns = given.Data.Train.Columns
		}
		err = s.CompareTest(ctx, source, options, given.Data.Split == nil)
	}
	return s, err
}

func sourceOf(t *job.Source) datashard.Source {
	return datashard.Source{Path: t.Path, Format: t.Format, Columns: t.Columns, Labels: t.Labels, Vocab: t.Vocab,
		Version: t.Version, AsOf: t.AsOf, Where: t.Where, Select: t.Select}
}
