package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/datashard/survey"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/storage/datafile"
)

// draftFlags are the flags with which parley train and parley tune take data in place of a job file.
type draftFlags struct {
	label, model, task string
	allRows            bool
}

const allRowsUsage = "draft the job from all rows (default: from a sample, beyond a million rows or fewer wide ones)"

// addDraftFlags adds the flags that fix some choices of a draft.
func (o *trainOptions) addDraftFlags(c *cobra.Command) {
	f, kinds := c.Flags(), kind.Names(kind.All)
	f.Var((*labelFlag)(&o.draft.label), "label", "with DATA: the `column` to predict")
	f.StringVar(&o.draft.model, "model", "", "with DATA: the `kind` of model: "+strings.Join(kinds, ", ")+
		", or gam for an additive model (default: for a table, validation chooses between gam and gbdt)")
	f.StringVar(&o.draft.task, "task", "", "with DATA: whether the labels are for classification, regression or "+
		"ranking, which needs data.group (default: guessed from the labels)")
	f.BoolVar(&o.draft.allRows, "all-rows", false, "with DATA: "+allRowsUsage)
	f.StringArrayVar(&o.ignore, "ignore", nil,
		"leave this `column` out of the features; short for data.read.COLUMN=ignore, and may be repeated")
	completeFlag(c, "model", oneOf(kinds...))
	completeFlag(c, "task", oneOf("classification", "regression", "ranking"))
	completeFlag(c, "ignore", cobra.NoFileCompletions)
}

// labelFlag is the value of --label. As with any flag the last one counts, but a user who repeats it probably wants to
// predict several columns, so that gives a warning.
type labelFlag string

func (l *labelFlag) String() string { return string(*l) }
func (l *labelFlag) Type() string   { return "string" }

func (l *labelFlag) Set(column string) error {
	if earlier := quoted(string(*l)); *l != "" && string(*l) != column {
		warnf("--label is repeated, but a model predicts one column: %s replaces %s, which may become a feature. "+
			"Train one model for each label, and leave the others out with --ignore", quoted(column), earlier)
	}
	*l = labelFlag(column)
	return nil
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
func (f draftFlags) isData(path string, overrides []string) bool {
	extension := strings.ToLower(filepath.Ext(path))
	if extension == ".yaml" || extension == ".yml" {
		return false
	}
	likely := f != draftFlags{} || job.FormatOf(path) != "" && extension != ".json" ||
		slices.Contains([]string{".gz", ".zst", ".bz2", ".dat"}, extension)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe must not be read twice
		return likely || err == nil && info.IsDir()
	}
	_, err := job.Load(path, overrides)
	return err != nil && (likely || looksLikeRows(datafile.Head(path)))
}

// expand turns the values of flags that stand for keys into overrides: gam is an option of the linear kinds, and
// ranking is a loss of trees.
func (f *draftFlags) expand(overrides []string) []string {
	switch f.model {
	case "gam":
		f.model, overrides = "", append(overrides, "model.gam=true")
	case "lambdarank":
		f.model, f.task = "gbdt", "ranking"
	}
	if f.task == "ranking" {
		f.task, overrides = "", append(overrides, "model.loss=lambdarank")
	}
	return overrides
}

// given returns the settings of the command line, with the data's format and the output.
func (f draftFlags) given(path string, overrides []string) (*job.Job, error) {
	for _, arg := range overrides {
		if _, err := os.Stat(arg); err == nil && !strings.Contains(filepath.Base(arg), "=") {
			return nil, usageErrorf("%s is a second dataset: give one directory or a glob in quotes, such as "+
				"'days/*.csv', or test on it with data.test=%s", arg, quoted(arg))
		}
	}
	if !slices.Contains([]survey.Task{"", survey.Classification, survey.Regression}, survey.Task(f.task)) {
		return nil, usageErrorf("--task must be classification, regression or ranking, not %s", quoted(f.task))
	}
	flags := []string{"data.train.path=" + strconv.Quote(path)}
	if f.model != "" {
		flags = append(flags, "model.kind="+f.model)
	}
	j, err := job.Given(slices.Concat(flags, overrides))
	if err != nil {
		return nil, &rewordedError{err, strings.Replace(err.Error(), "override model.kind="+f.model+":", "--model:", 1)}
	}
	j.Data.Label = cmp.Or(j.Data.Label, new(job.Label))
	j.Data.Label.Column = cmp.Or(j.Data.Label.Column, f.label)
	if f.task != "" && j.Model.Kind != "" && !j.Model.About().OrderOnly {
		return nil, usageErrorf("--task is for gam, gbdt or a model that Parley chooses: omit it, since the kind %s "+
			"and its loss decide the task", j.Model.Kind)
	}
	if f.label != "" && j.Model.Kind != "" && !j.Model.About().Supervised() {
		return nil, usageErrorf("%s does not learn from labels: remove --label", j.Model.Kind)
	}
	train := &j.Data.Train
	train.Format = cmp.Or(train.Format, job.GuessAt(train.Path))
	if train.Format == "" && findsTopics(j) && datafile.IsProse(datafile.Head(train.Path)) {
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
