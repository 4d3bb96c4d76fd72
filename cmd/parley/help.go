package main

import (
	"github.com/spf13/cobra"
)

func helpCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "help [COMMAND ...]",
		Short: "Show the description, flags and examples of a command",
		Long: `Help describes a command. COMMAND --help shows the same text.

Exit codes: 0 success; 2 unknown command.`,
		Example: `  parley help train
  parley help job show`,
		ValidArgsFunction: completeCommands,
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		about, rest, err := c.Root().Find(args)
		if err != nil {
			return exit(exitUsage, err)
		}
		if len(rest) > 0 {
			return unknownCommand(about, rest[0])
		}
		about.InitDefaultHelpFlag()
		return about.Help()
	}
	return c
}

// completeCommands completes the next word of a command's name.
func completeCommands(c *cobra.Command, args []string, _ string) (found []cobra.Completion, _ cobra.ShellCompDirective) {
	about, rest, err := c.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	for _, below := range about.Commands() {
		if below.IsAvailableCommand() {
			found = append(found, cobra.CompletionWithDesc(below.Name(), below.Short))
		}
	}
	return found, cobra.ShellCompDirectiveNoFileComp
}
