package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var manRequest = regexp.MustCompile(`^\.(nh|TH|SH|PP|TP|RS|RE|EX|EE)\b`)

// TestManPages: every command has a page with its flags, and no line of a help is taken for
// a request of man(7), which would drop it.
func TestManPages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := run(t.Context(), []string{"man", dir}); err != nil {
		t.Fatal(err)
	}
	for _, c := range commandsOf(t) {
		page := readFile(t, filepath.Join(dir, manName(c)+".1"))
		for line := range strings.Lines(page) {
			if (line[0] == '.' || line[0] == '\'') && !manRequest.MatchString(line) {
				t.Errorf("%s: %q is not a request", c.CommandPath(), line)
			}
		}
	}
	agent := readFile(t, filepath.Join(dir, "parley-agent.1"))
	for _, want := range []string{
		"parley\\-agent \\- Run a cluster node until it is stopped\n",
		".TP\n\\fB\\-\\-max\\-jobs\\fP=4\nmaximum number of concurrent jobs on a coordinator, without endless streams; further jobs are queued. ",
		".EX\n{\"ready\":true,",
		".TP\n\\fB2\\fP\nusage error, address or data directory already in use, or the cluster to join has a different label\n",
		".SH SEE ALSO\n\\fBparley(1)\\fP\n",
	} {
		if !strings.Contains(agent, want) {
			t.Errorf("the page of parley agent has no %q:\n%s", want, agent)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "parley-man.1")); err == nil {
		t.Error("a hidden command has a page")
	}
}
