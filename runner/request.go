package runner

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/job"
	"parley/internal/storage/datafile"
	"parley/node/access"
	"parley/node/exit"
	"parley/runner/survey"
)

// Request says what to train. Its fields are the arguments and flags of parley train, which messages refer to.
type Request struct {
	Path      string   // of a job file, or of data for which a job is drafted
	Overrides []string // keys of the job, as key=value
	Draft     Draft
	Output    string   // replaces that of the job
	Test      string   // data on which the model is measured in place of a holdout
	Encoding  string   // of the training data, and of Test
	Ignore    []string // columns that are no features
	TimeLimit string   // as run.time_limit

	Folds  int    // also cross-validate the job on so many folds
	Resume bool   // continue from the output's checkpoint if it has one, and do nothing if the job has finished there
	Force  bool   // replace a finished model
	Once   string // a name that makes the submission idempotent
	Detach bool   // return once the job is submitted
	DryRun bool   // return the job instead of training it
	// AllowExec is the consent to running stored code: that of a resumed job, or of the version that a gate compares with.
	AllowExec bool

	// HowToResume ends the sentence "continue with ..." in messages. The default is a command line.
	HowToResume string
}

// Draft fixes some choices of the job that is drafted for data.
type Draft struct {
	Label, Model, Task string
	AllRows            bool // draft from all rows, even of large data
}

// mayRepeat reports whether the request may repeat an interrupted one, whose job it then has to draft again.
func (r Request) mayRepeat() bool { return r.Resume || r.Once != "" }

// allOverrides returns the overrides that Output, Test, Encoding, TimeLimit and Ignore stand for, and then the others.
func (r Request) allOverrides() (overrides []string) {
	if r.Output != "" {
		overrides = append(overrides, pathOverride("output", r.Output))
	}
	if r.Test != "" {
		overrides = append(overrides, "data.holdout=null", "data.fold=null", pathOverride("data.test.path", r.Test))
	}
	if r.Encoding != "" {
		overrides = append(overrides, "data.train.encoding="+strconv.Quote(r.Encoding))
	}
	if r.Encoding != "" && r.Test != "" && job.HasEncoding(cmp.Or(job.FormatOf(r.Test), "csv")) {
		overrides = append(overrides, "data.test.encoding="+strconv.Quote(r.Encoding))
	}
	if r.TimeLimit != "" {
		overrides = append(overrides, "run.time_limit="+strconv.Quote(r.TimeLimit))
	}
	for _, column := range r.Ignore {
		overrides = append(overrides, job.ReadOverride(column, "ignore"))
	}
	return append(overrides, r.Overrides...)
}

// pathOverride returns the override of a key with a path that is relative to the working directory. That of an override
// would be relative to the job file.
func pathOverride(key, path string) string {
	if _, command := job.Location(path).Command(); !command && !strings.HasPrefix(path, "~") {
		path = access.SharedPath(path)
	}
	return key + "=" + strconv.Quote(path)
}

// jobLine matches a line that begins a section of a job file, and libsvmLine one that begins with a label and a pair.
var (
	jobLine    = regexp.MustCompile(`(?m)^(data|model|output):`)
	libsvmLine = regexp.MustCompile(`(?m)^[-+]?[0-9.]+[ \t]+(qid|[0-9]+):`)
)

// looksLikeRows reports whether the first bytes of a file are those of data. JSON does not count, since a job file may
// be written in it.
func looksLikeRows(head []byte) bool {
	format := datafile.Guess(head)
	return (format != "" && format != "jsonl" || libsvmLine.Match(head)) && !jobLine.Match(head)
}

// isData reports whether the argument of parley train names data. A valid job file is never data, whatever its name.
func (d Draft) isData(path string, overrides []string) bool {
	extension := strings.ToLower(filepath.Ext(path))
	if extension == ".yaml" || extension == ".yml" {
		return false
	}
	likely := d != Draft{} || job.FormatOf(path) != "" && extension != ".json" ||
		slices.Contains([]string{".gz", ".zst", ".bz2", ".dat"}, extension)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe must not be read twice
		return likely || err == nil && info.IsDir()
	}
	_, err := job.Load(path, overrides)
	if err == nil {
		return false
	}
	head := datafile.Head(path)
	// Only topic models read prose. Without --model, an earlier model may supply that kind.
	documents := slices.ContainsFunc(overrides, namesEarlierModel) && datafile.IsProse(head) && !jobLine.Match(head)
	return likely || looksLikeRows(head) || documents
}

