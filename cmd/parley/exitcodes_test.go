package main

import (
	"strings"
	"testing"

	"parley/node/exit"
)

// TestUsageCodes: whatever cobra finds wrong is usage, and the message names the
// command to ask for help.
func TestUsageCodes(t *testing.T) {
	t.Parallel()
	for _, c := range commandsOf(t) {
		path := strings.Fields(c.CommandPath())[1:]
		lines := [][]string{append(path[:len(path):len(path)], "--no-such-flag")}
		for n := range 5 {
			args := strings.Fields("a b c d e")[:n]
			if c.HasSubCommands() && n > 0 || !c.HasSubCommands() && c.ValidateArgs(args) != nil {
				lines = append(lines, append(path[:len(path):len(path)], args...))
			}
		}
		for _, line := range lines {
			if err := run(t.Context(), line); exit.Code(err) != exit.Usage || !strings.Contains(err.Error(), "see parley") {
				t.Errorf("%q: exit code %d, %v", line, exit.Code(err), err)
			}
		}
	}
}
