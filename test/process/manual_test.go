package process

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/process/panics"
)

// command is what the manual page of a command says.
type command struct {
	hasJSON   bool
	exitCodes []string
}

// commands holds the commands without subcommands, by names such as "parley job show".
type commands map[string]command

var manExitCode = regexp.MustCompile(`\.TP\n\\fB(\d+)\\fP\n`)

// documentedCommands reads the manual pages that the binary writes.
func documentedCommands(t *testing.T) commands {
	t.Helper()
	p, all := newPlace(t), commands{}
	p.ok("man", ".")
	for _, file := range panics.Must(filepath.Glob(p.path("*.1"))) {
		stem := strings.TrimSuffix(file, ".1")
		if subcommands, _ := filepath.Glob(stem + "-*.1"); len(subcommands) > 0 {
			continue
		}
		page := readFile(t, file)
		c := command{hasJSON: strings.Contains(page, `\fB\-\-json\fP`)}
		for _, match := range manExitCode.FindAllStringSubmatch(page, -1) {
			c.exitCodes = append(c.exitCodes, match[1])
		}
		all[strings.ReplaceAll(filepath.Base(stem), "-", " ")] = c
	}
	if train := all["parley train"]; len(all) < 30 || !train.hasJSON || len(train.exitCodes) == 0 {
		t.Fatalf("the manual pages were not understood: %+v", all)
	}
	return all
}

// nameOf returns the name of the command that some arguments run. If there is none, it returns the whole line.
func (all commands) nameOf(args []string) string {
	name := "parley"
	for _, arg := range args {
		name += " " + arg
		if _, found := all[name]; found {
			break
		}
	}
	return name
}
