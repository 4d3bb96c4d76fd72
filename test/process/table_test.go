package process

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"
)

// onTerminal runs a command whose standard output is a terminal of 80 columns, and checks that no line is wider.
func (p *place) onTerminal(line string) string {
	p.t.Helper()
	screen, terminal := openTerminal(p.t)
	c := parley(p.t, strings.Fields(line)...)
	c.Dir, c.Stdout = p.dir, terminal
	err := c.Start()
	terminal.Close()
	shown, _ := io.ReadAll(screen) // which ends with an error when the command has ended
	if err != nil || c.Wait() != nil {
		p.t.Fatalf("%s has failed: %v", line, err)
	}
	for shownLine := range strings.Lines(string(shown)) {
		if utf8.RuneCountInString(strings.TrimSpace(shownLine)) > 80 {
			p.t.Errorf("%s: the terminal breaks %q", line, shownLine)
		}
	}
	return strings.ReplaceAll(string(shown), "\r\n", "\n")
}

func TestTablesAreEscapedOnTerminal(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	const name = "\x1b[2J\u009bforged"
	p.write("log.csv", "user,item\na,x\nb,"+name+"\nb,x\n")
	p.write("job.yaml", "{data: {train: log.csv, user: user, item: item}, model: {kind: als, rank: 1, l2: 1, alpha: 1}, output: out}")
	p.ok("train", "job.yaml")
	for _, line := range []string{"recommend out", "recommend out --json"} {
		checkEscaped(t, line, p.onTerminal(line))
	}
	if got := p.ok("recommend", "out"); !strings.Contains(got, name) {
		t.Errorf("a pipe must get the ids as they are, but got %q", got)
	}
}

func TestModelOverview(t *testing.T) {
	t.Parallel()
	p := placeWithTable(t)
	p.trainReport("rows.csv", "--label", "bought", "--model", "hinge")
	out := p.onTerminal("model show runs/rows")
	const want = "This is a binary classifier (hinge) that predicts bought, ...\n...positive class is yes. A random 20% ...\ntrain holdout"
	if line := missingLine(out, want); line != "" {
		t.Errorf("no line %q in\n%s", line, out)
	}
}
