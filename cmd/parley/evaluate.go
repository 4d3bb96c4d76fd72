package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
)

// evaluateFlags are the flags of parley evaluate.
type evaluateFlags struct {
	evaluate.Options
	rows      predictRows
	task      taskFlags
	against   string
	corpus    string
	threshold float64
	require   []string
	json      bool
	html      string
	code      codeFlags
}

func evaluateCommand() *cobra.Command {
	var f evaluateFlags
	c := &cobra.Command{
		Use:   "evaluate MODEL PATH",
		Short: "Measure a model on labeled rows: metrics, segments and drift",
		Long: `Evaluate reads labeled rows as in training, and prints the model's metrics, its confusion matrix,
lift and calibration tables, and the drift of each input column from the training data. The metrics
are those of report.json, plus pr_auc, mean_prediction and mean_label. Topic models need no labels.
An als model is measured on later events, by ranking metrics beside those of popularity.
A custom model is measured by its own loss, on random batches of its run.batch rows. That runs its
code, and so needs --allow-exec. With model.retrieval, --corpus adds recall_at_10 and ndcg_at_10.
If PATH is -, rows are read from standard input. docs/guides/evaluation.md explains the results.

--predictions measures the predictions that PATH has in a column, such as those that parley serve
--record has kept. PATH then needs no features, and MODEL only says how the labels are read.

--require makes it a gate for pipelines. A requirement compares a number with a metric, with rows or
bad_rows, with psi (the largest drift) or psi.COLUMN, or with --against with difference.METRIC and
the bounds difference.METRIC.low and .high of its 95% confidence interval. A requirement on an
unknown or undefined metric fails.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the rows cannot be
read; 3 cluster unreachable; 4 a requirement is not met.`,
		Example: `  parley evaluate runs/churn march.parquet --by region --importance --html report.html
  parley evaluate runs/churn march.parquet --require 'auc>=0.8' --require 'psi<0.25' --json
  parley evaluate runs/new march.parquet --against runs/old --require 'difference.logloss.high<0'
  parley evaluate runs/churn joined.parquet --predictions prediction --by day`,
		Args:              exactArgs("MODEL", "PATH"),
		ValidArgsFunction: completeArgs(directories, anyFile),
	}
	f.register(c)
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if f.Require, err = require.Parse(f.require...); err != nil {
			return fmt.Errorf("--require: %w", err)
		}
		for _, r := range f.Require {
			if r.Compares() && f.against == "" {
				return exit.Usagef("--require %s compares two models: give the other one with --against", r)
			}
		}
		if err := access.CheckNotInput("--html", f.html, args[1]); err != nil {
			return exit.With(exit.Usage, err)
		}
		if f.task.cluster == "" && f.task.stage != "" {
			return exit.Usagef("--stage requires --cluster")
		}
		if c.Flags().Changed("predictions") && f.Predictions == "" {
			return exit.Usagef("--predictions is empty: name the column that has the predictions")
		}
		if f.Predictions != "" && f.task.cluster != "" {
			return exit.Usagef("--predictions runs no model, so a cluster has no work to share: omit --cluster")
		}
		if c.Flags().Changed("corpus") && (f.corpus == "" || f.corpus == "-" || f.task.cluster != "") {
			return exit.Usagef("--corpus needs the path of a table of items, and does not work with --cluster")
		}
		if c.Flags().Changed("threshold") {
			f.Threshold = &f.threshold
		}
		f.rows.setPath(c, args[1])
		return f.run(c, args[0])
	}
	f.task.wrap(c, nil, directoryOf)
	return c
}

func (f *evaluateFlags) register(c *cobra.Command) {
	rowFlags(c, &f.rows)
	f.task.add(c)
	f.code.add(c)
	flags := c.Flags()
	flags.StringVar((*string)(&f.rows.Labels), "labels", "", "label file of idx, uci-bow, matrix-market or npz data")
	flags.StringSliceVar(&f.By, "by", nil, "also give the metrics for each value of these columns (comma-separated, or repeated)")
	flags.StringVar(&f.Predictions, "predictions", "", "measure the stored predictions in this `COLUMN` instead of running "+
		"the model; for class probabilities, a name in which * stands for each label")
	flags.StringVar(&f.against, "against", "", "compare with this model on the same rows, with confidence intervals")
	flags.StringVar(&f.corpus, "corpus", "",
		"model.retrieval: rank the item of each row among the distinct items at this `PATH`")
	flags.Float64Var(&f.threshold, "threshold", 0, "predict the positive class above this probability, or margin for hinge (default: the model's)")
	flags.BoolVar(&f.Importance, "importance", false, "measure the permutation importance of each input column")
	flags.StringArrayVar(&f.require, "require", nil, "exit with code 4 unless this holds, such as 'auc>=0.8' (comma-separated, or repeated)")
	flags.BoolVar(&f.Unlabeled, "unlabeled", false, "the rows have no labels: measure only drift and mean_prediction")
	flags.BoolVar(&f.IncludeSeen, "include-seen", false, "als: also recommend the items that a user has had, and count repeats as hits")
	flags.Int64Var(&f.MaxBadRows, "max-bad-rows", 0, "number of invalid rows, such as those without a label, that may be left out")
	flags.StringVar(&f.html, "html", "", "also write a self-contained report with charts to this file")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
}

