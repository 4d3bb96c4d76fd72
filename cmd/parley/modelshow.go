package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/report/chart"
	"parley/internal/report/display"
	"parley/internal/report/effects"
	"parley/internal/report/explain"
	"parley/predict/recommend"
	"parley/predict/trees"
)

func modelShowCommand() *cobra.Command {
	var asJSON bool
	var top int
	var page string
	c := &cobra.Command{Use: "show MODEL", Short: "Show a model's kind, metrics and largest weights",
		Args: exactArgs("MODEL"), ValidArgsFunction: completeArgs(directories),
		Long: `Show prints the kind and metrics of a model, and into a pipe its tensor shapes and hashes too.
For a linear model it prints the largest weights (coefficients) with their feature names or IDs.
Positive weights, which favor the class or a larger value, come first, then negative weights.
For an additive model (model.gam) it ranks the features and pairs by importance instead. --html
draws the effect of each feature and pair of a linear or additive model.
For boosted trees, both rank the features by their share of the gain.
For als, both list the most popular items, each with those that are most similar to it.
MODEL is a job's output directory or its model subdirectory; either may be an s3:// URL.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, or model not found.`,
		Example: `  parley model show runs/a9a
  parley model show runs/a9a --top 50
  parley model show runs/claims --html claims.html
  parley model show runs/a9a --json`}
	c.Flags().IntVar(&top, "top", 10, "number of positive and of negative weights to show per class")
	c.Flags().BoolVar(&asJSON, "json", false, "print model.json with the largest weights")
	c.Flags().StringVar(&page, "html", "", "also write a self-contained page with a chart of each effect to this file")
	c.RunE = func(c *cobra.Command, args []string) error {
		if top < 0 {
			return usageErrorf("--top must be at least 0")
		}
		m, done, err := openModel(c.Context(), args[0])
		if err != nil {
			return err
		}
		defer done()
		shown := shownModel{Model: m}
		j, err := m.MadeBy()
		if err == nil { // the job of a later release may have unknown keys
			shown.ClassNames = artifact.ClassNames(j.Data.Label, m.Classes())
		}
		if err := shown.read(top, page, c.Flags().Changed("html")); err != nil {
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
	ClassNames  []string                `json:"class_names,omitempty"` // of the labels, where data.label has numbered them
	Heaviest    []explain.OutputWeights `json:"heaviest,omitempty"`    // of a linear model, in the order of its classes
	Effects     []effects.Effect        `json:"effects,omitempty"`     // of an additive model, the most important first
	Recommender *recommend.Summary      `json:"recommender,omitempty"`
	*trees.Summary
}

// read adds what the model has learned. With draw it also writes its page to a file.
func (m *shownModel) read(top int, file string, draw bool) (err error) {
	if m.IsLinear() {
		m.Heaviest, err = explain.Heaviest(m.Model, top)
	}
	if err != nil {
		return err
	}
	if m.Kind == "gbdt" {
		if m.Summary, err = trees.Summarize(m.Model); err != nil || !draw {
			return err
		}
		return m.writePage(file, "Trees of ", m.Summary.Parts())
	}
	if kind.Of(m.Kind).Recommends {
		if m.Recommender, err = recommend.Summarize(m.Model, top); err != nil || !draw {
			return err
		}
		return m.writePage(file, "Items of ", m.Recommender.Parts())
	}
	if !draw && !m.IsAdditive() {
		return nil
	}
	read, err := effects.Read(m.Model)
	if err == nil && m.IsAdditive() {
		m.Effects = read.Effects
	}
	if err != nil || !draw {
		return err
	}
	return m.writePage(file, "Effects of ", read.Parts())
}

func (m *shownModel) writePage(file, title string, parts []chart.HTML) error {
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	return writePage(file, chart.Page(title+j.Name, parts...))
}

// printOverview is for terminals. It begins with what the model is and how good it is.
func (m shownModel) printOverview(out io.Writer, j *job.Job, top, columns int) error {
	features := m.Columns
	if m.Summary != nil {
		features = int64(len(m.Importances))
	}
	classes := m.ClassNames
	if classes == nil {
		classes = m.Classes()
	}
	text := fmt.Sprintf("This is %s, with %d features.", describeModel(j), features)
	if m.Recommender != nil {
		text = fmt.Sprintf("This is %s.", describeModel(j))
	} else if m.TellsClasses() {
		text += " Its classes are " + someNames(classes) + "."
	} else if len(classes) == 2 {
		text += " The positive class is " + classes[1] + "."
	}
	if m.Threshold != nil {
		text += fmt.Sprintf(" The threshold is %v.", *m.Threshold)
	}
	display.Fprintf(out, "%s\n\n", display.Raw(wrap(display.Escape(text+describeHoldout(j)), "", columns)))
	err := errors.Join(printMetrics(out, &m.Metrics), m.printTop(out, top))
	display.Fprintf(out, "\nSHA-256 %s\nWritten by Parley %s. --json adds the job, the tensors and all hashes.\n", m.SHA256(), m.Parley)
	return err
}

// describeModel returns a phrase such as "a binary classifier (logistic) that predicts churned".
func describeModel(j *job.Job) string {
	m, name := &j.Model, j.Model.Kind
	if m.About().Recommends {
		return fmt.Sprintf("a recommender (%s) for the users in %q and the items in %q", name, j.Data.User, j.Data.Item)
	}
	if !m.About().Supervised() {
		return fmt.Sprintf("a model of %d topics (%s)", m.Topics, name)
	}
	if m.Basis.Effects() != 0 {
		name += ", additive"
	}
	nouns := map[objective.LabelType]string{objective.TwoClasses: "binary classifier", objective.Classes: "multiclass classifier"}
	text := fmt.Sprintf("a %s (%s)", cmp.Or(nouns[m.RowLoss().Labels], "regression model"), name)
	l := j.Data.Label
	if l == nil || l.Column == "" {
		return text
	}
	text += " that predicts " + l.Column
	if l.Above != nil {
		text += fmt.Sprintf(" > %v", *l.Above)
	} else if len(l.Map) == 2 {
		values := slices.Sorted(maps.Keys(l.Map))
		text += fmt.Sprintf(" (%s is %v, %s is %v)", values[0], l.Map[values[0]], values[1], l.Map[values[1]])
	}
	return text
}

// describeHoldout returns a space and a sentence about the rows on which a model is measured, or "".
func describeHoldout(j *job.Job) string {
	switch d := &j.Data; {
	case d.Test != nil || j.IsStream() || j.Model.About().HasTopics():
		return ""
	case d.Holdout == 0 && j.Model.About().Recommends:
		return " No events were held out (data.holdout), so there are no metrics."
	case d.Holdout == 0:
		return " No rows were held out (data.holdout), so expect worse metrics on new rows."
	case d.Split == nil:
		return fmt.Sprintf(" A random %.3g%% of the rows were held out to measure it.", 100*d.Holdout)
	case d.Fold == 0 && d.Split.Time != "":
		return fmt.Sprintf(" The latest %.3g%% of the rows, by %s, were held out.", 100*d.Holdout, d.Split.Time)
	}
	return fmt.Sprintf(" %.3g%% of the rows were held out, by %s.", 100*j.Data.Holdout, j.Data.Split.Column())
}

// printTop prints the most important effects or the largest weights.
func (m shownModel) printTop(out io.Writer, top int) error {
	if top == 0 {
		return nil
	}
	if m.Summary != nil {
		return printTrees(out, m.Summary, 2*top)
	}
	if m.Recommender != nil {
		return printRecommender(out, m.Recommender)
	}
	if m.IsAdditive() {
		return printEffects(out, m.Effects[:min(len(m.Effects), 2*top)])
	}
	return printHeaviest(out, m.Heaviest)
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

// printHeaviest prints the largest weights of each output.
func printHeaviest(w io.Writer, outputs []explain.OutputWeights) error {
	for _, o := range outputs {
		title := "heaviest weights"
		if o.Class != "" {
			title += " of class " + printable(o.Class)
		}
		table := newTable(w)
		display.Fprintf(table, "\n%s (bias %+.6g)\n", title, o.Bias)
		for _, weight := range slices.Concat(o.Positive, o.Negative) {
			display.Fprintf(table, "  %+.6g\t%s\n", weight.Weight, printable(weight.Feature))
		}
		if err := table.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// printTrees prints the size of a forest, and its most important features.
func printTrees(w io.Writer, s *trees.Summary, top int) error {
	table := newTable(w)
	display.Fprintf(table, "\ntrees: %d, leaves: %d, greatest depth: %d\n", s.Trees, s.Leaves, s.Depth)
	display.Fprintf(table, "\nimportance (share of the gain, splits)\n")
	for _, f := range s.Importances[:min(len(s.Importances), top)] {
		display.Fprintf(table, "  %5.1f%%\t%d\t%s\n", 100*f.Share, f.Splits, printable(f.Feature))
	}
	return table.Flush()
}

// printRecommender prints the sizes and settings of a model of events, and its most popular items.
func printRecommender(w io.Writer, s *recommend.Summary) error {
	var facts []string
	for _, f := range s.Facts() {
		facts = append(facts, f.Name+": "+f.Value)
	}
	table := newTable(w)
	display.Fprintf(table, "\n%s\n\nmost popular items\n", strings.Join(facts, ", "))
	header, rows := s.Table()
	printCells(table, header)
	for _, row := range rows {
		printCells(table, row)
	}
	return table.Flush()
}

// printEffects prints features and pairs with their importance.
func printEffects(w io.Writer, effects []effects.Effect) error {
	table := newTable(w)
	display.Fprintf(table, "\nimportance (mean absolute effect)\n")
	for _, e := range effects {
		display.Fprintf(table, "  %.4g\t%s\t%s\n", e.Importance, e.Type, printable(e.Name))
	}
	return table.Flush()
}
