package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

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
	commands := userCommands(root)[1:]
	for _, c := range commands {
		if !c.HasSubCommands() {
			fmt.Fprintf(&b, "| [`%s`](#%s) | %s |\n", c.CommandPath(), strings.ReplaceAll(c.CommandPath(), " ", "-"), c.Short)
		}
	}
	b.WriteString("\n## Exit codes\n\n| code | meaning |\n| --- | --- |\n")
	for _, code := range codes {
		fmt.Fprintf(&b, "| %s | %s |\n", code.number, code.meaning)
	}
	b.WriteString("\nThe section of a command has more exact meanings. Any command can be interrupted.\n")
	for _, c := range commands {
		if !c.HasSubCommands() {
			describeCommand(&b, c)
		}
	}
	return b.String()
}

func describeCommand(b *strings.Builder, c *cobra.Command) {
	text, codes := helpOf(c)
	fmt.Fprintf(b, "\n## %s\n\n```\n%s\n```\n\n%s.\n\n%s\n\n", c.CommandPath(), c.UseLine(), c.Short, text)
	shortenSwitches(c)
	if flags := c.LocalFlags().FlagUsagesWrapped(120); flags != "" {
		fmt.Fprintf(b, "Flags:\n\n```\n%s```\n\n", flags)
	}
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
	return pages.ReplaceAllString(manpage.Markdown(text), "[$2](../$1$2)"), codes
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