// run evaluates a model, and writes the result also if a requirement is not met.
func (f *evaluateFlags) run(c *cobra.Command, model string) error {
	var page pending
	if c.Flags().Changed("html") {
		var err error
		if page, err = createPage(f.html); err != nil {
			return err
		}
		defer page.Abort()
	}
	result, err := f.evaluate(c, model)
	if err != nil {
		return err
	}
	printWarnings(result.Warnings...)
	if page != nil {
		data := f.rows.Path.String()
		if data == "-" {
			data = access.StdinName
		}
		if err := finishPage(page, f.html, result.Page(job.Location(model).String(), data)); err != nil {
			return err
		}
	}
	switch {
	case f.json:
		err = printJSON(os.Stdout, result)
	case terminalWidth() > 0:
		err = printEvaluation(os.Stdout, result.WithClassNames())
	default:
		err = printEvaluation(os.Stdout, result)
	}
	if err != nil {
		return err
	}
	return f.Require.Check(result.Measures())
}

func (f *evaluateFlags) evaluate(c *cobra.Command, path string) (result *evaluate.Result, err error) {
	path, release := f.task.pin(c.Context(), path)
	defer release()
	f.against, release = f.task.pin(c.Context(), f.against)
	defer release()
	model, done, err := storage.OpenScorer(c.Context(), path)
	if err != nil {
		return nil, err
	}
	defer done()
	defer model.Close()
	warnTrainingData(model, path, f.rows.Path.Full())
	if c.Flags().Changed("against") {
		if f.Against, done, err = storage.OpenScorer(c.Context(), f.against); err != nil {
			return nil, fmt.Errorf("--against: %w", err)
		}
		defer done()
		defer f.Against.Close()
	}
	if err := f.allowCode(model); err != nil {
		return nil, err
	}
	if f.task.cluster != "" {
		return f.evaluateOnCluster(c.Context(), path, model)
	}
	err = withInput(c, &f.rows.Path, &f.rows.store, func() error {
		return f.rows.read(func(r offline.Reader, in offline.Input) (err error) {
			if f.corpus != "" {
				f.Corpus = func(m *artifact.Model, items offline.Input) (*offline.Dataset, error) {
					items.Path = job.Location(f.corpus)
					return r.Open(c.Context(), m, items)
				}
			}
			result, err = evaluate.Run(c.Context(), r, model, in, f.Options)
			return err
		})
	})
	return result, err
}

// allowCode passes --allow-exec on to the models. Options that do not suit them are reported first, since the flag
// would not help.
func (f *evaluateFlags) allowCode(model *predict.Scorer) error {
	if _, err := f.Inputs(model, f.rows.Input); err != nil && hasCode(f.Models(model)) {
		return err
	}
	if f.Predictions != "" { // no model is run
		return nil
	}
	if err := f.code.apply(model); err != nil || f.Against == nil {
		return err
	}
	if err := f.code.apply(f.Against); err != nil {
		return fmt.Errorf("--against: %w", err)
	}
	return nil
}

func hasCode(models []*predict.Scorer) bool {
	return slices.ContainsFunc(models, func(m *predict.Scorer) bool { return m.Output == predict.Named })
}

// warnTrainingData tells a person at a terminal if a model is measured on the file that it has learned from.
func warnTrainingData(model *predict.Scorer, modelPath, dataPath string) {
	j, err := model.Stored.MadeBy()
	full, _ := filepath.Abs(dataPath)
	if err == nil && widthOf(os.Stderr) > 0 && j.Data.Train.Path.Full() == full && j.Data.Train.Where == "" {
		warnf("training_rows", "the model was trained on this data, so these metrics are too optimistic: "+
			"for those of held-out rows, run parley model show %s", access.Quoted(modelPath))
	}
}

func (f *evaluateFlags) evaluateOnCluster(ctx context.Context, path string, model *predict.Scorer) (*evaluate.Result, error) {
	inputs, err := f.Inputs(model, f.rows.Input)
	if err != nil {
		return nil, err
	}
	task := job.Task{Kind: "evaluate", AllowExec: f.code.allowExec, Device: f.code.device}
	task.Options, _ = json.Marshal(f.Options) // Inputs has rejected a threshold that is not finite
	var models []*artifact.Model
	for i, m := range f.Models(model) {
		models = append(models, m.Stored)
		task.Models = append(task.Models, offline.TaskModel(m.Stored, []string{path, f.against}[i], inputs[i]))
	}
	j, err := f.task.job(task, f.rows, "")
	if err != nil {
		return nil, err
	}
	text, err := f.task.runner().RunTask(ctx, j, models, nil, "")
	if err != nil {
		return nil, err
	}
	return evaluate.DecodeResult(text)
}

// shownRows is the maximum number of rows that are printed of a table.
const shownRows = 64

// printEvaluation writes the tables of a result.
func printEvaluation(out io.Writer, r *evaluate.Result) error {
	w := bufio.NewWriter(out)
	for i, t := range r.Tables() {
		if i > 0 {
			display.Fprintln(w)
		}
		columns := newTable(w)
		display.Fprintln(columns, t.Title)
		printCells(columns, t.Header)
		for _, row := range t.Rows[:min(len(t.Rows), shownRows)] {
			printCells(columns, row)
		}
		columns.Flush() // w keeps the error
		if more := len(t.Rows) - shownRows; more > 0 {
			display.Fprintf(w, "  and %d more: see --json\n", more)
		}
	}
	return w.Flush()
}

func printCells(w io.Writer, cells []string) {
	for _, cell := range cells {
		display.Fprintf(w, "\t%s", cell)
	}
	if len(cells) > 0 {
		display.Fprintln(w)
	}
}
