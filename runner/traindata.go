package runner

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node/access"
	"parley/node/exit"
	"parley/runner/survey"
)

// rejectedInput is the error of a job that has failed on its data or its settings, before it began to train.
type rejectedInput struct{ error }

func (e rejectedInput) Unwrap() error { return e.error }

// redraftMark is a line of a job whose draft from a sample was rejected. A command that continues the job finds it, and
// so drafts the same job again.
const redraftMark = "# The job that was drafted from a sample did not fit all rows.\n"

// trainOnData drafts a job for a dataset, saves it in its output, and runs it.
func (r *run) trainOnData(ctx context.Context, path string, overrides []string) (result *Result, err error) {
	given, overrides, err := r.givenSettings(ctx, path, overrides)
	if err != nil {
		return nil, err
	}
	dir := given.Output
	if strings.Contains(dir, "://") {
		dir = filepath.Join("runs", survey.Stem(path))
	}
	if err := checkDraftable(path, dir); err != nil {
		return nil, err
	}
	if _, err := artifact.Open(given.Output); err == nil && !r.Force && !r.DryRun && !r.Resume && !given.Publishes() {
		return nil, exit.Usagef("%s already holds a finished model: replace it with --force, "+
			"or keep it and add output=DIRECTORY", dir)
	}
	file := filepath.Join(dir, draftFile)
	saved, _ := os.ReadFile(file) // there may be none
	if j := r.earlierDraft(ctx, file, saved, given, overrides); j != nil && !r.DryRun {
		r.notef("--resume keeps the job that an earlier release has drafted, %s", access.ShortPath(file))
		result, err = (&submission{run: r, job: j}).train(ctx)
	} else {
		redraft := r.mayRepeat() && bytes.Contains(saved, []byte(redraftMark))
		result, err = r.draftAndTrain(ctx, file, given, overrides, redraft)
	}
	if result != nil {
		result.JobFile = file
	}
	return result, err
}

// givenSettings returns what the command line decides about a draft, as a job and as overrides. That includes the kind
// of an earlier model without labels, on which even the format of the data may depend.
func (r *run) givenSettings(ctx context.Context, path string, overrides []string) (*job.Job, []string, error) {
	overrides = r.Draft.expand(overrides)
	given, err := r.Draft.given(path, overrides)
	if err != nil {
		return nil, nil, err
	}
	if kind := r.unsupervisedKind(ctx, given); kind != "" {
		overrides = append([]string{"model.kind=" + kind}, overrides...)
		given, err = r.Draft.given(path, overrides)
	}
	return given, overrides, err
}

// draftAndTrain drafts a job and runs it. The job checks all rows before it trains. If it rejects what a sample has
// lacked, such as a third class, it is drafted again from all rows, which is a redraft.
func (r *run) draftAndTrain(ctx context.Context, file string, given *job.Job, overrides []string,
	redraft bool) (*Result, error) {
	r.Draft.AllRows = r.Draft.AllRows || redraft
	j, err := r.draftJob(ctx, given, overrides, false)
	if err != nil && mayMeanDocuments(given, overrides) {
		given.Data.Train.Format = job.Documents
		j, err = r.draftJob(ctx, given, overrides, false)
	}
	if err != nil {
		return nil, err
	}
	if r.DryRun {
		j.Selection = nil // it is no key of a job file
		return &Result{Job: j.Job}, nil
	}
	if redraft {
		j.text = append(j.text, redraftMark...)
	}
	if redraft && r.Once != "" { // the cluster knows the name as that of the rejected job
		r.Once += ".all-rows"
	}
	if j.sampled && r.Detach {
		r.warnf("drafted_from_sample", "a detached job is not drafted again. If it rejects rows that the sample "+
			"lacked, as parley job events shows, repeat the command with --all-rows")
	}
	result, err := r.trainDraft(ctx, file, j)
	if j.sampled && errors.As(err, new(rejectedInput)) {
		r.notef("the job is drafted again from all rows, since the draft from a sample has failed: %v", err)
		return r.draftAndTrain(ctx, file, given, overrides, true)
	}
	d, flat := &j.Data, j.Model.About().FlatOutside
	if err == nil && flat != "" && d.Holdout > 0 && !d.Refit && d.Split.ByTime() && j.Run.Stop == nil {
		result.Advice = append(result.Advice, param.Warningf("latest_rows_held_out",
			"The latest rows were held out, and %s do not extrapolate. Before you predict later rows, "+
				"fit all of them with: parley train %s --force data.holdout=null", flat, access.Quoted(file)))
	}
	return result, err
}

