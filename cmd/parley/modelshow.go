package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/report/display"
	"parley/node/exit"
	"parley/predict/view"
)

func modelShowCommand() *cobra.Command {
	var asJSON bool
	var top int
	var page, data, encoding string
	c := &cobra.Command{Use: "show MODEL", Short: "Show a model's kind, metrics and largest weights",
		Args: exactArgs("MODEL"), ValidArgsFunction: completeArgs(directories),
		Long: `Show prints the kind and metrics of a model, and into a pipe its tensor shapes and hashes too.
For a linear model it prints the largest weights (coefficients) with their feature names or IDs.
Positive weights, which favor the class or a larger value, come first, then negative weights.
For an additive model (model.gam) it ranks the features and pairs by importance instead. --html
draws the effect of each feature and pair of a linear or additive model.
For boosted trees, both rank the features by their share of the gain. With --data, the page
also has a SHAP summary and dependence plots, which show the values of a sample of those rows.
For a custom model, both list its code, inputs, tables and outputs, without running it.
For als, both list the most popular items, each with those that are most similar to it.
MODEL is a job's output directory or its model subdirectory; either may be an s3:// URL.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, or model not found.`,
		Example: `  parley model show runs/a9a
  parley model show runs/a9a --top 50
  parley model show runs/claims --html claims.html
  parley model show runs/a9a --json`}
	c.Flags().IntVar(&top, "top", 10, "number of positive and of negative weights to show per class")
	c.Flags().BoolVar(&asJSON, "json", false, "print model.json with the largest weights")
	c.Flags().StringVar(&page, "html", "", "also write a self-contained page with the metrics and charts to this file")
	c.Flags().StringVar(&data, "data", "", "for --html of boosted trees: the rows whose SHAP values are drawn")
	encodingFlag(c, &encoding)
	c.RunE = func(c *cobra.Command, args []string) error {
		if top < 0 {
			return exit.Usagef("--top must be at least 0")
		}
		draw := c.Flags().Changed("html")
		if data != "" && !draw {
			return exit.Usagef("--data is only for the page: add --html FILE")
		}
		m, done, err := storage.OpenModel(c.Context(), args[0])
		if err != nil {
			return err
		}
		defer done()
		shown := shownModel{Model: m}
		j, err := m.MadeBy()
		if err == nil { // the job of a later release may have unknown keys
			shown.ClassNames = artifact.ClassNames(j.Data.Label, m.Classes())
		}
		shown.Learned, err = view.Of(m.Kind).Read(m, top, draw)
		if err == nil && draw {
			err = shown.writePage(c, page, data, encoding)
		}
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, shown)
		}
		if j != nil && terminalWidth() > 0 {
			return shown.printOverview(os.Stdout, j, top, terminalWidth())
		}
		if err := printModel(m); err != nil {
			return err
		}
		if j != nil && j.Refitted != nil {
			display.Printf("\n%s\n", refitSentence)
		}
		if len(shown.ClassNames) == 2 && !m.TellsClasses() {
			display.Printf("\nThe positive class is %s.\n", shown.ClassNames[1])
		}
		return shown.printTop(os.Stdout, top)
	}
	return c
}

// shownModel is what parley model show --json prints.
type shownModel struct {
	*artifact.Model
	ClassNames []string `json:"class_names,omitempty"` // of the labels, where data.label has numbered them
	view.Learned
}

// describe says what the model is, and on which rows it was measured.
func (m shownModel) describe(j *job.Job) string {
	words := view.Of(m.Kind).Words(j, nil)
	classes := m.ClassNames
	if classes == nil {
		classes = m.Classes()
	}
	text := fmt.Sprintf("This is %s, with %d features.", words.Model, cmp.Or(m.Learned.Features, m.Columns))
	if !j.Model.About().HasFeatures() {
		text = fmt.Sprintf("This is %s.", words.Model)
	} else if m.TellsClasses() {
		text += " Its classes are " + someNames(classes) + "."
	} else if len(classes) == 2 {
		text += " The positive class is " + classes[1] + "."
	}
	if m.Threshold != nil {
		text += fmt.Sprintf(" The threshold is %v.", *m.Threshold)
	}
	return text + m.describeWindow() + describeHoldout(j, words)
}

// describeWindow returns a space and a sentence about the partitions of the training data, or "". Only the report
// beside the model knows them.
func (m shownModel) describeWindow() string {
	report, err := artifact.ReadReport(m.Dir()) // that of a version
	if err != nil {
		report, err = artifact.ReadReport(filepath.Dir(m.Dir()))
	}
	if err != nil || report.Window == nil || report.ModelSHA256 != m.SHA256() {
		return ""
	}
	return fmt.Sprintf(" Its data is that of %s.", report.Window)
}

