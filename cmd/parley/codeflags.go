package main

import (
	"os"

	"github.com/spf13/cobra"

	"parley/internal/job"
	"parley/internal/report/display"
	"parley/predict"
)

// codeFlags say whether and where a command runs the code of the stored models that it opens.
type codeFlags struct {
	allowExec bool
	device    string
}

func (f *codeFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.device, "device", job.CPU, "where a PyTorch module computes: cpu, or cuda for a GPU")
	c.Flags().BoolVar(&f.allowExec, "allow-exec", false,
		"run the code that a custom model contains. It runs with your permissions, so give this only for models that you trust")
}

// apply passes the user's consent on to a model, and returns an error if the model needs it and it was not given. What
// the model's code prints goes to standard error. The caller closes the scorer.
func (f codeFlags) apply(scorer *predict.Scorer) error {
	if err := scorer.UseDevice(f.device); err != nil {
		return err
	}
	if f.allowExec {
		scorer.AllowExec()
	}
	scorer.OnPrint = printOfModel
	return scorer.CheckExec()
}

// printOfModel shows a line that a model's code has printed.
func printOfModel(line string) { display.Fprintf(os.Stderr, "model: %s\n", line) }