func namesEarlierModel(override string) bool {
	return strings.HasPrefix(override, "model.init=") || strings.HasPrefix(override, "model.start_from=")
}

// expand turns the values of flags that stand for keys into overrides: gam is an option of the linear kinds, pca is
// one of lsi, and ranking is a loss of trees.
func (d *Draft) expand(overrides []string) []string {
	switch d.Model {
	case "gam":
		d.Model, overrides = "", append(overrides, "model.gam=true")
	case "pca":
		d.Model, overrides = job.PCAKind, append([]string{"model.center=true"}, overrides...)
	case "lambdarank":
		d.Model, d.Task = "gbdt", "ranking"
	}
	if d.Task == "ranking" {
		d.Task, overrides = "", append(overrides, "model.loss=lambdarank")
	}
	return overrides
}

// given returns the settings of the command line, with the data's format and the output.
func (d Draft) given(path string, overrides []string) (*job.Job, error) {
	for _, arg := range overrides {
		if _, err := os.Stat(arg); err == nil && !strings.Contains(filepath.Base(arg), "=") {
			return nil, exit.Usagef("%s is a second dataset: give one directory or a glob in quotes, such as "+
				"'days/*.csv', or test on it with data.test=%s", arg, access.Quoted(arg))
		}
	}
	if !slices.Contains([]survey.Task{"", survey.Classification, survey.Regression}, survey.Task(d.Task)) {
		return nil, exit.Usagef("--task must be classification, regression or ranking, not %s", access.Quoted(d.Task))
	}
	flags := []string{"data.train.path=" + strconv.Quote(path)}
	if d.Model != "" {
		flags = append(flags, "model.kind="+d.Model)
	}
	j, err := job.Given(slices.Concat(flags, overrides))
	if err != nil {
		return nil, exit.Reword(err, "override model.kind="+d.Model+":", "--model:")
	}
	if j.Model.About().RunsCode {
		return nil, exit.Usagef("a %s model needs a job file, since no job can be drafted for your own code: write one "+
			"with data.train, model.kind and model.torch, as in docs/guides/own-models.md", j.Model.Kind)
	}
	if j.Run.TimeLimit != "" && j.Run.Limit() == 0 { // the job would say so only after its draft
		return nil, exit.Usagef("run.time_limit: must be a positive duration in s, m or h, such as 30m, not %q",
			j.Run.TimeLimit)
	}
	j.Data.Label = cmp.Or(j.Data.Label, new(job.Label))
	j.Data.Label.Column = cmp.Or(j.Data.Label.Column, d.Label)
	if d.Task != "" && j.Model.Kind != "" && len(j.Model.About().Losses) < 2 {
		return nil, exit.Usagef("--task is for gam, gbdt, fm, networks or a model that Parley chooses: omit it, since "+
			"the kind %s and its loss decide the task", j.Model.Kind)
	}
	if d.Label != "" && j.Model.Kind != "" && !j.Model.About().Supervised() {
		return nil, exit.Usagef("%s does not learn from labels: remove --label", j.Model.Kind)
	}
	train := &j.Data.Train
	mayBeText := train.Format == "" && len(train.Columns) == 0
	train.Format = cmp.Or(train.Format, job.GuessAt(train.Path.Full(), j.Data.Partitions(train)))
	mayBeText = mayBeText && (train.Format == "" || train.Format == job.Spaces)
	train.Format = cmp.Or(train.Format, train.FormatByColumns())
	if mayBeText && findsTopics(j) && datafile.IsProse(datafile.Head(train.Path.Full())) {
		train.Format = "text"
	}
	j.Output, err = job.AtHome(cmp.Or(j.Output, filepath.Join("runs", cmp.Or(j.Name, survey.Stem(path)))))
	return j, err
}

// findsTopics reports whether the user has named a kind that learns from documents without labels.
func findsTopics(given *job.Job) bool {
	k := given.Model.About()
	return given.Model.Kind != "" && !k.Supervised() && !k.IDsOnly
}
