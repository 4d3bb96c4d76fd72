package main

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/coordinator"
	"parley/node/access"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner"
)

// Shell completions for paths.
var (
	anyFile     = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	directories = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
	jobFiles    = cobra.FixedCompletions([]string{"yaml", "yml", "json"}, cobra.ShellCompDirectiveFilterFileExt)
)

// oneOf completes one of a fixed set of words.
func oneOf(words ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
}

// someOf completes a comma-separated list of words.
func someOf(words ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, typed string) (found []cobra.Completion, _ cobra.ShellCompDirective) {
		before := typed[:strings.LastIndexByte(typed, ',')+1]
		for _, word := range words {
			if !slices.Contains(strings.Split(before, ","), word) {
				found = append(found, before+word)
			}
		}
		return found, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
}

// completeArgs completes each positional argument with its own function, and nothing after the last.
func completeArgs(each ...cobra.CompletionFunc) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) >= len(each) {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return each[len(args)](c, args, typed)
	}
}

// completesFlags is false in a process that runs many commands, since cobra keeps each flag with a completion forever.
var completesFlags = true

// completeFlag registers the completion of a flag's value.
func completeFlag(c *cobra.Command, flag string, propose cobra.CompletionFunc) {
	if !completesFlags {
		return
	}
	if err := c.RegisterFlagCompletionFunc(flag, propose); err != nil {
		panic("parley: " + err.Error()) // there is no such flag
	}
}

// completeJobs completes the IDs of the jobs on --cluster whose phase matches.
func completeJobs(wanted func(phase string) bool) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, _ string) (found []cobra.Completion, _ cobra.ShellCompDirective) {
		for _, j := range quickStatus(c, clusterOf(c)).GetJobs() {
			if wanted(j.GetPhase()) && !slices.Contains(args, j.GetJob()) {
				found = append(found, cobra.CompletionWithDesc(j.GetJob(), j.GetPhase()+", "+j.GetName()))
			}
		}
		return found, cobra.ShellCompDirectiveNoFileComp
	}
}

func anyPhase(string) bool        { return true }
func isRunning(phase string) bool { return !hasEnded(phase) }
func isDone(phase string) bool    { return phase == string(coordinator.Done) }

// completeOutputs completes directories or, with --cluster, the IDs of resumable jobs.
func completeOutputs(c *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if c.Flag("cluster").Value.String() == "" {
		return directories(c, args, typed)
	}
	ids, directive := completeJobs(runner.IsResumable)(c, args, typed)
	if !slices.ContainsFunc(ids, func(id string) bool { return strings.HasPrefix(id, typed) }) {
		return directories(c, args, typed)
	}
	return ids, directive
}

// completeNodes completes the addresses of the nodes in the usual cluster.
func completeNodes(c *cobra.Command, _ []string, _ string) (found []cobra.Completion, _ cobra.ShellCompDirective) {
	for _, m := range quickStatus(c, usualCluster()).GetMembers() {
		found = append(found, cobra.CompletionWithDesc(m.GetBind(), strings.Join(m.GetRoles(), ", ")))
	}
	return found, cobra.ShellCompDirectiveNoFileComp
}

// completionTimeout is how long shell completion waits for a cluster.
const completionTimeout = time.Second

// quickStatus returns a cluster's status, or nil if it does not arrive within completionTimeout.
func quickStatus(c *cobra.Command, address string) *parleyv1.StatusReply {
	ctx, cancel := context.WithTimeout(c.Context(), completionTimeout)
	defer cancel()
	cl, err := access.Connect(ctx, address)
	if err != nil {
		return nil
	}
	defer cl.Close()
	s, err := cl.Status(ctx, "")
	if err != nil {
		return nil
	}
	return s
}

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
