package main

import (
	"os"

	"github.com/spf13/cobra"

	"parley/internal/report/display"
	"parley/predict"
)

// allowExec is the flag --allow-exec of a command that opens stored models.
type allowExec bool

func (a *allowExec) add(c *cobra.Command) {
	c.Flags().BoolVar((*bool)(a), "allow-exec", false,
		"run the code that a custom model contains. It runs with your permissions, so give this only for models that you trust")
}

// apply passes the user's consent on to a model, and returns an error if the model needs it and it was not given. What
// the model's code prints goes to standard error. The caller closes the scorer.
func (a allowExec) apply(scorer *predict.Scorer) error {
	if a {
		scorer.AllowExec()
	}
	scorer.OnPrint = printOfModel
	return scorer.CheckExec()
}

// printOfModel shows a line that a model's code has printed.
func printOfModel(line string) { display.Fprintf(os.Stderr, "model: %s\n", line) }
