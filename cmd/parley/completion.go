package main

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/node/exit"
)

// shells maps each supported shell to the generator of its script.
var shells = map[string]func(root *cobra.Command, out io.Writer) error{
	"bash":       func(root *cobra.Command, out io.Writer) error { return root.GenBashCompletionV2(out, true) },
	"fish":       func(root *cobra.Command, out io.Writer) error { return root.GenFishCompletion(out, true) },
	"powershell": func(root *cobra.Command, out io.Writer) error { return root.GenPowerShellCompletionWithDesc(out) },
	"zsh":        func(root *cobra.Command, out io.Writer) error { return root.GenZshCompletion(out) },
}

func completionCommand() *cobra.Command {
	names := slices.Sorted(maps.Keys(shells))
	c := &cobra.Command{
		Use:   "completion SHELL",
		Short: "Generate a shell completion script",
		Long: `Completion prints a completion script for bash (requires the bash-completion package), fish,
powershell or zsh. Besides commands, flags and files, it completes job IDs, with their state and
name, and job keys after a job file. Job IDs come from the cluster given by --cluster, or from the
agent at 127.0.0.1:7700. If no agent responds within a second, no IDs are suggested.

Exit codes: 0 success; 2 usage error.`,
		Example: `  source <(parley completion bash)
  parley completion bash > /etc/bash_completion.d/parley
  parley completion zsh > "${fpath[1]}/_parley"
  parley completion fish > ~/.config/fish/completions/parley.fish`,
		Args:      exactArgs("SHELL"),
		ValidArgs: names,
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		write := shells[args[0]]
		if write == nil {
			return exit.Usagef("unknown shell %q: choose one of %s", args[0], strings.Join(names, ", "))
		}
		return write(c.Root(), c.OutOrStdout())
	}
	return c
}
