package process

import (
	"regexp"
	"strings"
	"testing"
)

// command is what the reference says of a command.
type command struct {
	hasJSON   bool
	exitCodes []string
}

// commands holds the commands without subcommands, by names such as "parley job show".
type commands map[string]command

var (
	listedExitCode = regexp.MustCompile("(?m)^- `(\\d+)` ")
	listedJSONFlag = regexp.MustCompile(`(?m)^ +--json\b`)
)

// documentedCommands reads the reference of the commands, which a test of cmd/parley holds to their help.
func documentedCommands(t *testing.T) commands {
	t.Helper()
	all := commands{}
	for section := range strings.SplitSeq(readFile(t, "../../docs/reference/cli.md"), "\n## ") {
		name, text, _ := strings.Cut(section, "\n")
		if !strings.HasPrefix(name, "parley ") {
			continue
		}
		c := command{hasJSON: listedJSONFlag.MatchString(text)}
		for _, match := range listedExitCode.FindAllStringSubmatch(text, -1) {
			c.exitCodes = append(c.exitCodes, match[1])
		}
		all[name] = c
	}
	if train := all["parley train"]; len(all) < 30 || !train.hasJSON || len(train.exitCodes) == 0 {
		t.Fatalf("the reference was not understood: %+v", all)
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
