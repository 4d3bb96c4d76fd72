package main

import (
	"errors"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/node/exit"
	"parley/predict"
)

// verifyResult is what parley model verify --json prints.
type verifyResult struct {
	Model  string `json:"model"`
	Whole  bool   `json:"whole"`
	SHA256 string `json:"model_sha256,omitempty"`
	Cause  string `json:"cause,omitempty"` // why the model is corrupt
}

func modelCommand() *cobra.Command {
	var asJSON bool
	verify := &cobra.Command{Use: "verify MODEL", Short: "Verify the checksums of a model's files",
		Args: exactArgs("MODEL"), ValidArgsFunction: completeArgs(directories),
		Long: `Verify compares the SHA-256 of each file of a model with the checksum in model.json, and lists every
file that is modified or missing.

Exit codes: 0 the model is intact; 1 it is corrupt; 2 usage error, or model not found.`,
		Example: "  parley model verify runs/a9a"}
	verify.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	verify.RunE = func(c *cobra.Command, args []string) error {
		dir, done, err := storage.LocalModel(c.Context(), args[0])
		if err != nil {
			return err
		}
		defer done()
		m, err := artifact.Verify(dir)
		if param.KindOf(err) == param.Corrupt {
			if asJSON {
				err = errors.Join(err, printJSON(os.Stdout, verifyResult{Model: args[0], Cause: err.Error()}))
			}
			return exit.With(exit.Failed, err)
		}
		switch {
		case err != nil:
			return err
		case asJSON:
			return printJSON(os.Stdout, verifyResult{Model: args[0], Whole: true, SHA256: m.SHA256()})
		}
		display.Printf("%s is whole; SHA-256 %s\n", m.Dir(), m.SHA256())
		return nil
	}
	return commandGroup("model", "Inspect, verify and export models, and manage their versions",
		"  parley model show runs/a9a\n  parley model verify runs/a9a\n  parley model export runs/a9a --to csv --out a9a.csv",
		modelShowCommand(), modelSummaryCommand(), verify, modelExportCommand(),
		modelVersionsCommand(), modelRollbackCommand(), modelPromoteCommand())
}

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