// printOverview is for terminals. It begins with what the model is and how good it is.
func (m shownModel) printOverview(out io.Writer, j *job.Job, top, columns int) error {
	display.Fprintf(out, "%s\n\n", display.Raw(wrap(display.Escape(m.describe(j)), "", columns)))
	err := errors.Join(printMetrics(out, &m.Metrics), m.printTop(out, top))
	display.Fprintf(out, "\nSHA-256 %s\nWritten by Parley %s. --json adds the job, the tensors and all hashes.\n", m.SHA256(), m.Parley)
	return err
}

// refitSentence says what the metrics of a job with data.refit mean.
const refitSentence = "The holdout metrics are those of a first fit. The model was then trained again on all rows (data.refit)."

// describeHoldout returns a space and sentences about the rows on which a model is measured, or "".
func describeHoldout(j *job.Job, words view.Words) string {
	if j.Refitted != nil || j.Data.Refits() {
		first := *j
		if first.Data.Refit, first.Refitted = false, nil; j.Refitted != nil {
			first.Data.Holdout, first.Data.Fold = j.Refitted.Holdout, j.Refitted.Fold
		}
		return describeHoldout(&first, words) + " " + refitSentence
	}
	switch d := &j.Data; {
	case d.Test != nil || j.IsStream() || words.NoHoldout == "":
		return ""
	case d.Holdout == 0:
		return " " + words.NoHoldout
	case d.Split == nil:
		return fmt.Sprintf(" A random %.3g%% of the rows were held out to measure it.", 100*d.Holdout)
	case d.Fold == 0 && d.Split.Time != "":
		return fmt.Sprintf(" The latest %.3g%% of the rows, by %s, were held out.", 100*d.Holdout, d.Split.Time)
	case d.Split.Copies != nil:
		return fmt.Sprintf(" %.3g%% of the rows were held out, each with all its copies.", 100*d.Holdout)
	}
	return fmt.Sprintf(" %.3g%% of the rows were held out, by %s.", 100*j.Data.Holdout, j.Data.Split.Column())
}

// printTop prints the tables of what the model has learned, unless top is 0.
func (m shownModel) printTop(out io.Writer, top int) error {
	if top == 0 {
		return nil
	}
	for _, lines := range m.Learned.Tables {
		table := newTable(out)
		display.Fprintf(table, "%s", display.Raw(lines.String()))
		if err := table.Flush(); err != nil {
			return err
		}
	}
	if width := widthOf(os.Stdout); m.Units != "" && width > 0 { // scripts read the tables from a pipe
		display.Fprintf(out, "\n%s\n", display.Raw(strings.TrimSpace(wrap(display.Printable(m.Units), "", width))))
	}
	return nil
}

func printModel(m *artifact.Model) error {
	w := newTable(os.Stdout)
	display.Fprintf(w, "model\t%s\nkind\t%s\ncolumns\t%d\n", m.Dir(), m.Kind, m.Columns)
	if m.ZeroBased {
		display.Fprintf(w, "feature ids\tfrom 0\n")
	}
	if m.TellsClasses() {
		display.Fprintf(w, "labels\t%s\n", strings.Join(m.Classes(), ", "))
	} else if len(m.LabelNames) == 2 {
		display.Fprintf(w, "labels\tnegative %s, positive %s\n", m.LabelNames[0], m.LabelNames[1])
	} else if len(m.Labels) == 2 {
		display.Fprintf(w, "labels\tnegative %s, positive %s\n", m.Class(0, 2), m.Class(1, 2))
	}
	if m.Threshold != nil {
		display.Fprintf(w, "threshold\t%v, above which the class is positive\n", *m.Threshold)
	}
	if m.LabelOffset != 0 {
		display.Fprintf(w, "label offset\t%v, added to each prediction\n", m.LabelOffset)
	}
	for _, t := range m.Tensors {
		display.Fprintf(w, "tensor\t%s %s %v\n", t.Name, t.DType, t.Shape)
	}
	display.Fprintf(w, "parameters\tSHA-256 %s\ndata\tSHA-256 %s\nplan\tSHA-256 %s\nkernels\t%s\nparley\t%s\n",
		m.SHA256(), m.DataSHA256, m.PlanSHA256, m.Kernels, m.Parley)
	if err := w.Flush(); err != nil {
		return err
	}
	display.Println()
	return printMetrics(os.Stdout, &m.Metrics)
}
