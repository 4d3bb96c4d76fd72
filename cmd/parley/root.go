package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/node/exit"
)

// rootCommand returns the tree of all commands.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "Train machine-learning models on data that is too large for one process",
		Long: `Parley trains machine-learning models on data that is too large for one process. Give it a data
file and the column to predict, or a job file. The job runs in this process, with --hosts on
machines that ssh reaches, or with --cluster on a cluster of agents or under a scheduler. The trained
model is bit-identical on any number of nodes.

Exit codes: 0 success; 1 the job or another operation failed; 2 usage error, or an invalid job file
or invalid data detected before training; 3 cluster unreachable; 4 a model fails
--require; 130 interrupted by Ctrl-C or SIGTERM.`,
		Example: `  parley train customers.csv --label churned
  parley model show runs/customers
  parley predict runs/customers new.csv
  parley train job.yaml run.epochs=1 --cluster 127.0.0.1:7700`,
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
				return exit.With(exit.Usage, err)
			}
			if cluster := c.Flag("cluster"); cluster != nil {
				_ = cluster.Value.Set(clusterOf(c)) // a string takes any value
			}
			return storeTokenFlag(c)
		},
	}
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		// The subcommand is misspelled, and the flag probably belongs to it. Report the subcommand, not the flag.
		if c.HasSubCommands() && c.Flags().NArg() > 0 {
			return unknownCommand(c, c.Flags().Arg(0))
		}
		return exit.Usagef("%w%s (see %s --help)", err, jobKeyHint(c, err), c.CommandPath())
	})
	addCommands(root)
	defaultToNoArgs(root)
	root.SetHelpCommand(helpCommand())
	root.SetHelpFunc(fittedHelp(root.HelpFunc()))
	return root
}

// The help lists commands in the order in which they are added.
func init() { cobra.EnableCommandSorting = false }

// addCommands adds all commands, grouped by task.
func addCommands(root *cobra.Command) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = title
		}
		root.AddCommand(commands...)
	}
	group("Train a model", trainCommand(), dataCommand(), tuneCommand(), resumeCommand(), runsCommand())
	group("Use a model", predictCommand(), recommendCommand(), evaluateCommand(), modelCommand(), serveCommand())
	group("Use a topic model", topicsCommand(), transformCommand(), similarCommand())
	group("Work with a cluster", devCommand(), statusCommand(), jobsCommand(), jobCommand(), waitCommand(), loginCommand(), logoutCommand())
	group("Operate a cluster", agentCommand(), healthCommand(), coordinatorsCommand(), keysCommand(), tokenCommand(),
		backupCommand(), restoreCommand())
	root.AddCommand(benchCommand(), completionCommand(), pipeCommand(), repeatCommand(), memberCommand(),
		versionCommand())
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

// userCommands returns a command and its descendants, except the hidden ones.
func userCommands(c *cobra.Command) (all []*cobra.Command) {
	if c.Hidden {
		return nil
	}
	all = append(all, c)
	for _, below := range c.Commands() {
		all = append(all, userCommands(below)...)
	}
	return all
}

// commandGroup returns a command that only has subcommands.
func commandGroup(use, short, example string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Example: example, Args: cobra.ArbitraryArgs}
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return exit.Usagef("%s requires a subcommand: see %s --help", c.CommandPath(), c.CommandPath())
		}
		return unknownCommand(c, args[0])
	}
	c.AddCommand(commands...)
	return c
}

// commandSynonyms maps the verbs of other tools to commands.
var commandSynonyms = map[string]string{
	"score": "parley predict (a score for each row) or parley evaluate (metrics)",
	"infer": "parley predict", "test": "parley evaluate", "fit": "parley train", "run": "parley train",
	"inspect": "parley model show", "explain": "parley model show",
}

func unknownCommand(c *cobra.Command, name string) error {
	hint := ""
	c.SuggestionsMinimumDistance = 2
	for _, near := range c.SuggestionsFor(name) {
		if strings.HasPrefix(name, near[:1]) {
			hint = "did you mean " + near + "? "
		}
	}
	var elsewhere []string
	for _, other := range userCommands(c.Root()) {
		if other.Name() == name {
			elsewhere = append(elsewhere, other.CommandPath())
		}
	}
	if meant := cmp.Or(commandSynonyms[name], strings.Join(elsewhere, " or ")); meant != "" {
		hint = "did you mean " + meant + "? "
	}
	return exit.Usagef("unknown command %q: %ssee %s --help", name, hint, c.CommandPath())
}

// exactArgs requires exactly the named positional arguments.
func exactArgs(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) == len(names) {
			return refuseEmptyArg(args, strings.Join(names, " and "))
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
		return refuseEmptyArg(args, what)
	}
}

// refuseEmptyArg refuses what a script passes for a variable that a failed command has left empty. As a job ID it would
// stand for any job, and as a path for the working directory.
func refuseEmptyArg(args []string, expected string) error {
	if i := slices.Index(args, ""); i >= 0 {
		return fmt.Errorf("argument %d is empty: expected %s", i+1, expected)
	}
	return nil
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
