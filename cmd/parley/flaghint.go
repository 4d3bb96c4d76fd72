package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/job"
)

// jobKeyHint returns the end of the message for an unknown flag that probably means a job key, as --lr
// does. It is "" for other errors, and for commands that take no job keys.
func jobKeyHint(c *cobra.Command, err error) string {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) || unknown.GetSpecifiedShortnames() != "" || !strings.Contains(c.Use, "key=") {
		return ""
	}
	if name := unknown.GetSpecifiedName(); (name == "target" || name == "y") && c.Flag("label") != nil {
		return "; did you mean --label?"
	}
	if unknown.GetSpecifiedName() == "time-limit" {
		return "; only parley train has it"
	}
	hint := job.Suggest(unknown.GetSpecifiedName())
	if hint == "" {
		return ""
	}
	return "; job settings are given as key=value: " + hint
}
