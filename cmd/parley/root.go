package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/linalg"
)

// rootCommand returns the tree of all commands.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "Train machine-learning models on data that is too large for one process",
		Long: `Parley trains machine-learning models on data that is too large for one process. A job file
describes the data and the model. The job runs in this process, or with --cluster on a cluster of
agents. The trained model is bit-identical on any number of nodes.

Exit codes: 0 success; 1 the job or another operation failed; 2 usage error, or an invalid job file
or invalid data detected before training; 3 cluster unreachable; 4 a model fails
--require; 130 interrupted by Ctrl-C or SIGTERM.`,
		Example: `  parley train experiments/a9a/job.yaml
  parley train experiments/a9a/job.yaml run.epochs=1 --servers 3 --trainers 2
  parley dev --nodes 3
  parley train experiments/a9a/job.yaml --cluster 127.0.0.1:7700`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.Help()
			}
			return unknownCommand(c, args[0])
		},
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			c.Annotations = map[string]string{argsAccepted: "yes"}
			if err := linalg.CheckKernels(); err != nil {
				return exit(exitUsage, err)
			}
			return storeTokenFlag(c)
		},
	}
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return usageErrorf("%w%s (see %s --help)", err, jobKeyHint(c, err), c.CommandPath())
	})
	root.AddCommand(trainCommand(), resumeCommand(), tuneCommand(), agentCommand(), healthCommand(), statusCommand(),
		coordinatorsCommand(), jobsCommand(), waitCommand(), backupCommand(), restoreCommand(), runsCommand(),
		predictCommand(), evaluateCommand(), serveCommand(), transformCommand(), topicsCommand(), similarCommand(),
		modelCommand(), benchCommand(), jobCommand(), dataCommand(), devCommand(), keysCommand(), tokenCommand(),
		loginCommand(), logoutCommand(), completionCommand(), manCommand(), versionCommand())
	defaultToNoArgs(root)
	root.SetHelpCommand(helpCommand())
	return root
}

// defaultToNoArgs makes the commands that declare no positional arguments reject them, and complete none.
func defaultToNoArgs(c *cobra.Command) {
	if c.Args == nil {
		c.Args, c.ValidArgsFunction = exactArgs(), completeArgs()
	}
	for _, sub := range c.Commands() {
		defaultToNoArgs(sub)
	}
}

// commandGroup returns a command that only has subcommands.
func commandGroup(use, short, example string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Example: example, Args: cobra.ArbitraryArgs}
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return usageErrorf("%s requires a subcommand: see %s --help", c.CommandPath(), c.CommandPath())
		}
		return unknownCommand(c, args[0])
	}
	c.AddCommand(commands...)
	return c
}

func unknownCommand(c *cobra.Command, name string) error {
	hint := ""
	c.SuggestionsMinimumDistance = 2
	for _, near := range c.SuggestionsFor(name) {
		if strings.HasPrefix(name, near[:1]) {
			hint = "did you mean " + near + "? "
		}
	}
	return usageErrorf("unknown command %q: %ssee %s --help", name, hint, c.CommandPath())
}

// exactArgs requires exactly the named positional arguments.
func exactArgs(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) == len(names) {
			return nil
		}
		if len(names) == 0 {
			return fmt.Errorf("unexpected argument %q: this command takes no arguments", args[0])
		}
		return fmt.Errorf("expected %s (%d given)", strings.Join(names, " and "), len(args))
	}
}

// atLeastOneArg requires at least one positional argument, which what describes.
func atLeastOneArg(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return errors.New("expected " + what)
		}
		return nil
	}
}

// argsAccepted is the annotation of a command whose arguments and flags cobra has accepted. Later errors are not usage
// errors.
const argsAccepted = "ran"

// dataCommand is the group of commands that look at data without training.
func dataCommand() *cobra.Command {
	return commandGroup("data", "Profile, validate and convert data",
		"  parley data profile train.csv.gz --job > job.yaml\n  parley data check job.yaml --json\n  parley data convert train.csv train.parquet",
		dataProfileCommand(), dataCheckCommand(), dataConvertCommand())
}
