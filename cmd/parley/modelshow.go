package main

import (
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/display"
	"parley/internal/report/effects"
	"parley/internal/report/explain"
)

func modelShowCommand() *cobra.Command {
	var asJSON bool
	var top int
	var page string
	c := &cobra.Command{Use: "show MODEL", Short: "Show a model's kind, metrics and largest weights",
		Args: exactArgs("MODEL"), ValidArgsFunction: completeArgs(directories),
		Long: `Show prints the kind, tensor shapes, metrics and hashes of a model. For a linear model it also
prints the largest weights (coefficients) with their feature names, or feature IDs if there are no
names. Positive weights, which favor the class or a larger value, come first, then negative weights.
For an additive model (model.gam) it ranks the features and pairs by importance instead. --html
draws the effect of each feature and pair of a linear or additive model.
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
		if m.IsLinear() {
			shown.Heaviest, err = explain.Heaviest(m, top)
		} else {
			_, err = artifact.Verify(m.Dir()) // nothing else would read its parameters
		}
		if err != nil {
			return err
		}
		if shown.Effects, err = showEffects(m, page, c.Flags().Changed("html")); err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, shown)
		}
		if err := printModel(m); err != nil || top == 0 {
			return err
		}
		if m.IsAdditive() {
			return printEffects(os.Stdout, shown.Effects[:min(len(shown.Effects), 2*top)])
		}
		return printHeaviest(os.Stdout, shown.Heaviest)
	}
	return c
}

// shownModel is what parley model show --json prints.
type shownModel struct {
	*artifact.Model
	Heaviest []explain.OutputWeights `json:"heaviest,omitempty"` // of a linear model, in the order of its classes
	Effects  []effects.Effect        `json:"effects,omitempty"`  // of an additive model, the most important first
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
		if _, err := display.Fprintf(w, "\n%s (bias %+.6g)\n", title, o.Bias); err != nil {
			return err
		}
		table := newTable(w)
		for _, weight := range slices.Concat(o.Positive, o.Negative) {
			display.Fprintf(table, "  %+.6g\t%s\n", weight.Weight, printable(weight.Feature))
		}
		if err := table.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// showEffects returns the ranked effects of an additive model, and nil for others. With draw it writes the
// page of a linear or additive model to a file.
func showEffects(m *artifact.Model, file string, draw bool) ([]effects.Effect, error) {
	if !draw && !m.IsAdditive() {
		return nil, nil
	}
	effects, err := effects.Read(m)
	if err == nil && draw {
		err = writeEffects(m, effects, file)
	}
	if err != nil || !m.IsAdditive() {
		return nil, err
	}
	return effects.Effects, nil
}

func writeEffects(m *artifact.Model, effects *effects.Model, file string) error {
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	return writePage(file, effects.Page("Effects of "+j.Name))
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
