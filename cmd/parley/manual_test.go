package main

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parley/manpage"
)

var update = flag.Bool("update", false, "write docs/reference/cli.md anew")

// matches compares a text with that of a file, or writes it there with -update.
func matches(t *testing.T, file, text string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(readFile(t, file), text); diff != "" {
		t.Errorf("%s is not current; if the change is right, write it by: go test ./cmd/parley -run %s -update\n%s", file, t.Name(), diff)
	}
}

// TestManual: docs/reference/cli.md says what the commands say of themselves.
func TestManual(t *testing.T) {
	t.Parallel()
	matches(t, "../../docs/reference/cli.md", manual(rootCommand()))
}

// manual writes the manual of the commands as Markdown.
func manual(root *cobra.Command) string {
	root.InitDefaultHelpCmd()
	text, codes := helpOf(root)
	var b strings.Builder
	fmt.Fprintf(&b, "# The command line\n\n%s\n\n`parley help COMMAND` shows the same text. This page is written from it: `go test ./cmd/parley -run TestManual -update`.\n\n| command | |\n| --- | --- |\n", text)
	commands := slices.DeleteFunc(userCommands(root), (*cobra.Command).HasSubCommands)
	for _, c := range commands {
		shortenSwitches(c)
		fmt.Fprintf(&b, "| [`%s`](#%s) | %s |\n", c.CommandPath(), strings.ReplaceAll(c.CommandPath(), " ", "-"), c.Short)
	}
	b.WriteString("\n## Exit codes\n\n| code | meaning |\n| --- | --- |\n")
	for _, code := range codes {
		fmt.Fprintf(&b, "| %s | %s |\n", code.number, code.meaning)
	}
	b.WriteString("\nThe section of a command has more exact meanings. Any command can be interrupted.\n")
	shared := sharedFlags(commands)
	b.WriteString("\n## Shared flags\n\nThe section of a command says which of these it takes.\n\n")
	fmt.Fprintf(&b, "```\n%s```\n\n%s\n", usageOf(slices.Collect(maps.Values(shared))...), markdownOf(clusterHelp))
	for _, c := range commands {
		describeCommand(&b, c, shared)
	}
	return b.String()
}

// minSharing is the number of commands that must have a flag for the page to describe it only once.
// For fewer, following the link would cost the reader more than it saves.
const minSharing = 3

// sharedFlags returns, by name, the flags that many commands describe alike. If a name has several
// descriptions, the most frequent one is shared. --json stays with each command, where test/process looks for it.
func sharedFlags(commands []*cobra.Command) map[string]*pflag.Flag {
	shared := map[string]*pflag.Flag{}
	counts := map[string]int{} // of each description
	for _, c := range commands {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			usage := usageOf(f)
			counts[usage]++
			if f.Hidden || f.Name == "json" || counts[usage] < minSharing {
				return
			}
			if other := shared[f.Name]; other == nil || counts[usage] > counts[usageOf(other)] {
				shared[f.Name] = f
			}
		})
	}
	return shared
}

// usageOf describes flags as a help does, sorted by name.
func usageOf(flags ...*pflag.Flag) string {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, f := range flags {
		set.AddFlag(f)
	}
	return set.FlagUsagesWrapped(120)
}

// describeFlags describes the flags of a command, but only names those that are shared.
func describeFlags(b *strings.Builder, c *cobra.Command, shared map[string]*pflag.Flag) {
	var own []*pflag.Flag
	var names []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if other := shared[f.Name]; other != nil && usageOf(other) == usageOf(f) {
			names = append(names, "`--"+f.Name+"`")
		} else {
			own = append(own, f)
		}
	})
	if usage := usageOf(own...); usage != "" {
		fmt.Fprintf(b, "Flags:\n\n```\n%s```\n\n", usage)
	}
	if len(names) > 0 {
		fmt.Fprintf(b, "[Shared flags](#shared-flags): %s.\n\n", strings.Join(names, ", "))
	}
}

func describeCommand(b *strings.Builder, c *cobra.Command, shared map[string]*pflag.Flag) {
	text, codes := helpOf(c)
	text = strings.Replace(text, "\n\n"+markdownOf(clusterHelp), "", 1) // it follows the shared flags
	fmt.Fprintf(b, "\n## %s\n\n```\n%s\n```\n\n%s.\n\n%s\n\n", c.CommandPath(), c.UseLine(), c.Short, text)
	describeFlags(b, c, shared)
	fmt.Fprintf(b, "Examples:\n\n```\n%s\n```\n\nExit codes:\n\n", manpage.Unindent(c.Example))
	for _, code := range codes {
		fmt.Fprintf(b, "- `%s` %s\n", code.number, code.meaning)
	}
}

// pages are what a help says of other pages beside docs/reference/cli.md.
var pages = regexp.MustCompile(`\bdocs/(\w+/)?([\w-]+\.md)`)

// helpOf returns what a command does, as Markdown, and what its exit codes mean.
func helpOf(c *cobra.Command) (text string, codes []exitMeaning) {
	text, codes = splitHelp(c)
	return markdownOf(text), codes
}

// markdownOf converts a part of a help to Markdown, with links to the pages that it names.
func markdownOf(help string) string {
	return pages.ReplaceAllString(manpage.Markdown(help), "[$2](../$1$2)")
}

// exitMeaning is one exit code in the help of a command.
type exitMeaning struct{ number, meaning string }

var exitCodes = regexp.MustCompile(`(?s)\n\nExit codes: (.*)\.$`)

// splitHelp separates the list of exit codes from the rest of a command's help.
func splitHelp(c *cobra.Command) (text string, codes []exitMeaning) {
	text = c.Long
	if found := exitCodes.FindStringSubmatchIndex(text); found != nil {
		for part := range strings.SplitSeq(strings.ReplaceAll(text[found[2]:found[3]], "\n", " "), "; ") {
			number, meaning, _ := strings.Cut(part, " ")
			codes = append(codes, exitMeaning{number, meaning})
		}
		text = text[:found[0]]
	}
	return text, codes
}
