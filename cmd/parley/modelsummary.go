package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact/inference"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/node/exit"
)

func modelSummaryCommand() *cobra.Command {
	var asJSON, robust bool
	var confidence float64
	c := &cobra.Command{Use: "summary MODEL", Short: "Show coefficients with standard errors and confidence intervals",
		Args: exactArgs("MODEL"), ValidArgsFunction: completeArgs(directories),
		Long: `Summary prints the coefficient table of a model that was trained with model.inference: estimates in
the units of the data, standard errors, z tests, confidence intervals, and odds or rate ratios. The
deviance, the null deviance, the dispersion and AIC follow. A category is compared with the reference
level of its feature. MODEL is a job's output directory or its model subdirectory; either may be an
s3:// URL.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or trained without
model.inference.`,
		Example: `  parley model summary runs/claims
  parley model summary runs/claims --robust --confidence 0.99
  parley model summary runs/claims --json`}
	c.Flags().BoolVar(&asJSON, "json", false, "print the table as JSON")
	c.Flags().BoolVar(&robust, "robust", false, "use robust standard errors (the sandwich estimator HC0); the default for overdispersed counts")
	c.Flags().Float64Var(&confidence, "confidence", 0.95, "confidence level of the intervals")
	c.RunE = func(c *cobra.Command, args []string) error {
		if !(confidence > 0 && confidence < 1) {
			return exit.Usagef("--confidence must be between 0 and 1, such as 0.95")
		}
		m, done, err := storage.OpenModel(c.Context(), args[0])
		if err != nil {
			return err
		}
		defer done()
		table, err := inference.Read(m)
		if param.KindOf(err) == param.Corrupt {
			return exit.With(exit.Failed, err)
		} else if err != nil {
			return err
		}
		if !c.Flags().Changed("robust") {
			robust = table.Overdispersion > 0
		}
		s := table.Summary(m.Kind, confidence, robust)
		if asJSON {
			return printJSON(os.Stdout, s)
		}
		if err := printCoefficients(os.Stdout, s); err != nil {
			return err
		}
		return printFitStatistics(os.Stdout, s)
	}
	return c
}

func printCoefficients(out io.Writer, s *inference.Summary) error {
	level, stdError := fmt.Sprintf("%.6g%%", 100*s.Confidence), "std error"
	if s.Robust {
		stdError = "robust std error"
	}
	w := newTable(out)
	display.Fprintf(w, "name\testimate\t%s\tz\tp\t%s low\t%s high", stdError, level, level)
	if ratio := s.RatioName(); ratio != "" {
		display.Fprintf(w, "\t%s\t%s low\t%s high", ratio, level, level)
	}
	for _, c := range s.Coefficients {
		display.Fprintf(w, "\n%s\t%.6g\t%.4g\t%s\t%s\t%.6g\t%.6g",
			display.Printable(cmp.Or(c.Of, c.Name)), c.Estimate, c.StdError, digits(c.Z, 3), digits(c.P, 2), c.Low, c.High)
		if s.RatioName() != "" {
			display.Fprintf(w, "\t%s\t%s\t%s", digits(c.Ratio, 5), digits(c.RatioLow, 5), digits(c.RatioHigh, 5))
		}
	}
	display.Fprintf(w, "\n\n")
	return w.Flush()
}

func printFitStatistics(out io.Writer, s *inference.Summary) error {
	w := newTable(out)
	display.Fprintf(w, "kind\t%s\nrows\t%d\n", s.Kind, s.Rows)
	display.Fprintf(w, "deviance\t%.8g on %d degrees of freedom\nnull deviance\t%.8g on %d\n", s.Deviance, s.Freedom, s.NullDeviance, s.Rows-1)
	display.Fprintf(w, "dispersion\t%.6g\nAIC\t%s\n", s.Dispersion, digits(s.AIC, 8))
	if s.Overdispersion > 0 {
		display.Fprintf(w, "overdispersion\t%.3g times the Poisson variance, so only robust standard errors are valid\n", s.Overdispersion)
	}
	if len(s.References) > 0 {
		display.Fprintf(w, "reference levels\t%s\n", someNames(s.References))
	}
	if len(s.Omitted) > 0 {
		display.Fprintf(w, "omitted\t%s: constant, or collinear with other columns\n", someNames(s.Omitted))
	}
	if s.L2 > 0 {
		display.Fprintf(w, "l2\t%g: estimates are shrunk towards 0, so tests and intervals are approximate\n", s.L2)
	}
	return w.Flush()
}

func someNames(names []string) string {
	const shown = 20
	text := display.Printable(strings.Join(names[:min(len(names), shown)], ", "))
	if len(names) > shown {
		text += fmt.Sprintf(" and %d more", len(names)-shown)
	}
	return text
}
