package main

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/report/display"
	"parley/node/exit"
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
			return exit.With(exit.Usage, err)
		}
		if len(rest) > 0 {
			return unknownCommand(about, rest[0])
		}
		about.InitDefaultHelpFlag()
		return about.Help()
	}
	return c
}

var (
	// softBreak is a line break within a paragraph.
	softBreak = regexp.MustCompile(`(?m)^(\S.*\n)+\S`)
	// firstColumn is the name of a command or a flag, with the spaces up to its description.
	firstColumn = regexp.MustCompile(`^ +\S.*?  +|^ *`)
)

// fittedHelp returns a help function that wraps the text of plain to the width of a terminal.
func fittedHelp(plain func(*cobra.Command, []string)) func(*cobra.Command, []string) {
	return func(c *cobra.Command, args []string) {
		shortenSwitches(c)
		columns := min(terminalWidth(), 100)
		if columns == 0 {
			plain(c, args)
			return
		}
		about := softBreak.ReplaceAllStringFunc(cmp.Or(c.Long, c.Short), strings.NewReplacer("\n", " ").Replace)
		for line := range strings.Lines(about + "\n\n" + c.UsageString()) {
			if !strings.Contains(c.Example+"\n", line) {
				line = wrap(line, strings.Repeat(" ", len(firstColumn.FindString(line))), columns)
			}
			display.Printf("%s", display.Raw(line))
		}
	}
}

// shortenSwitches makes the help of a command list a boolean flag as --json, instead of --json[=true|false].
// pflag adds that suffix for values with the method IsBoolFlag, which the wrapper hides.
func shortenSwitches(c *cobra.Command) {
	shorten := func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = struct{ pflag.Value }{f.Value}
		}
	}
	c.LocalFlags().VisitAll(shorten)
	c.InheritedFlags().VisitAll(shorten)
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