// trainDraft runs a drafted job, and saves its text in a file.
func (r *run) trainDraft(ctx context.Context, file string, j *draftedJob) (*Result, error) {
	s := &submission{run: r, job: j.Job, drafted: j}
	if _, err := artifact.Open(filepath.Dir(file)); err != nil {
		if err := r.saveDraft(file, job.HideSecrets(j.Job, j.text)); err != nil {
			return nil, err
		}
		return s.train(ctx)
	}
	result, err := s.train(ctx)
	// Training failed and the earlier model is still there, so its job file is not replaced either.
	// The same holds if the new model is rejected.
	if err != nil && exit.Code(err) != exit.Interrupted {
		return result, err
	}
	return result, cmp.Or(r.saveDraft(file, job.HideSecrets(j.Job, j.text)), err)
}

// earlierDraft returns the job of a saved draft if --resume has to continue it, and otherwise nil. That is so if an
// earlier release has begun it, whose draft this one might not repeat, and if the command line changes nothing in it.
func (r *run) earlierDraft(ctx context.Context, file string, saved []byte, given *job.Job,
	overrides []string) *job.Job {
	text, _, _ := bytes.Cut(saved, []byte(draftMark))
	next, _ := situation{force: r.Force, resume: r.Resume, output: outputStateOf(given.Output)}.decide()
	if next != resume || !bytes.Equal(saved, withChecksum(text)) {
		return nil
	}
	flags := []string{"output=" + strconv.Quote(given.Output),
		"data.train.path=" + strconv.Quote(given.Data.Train.Path.Full())}
	if r.Draft.Label != "" {
		flags = append(flags, "data.label.column="+strconv.Quote(r.Draft.Label))
	}
	if kind := given.Model.Kind; kind != "" {
		flags = append(flags, "model.kind="+kind, "model.gam=null")
	}
	earlier := r.ofEarlierRelease(ctx, given.Output)
	drafted, err := job.Load(file, nil, r.storage.FormatDetector(ctx))
	if earlier == nil || err != nil || drafted.Model.About().RunsCode { // no draft has code, so such a file is not one
		return nil
	}
	j, _, err := job.LoadDraft(text, append(flags, overrides...), r.storage.FormatDetector(ctx))
	if err != nil || !j.SameSettings(drafted.Public()) {
		return nil
	}
	if r.Draft.Task != "" && j.Model.RowLoss().Labels.AreClasses() != (r.Draft.Task == string(survey.Classification)) {
		return nil
	}
	j.Selection = earlier.Selection
	return j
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
		job.HoldsDocumentsWith(given.Data.Train.Path.Full(), given.Data.Partitions(&given.Data.Train), cmp.Or(label, "text"))
}

// checkRereadable rejects data that a draft cannot read before the job does.
func checkRereadable(path job.Location) error {
	_, command := path.Command()
	info, err := os.Stat(path.Full())
	switch {
	case command || path.IsStore() || path.IsBroker():
		return exit.Usagef("%s needs a job file, as all databases, streams and commands do: see docs/reference/job.md",
			path)
	case path == "-" || err == nil && !info.IsDir() && !info.Mode().IsRegular():
		return exit.Usagef("a pipe can be read only once, but a job reads its data several times: " +
			"copy it to a file and use that")
	}
	return nil
}

// checkDraftable rejects data that a saved job could not read again as it is now.
func checkDraftable(path, output string) error {
	if err := checkRereadable(job.Location(path)); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(path, draftFile)); err == nil {
		return exit.Usagef("%s is a directory with a job file: name the data in it, or run parley train %s",
			path, access.Quoted(filepath.Join(path, draftFile)))
	}
	data, _ := filepath.Abs(path) // without a working directory, loading the job fails
	results, _ := filepath.Abs(output)
	if below, _ := filepath.Rel(data, results); filepath.IsLocal(below) {
		return exit.Usagef("the results in %s would become part of the data: add output=DIRECTORY with one outside it",
			output)
	}
	return nil
}
