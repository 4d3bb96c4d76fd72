package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/internal/job"
)

// TestExamples: the help of every command has an example of it, and what stands
// there are command lines that parley takes.
func TestExamples(t *testing.T) {
	t.Parallel()
	jobFile := exampleJob(t)
	for _, c := range commandsOf(t) {
		own := false
		for line := range strings.Lines(c.Example) {
			for _, words := range commandLines(line) {
				of := checkExample(t, jobFile, c.CommandPath(), words)
				own = own || strings.HasPrefix(of+" ", c.CommandPath()+" ")
			}
		}
		if !own {
			t.Errorf("%s has no example of itself:\n%s", c.CommandPath(), c.Example)
		}
	}
}

// TestDocumented: parley takes the command lines that the documentation shows.
func TestDocumented(t *testing.T) {
	t.Parallel()
	jobFile, n := exampleJob(t), 0
	for _, pattern := range []string{
		"README.md", "docs/*.md", "docs/guides/*.md", "docs/operations/*.md", "docs/reference/*.md",
		"experiments/*/*.md",
	} {
		files, err := filepath.Glob("../../" + pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if filepath.Base(file) == "cli.md" { // TestExamples has seen them
				continue
			}
			for line := range strings.Lines(strings.ReplaceAll(readFile(t, file), "\\\n", "")) {
				line, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "$ "), " #")
				for _, words := range commandLines(line) {
					checkExample(t, jobFile, file, words)
					n++
				}
			}
		}
	}
	if n < 30 {
		t.Errorf("%d command lines", n)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// commandsOf returns all commands of users.
func commandsOf(t *testing.T) []*cobra.Command {
	t.Helper()
	root := rootCommand()
	root.InitDefaultHelpCmd()
	all := userCommands(root)
	if len(all) < 30 {
		t.Fatalf("%d commands", len(all))
	}
	return all
}

// checkExample checks a command line of a help or a file, and returns the command.
func checkExample(t *testing.T, jobFile, from string, words []string) string {
	t.Helper()
	root := rootCommand() // flags of an example do not stay for the next one
	root.InitDefaultHelpCmd()
	c, args, err := root.Find(words)
	if err == nil {
		err = c.ParseFlags(args)
	}
	if err == nil {
		err = c.ValidateArgs(c.Flags().Args())
	}
	if err == nil && c.HasSubCommands() && c.HasParent() {
		t.Errorf("%s: %q names no command", from, words)
	}
	if args = c.Flags().Args(); err == nil && slices.Contains([]string{"parley train", "parley data check"}, c.CommandPath()) {
		if _, err = job.Load(jobFile, args[1:]); err != nil { // some keys are only for tables
			_, err = job.Load(jobFile, append([]string{"data.train.path=train.csv", "data.label=y"}, args[1:]...))
		}
		if c.Flags().Changed("label") || c.Flags().Changed("model") {
			_, err = job.Given(args[1:])
		}
	}
	if err != nil {
		t.Errorf("%s: %q: %v", from, words, err)
	}
	return c.CommandPath()
}

var shellWords = regexp.MustCompile(`'[^']*'|"[^"]*"|&&|[|>()]|[^\s'"|>()]+`)

// commandLines returns the arguments of what is parley in a line for a shell.
func commandLines(line string) (all [][]string) {
	var words []string
	end := func() {
		if len(words) > 0 && words[0] == "parley" {
			all = append(all, words[1:])
		}
		words = nil
	}
	file := false // that something is redirected to
	for _, word := range shellWords.FindAllString(strings.ReplaceAll(line, "2>&1", ""), -1) {
		switch {
		case strings.Contains("&&|()", word):
			end()
		case word == ">":
			file = true
		case file:
			file = false
		case word[0] == '"': // it may end with a quoted literal, as in "where=day<'2026-03-04'"
			words = append(words, strings.Trim(word, `"`))
		default:
			words = append(words, strings.Trim(word, `'"`))
		}
	}
	end()
	return all
}

// exampleJob writes the job file to which the job keys of examples are applied.
func exampleJob(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "job.yaml")
	const text = "{data: {train: {path: train.svm}}, model: {kind: logistic}, run: {epochs: 2, batch: 8}, output: out}"
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}
