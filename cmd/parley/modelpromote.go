package main

import (
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/job"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/rollback"
)

// promoteResult is what parley model promote --json prints.
type promoteResult struct {
	Version  int    `json:"version"`
	SHA256   string `json:"model_sha256"`
	Identity string `json:"model_identity"`
}

func modelPromoteCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "promote MODEL OUTPUT",
		Short: "Publish a model as the next version of an output",
		Long: `Promote copies a model into an output as its next version, and makes it the current one, so that
parley serve --watch loads it. It checks no requirements. The model may be the output's rejected one.
Any other must have the task of the current version: the same label, and for a binary classifier the
same classes. Its kind and its features may differ.

No version is deleted, so parley model rollback undoes it. Repeating the command adds no second version.

Exit codes: 0 success; 1 the model is corrupt, or the output is unavailable; 2 usage error, model not
found, another task, or a job is running with this output.`,
		Example: `  parley model promote models/delay/rejected models/delay
  parley model promote runs/backfill s3://bucket/models/delay`,
		Args:              exactArgs("MODEL", "OUTPUT"),
		ValidArgsFunction: completeArgs(directories, directories),
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		p := rollback.Promotion{Model: absolutePath(args[0]), Output: absolutePath(args[1])}
		p.Warn = warner("stream_continuation")
		p.Remote = storage.Remote()
		defer p.Remote.Close()
		version, model, err := rollback.Promote(c.Context(), p)
		switch {
		case err != nil:
			return err
		case asJSON:
			return printJSON(os.Stdout, promoteResult{version, model.SHA256(), model.Identity()})
		}
		display.Printf("%s is published as version %d; SHA-256 %s\n", job.Location(args[0]), version, model.SHA256())
		return nil
	}
	return c
}

// absolutePath returns the absolute path or the URL of a directory, without a slash at its end.
func absolutePath(path string) string { return strings.TrimRight(access.SharedPath(path), "/") }
