package process

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestTutorial(t *testing.T) { runPage(t, "tutorial.md", 10) }

func TestRecommendationsPage(t *testing.T) { runPage(t, "recommendations.md", 2) }

func TestLossesPage(t *testing.T) { runPage(t, "losses.md", 4) }

// TestReadme runs the bash blocks of README.md, and the first of them twice. The commands
// that install, test or need Docker are in sh blocks, which are not run.
func TestReadme(t *testing.T) {
	longTest(t)
	// The binary of the tests stands in for go run, which would compile the command again.
	goRun := regexp.MustCompile(`go run (-trimpath )?\./cmd/parley `)
	page := goRun.ReplaceAllString(readFile(t, "../../README.md"), "parley ")
	steps := pageSteps(t, page, 5)
	s := newTutorialShell(t)
	// The commands write beside their inputs, so they run on a copy of those.
	s.run(`mkdir -p ~/clone/experiments/a9a ~/clone/examples
cp experiments/a9a/job.yaml experiments/a9a/*.zst ~/clone/experiments/a9a
cp -r examples/churn ~/clone/examples
cp -r docs ~/clone
cd ~/clone
`)
	s.runSteps(append([][]string{steps[0]}, steps...))
}

// runPage runs the bash blocks of a page of the manual in order.
func runPage(t *testing.T, page string, leastSteps int) {
	longTest(t)
	steps := pageSteps(t, readFile(t, "../../docs/guides/"+page), leastSteps)
	newTutorialShell(t).runSteps(steps)
}

// pageSteps returns the matches of tutorialStep in a page: each bash block, and the text
// block after it, which is its expected standard output.
func pageSteps(t *testing.T, page string, least int) [][]string {
	steps := tutorialStep.FindAllStringSubmatch(page, -1)
	if len(steps) < least {
		t.Fatalf("found only %d bash blocks", len(steps))
	}
	return steps
}

// runSteps runs the steps in order, checks their output, and stops the servers that they started.
func (s *tutorialShell) runSteps(steps [][]string) {
	t := s.t
	for _, step := range steps {
		script, want := step[1], step[2]
		if want == "" {
			t.Fatalf("no expected output follows:\n%s", script)
		}
		var got string
		if ready := tutorialServer(script); ready != nil {
			got = s.startServer(script, ready)
		} else {
			got = s.run(script)
		}
		if line := missingLine(got, s.withRealAddresses(want)); line != "" {
			t.Errorf("the output of\n%slacks the line %q:\n%s", script, line, got)
		}
	}
	s.stopServers()
}

var (
	tutorialStep    = regexp.MustCompile("(?s)```bash\n(.*?)```\n(?:\n```text\n(.*?)```)?")
	loopbackAddress = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	httpAddress     = regexp.MustCompile(`(?:--http |http://)(127\.0\.0\.1:\d+)`)
	lastNodePID     = regexp.MustCompile(`(?s).*pid (\d+)`)
)

// tutorialServer returns the pattern of what a script prints when it is ready, if it runs
// until Ctrl-C, and otherwise nil.
func tutorialServer(script string) *regexp.Regexp {
	switch {
	case strings.HasPrefix(script, "parley serve "):
		return regexp.MustCompile(`"ready":true.*\n`)
	case strings.HasPrefix(script, "parley dev "):
		return regexp.MustCompile(`http://.*\n`)
	}
	return nil
}

// missingLine returns the first line of want that got lacks, in order, or "" if it has all.
// The amount of white space is ignored, and "..." matches any text within a line.
func missingLine(got, want string) string {
	lines := strings.Split(got, "\n")
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	for line := range strings.Lines(want) {
		if line = squeeze(line); line == "" || line == "..." {
			continue
		}
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*") + "$")
		for len(lines) > 0 && !pattern.MatchString(squeeze(lines[0])) {
			lines = lines[1:]
		}
		if len(lines) == 0 {
			return line
		}
		lines = lines[1:]
	}
	return ""
}

// tutorialShell stands in for the reader's terminals. Servers listen on free ports instead
// of those in the text.
type tutorialShell struct {
	t         *testing.T
	home      *place
	dir       string            // the working directory, which carries over between scripts
	env       []string          // added to the environment
	addresses map[string]string // from an address in the text to the real one
	servers   []*background
}

func newTutorialShell(t *testing.T) *tutorialShell {
	for _, tool := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	home, bin := newPlace(t), t.TempDir()
	if err := os.Symlink(parley(t).Path, bin+"/parley"); err != nil {
		t.Fatal(err)
	}
	return &tutorialShell{t: t, home: home, dir: "../..", addresses: map[string]string{}, env: []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + home.dir, "XDG_CONFIG_HOME=" + home.path(".config"),
		"TMPDIR=" + home.tmp, "no_proxy=*", "PID=",
	}}
}

func (s *tutorialShell) start(script string) *background {
	own := parley(s.t)
	c := exec.Command("bash", "-euo", "pipefail", "-c", script)
	c.Dir, c.Env, c.SysProcAttr = s.dir, append(own.Env, s.env...), own.SysProcAttr
	return startCommand(s.t, c)
}

// run runs a script that must succeed, and returns its standard output.
func (s *tutorialShell) run(script string) string {
	o := waitFor(s.t, s.start(s.withRealAddresses(script)+`printf %s "$PWD" > ~/pwd`), patience)
	if o.code != 0 {
		s.t.Fatalf("exit code %d of\n%s%s", o.code, script, o.stderr)
	}
	s.dir = s.home.read("pwd")
	return o.stdout
}

// startServer starts a command on free ports, and returns its standard output once that
// matches ready. If it prints process ids, the last one becomes $PID.
func (s *tutorialShell) startServer(script string, ready *regexp.Regexp) string {
	documented := loopbackAddress.FindString(script)
	if documented == "" {
		s.t.Fatalf("there is no address to replace by a free port in:\n%s", script)
	}
	b := s.start("exec " + loopbackAddress.ReplaceAllString(script, "127.0.0.1:0"))
	s.servers = append(s.servers, b)
	for deadline := time.After(time.Minute); !ready.MatchString(b.out.String()); {
		select {
		case <-b.done:
			s.t.Fatalf("%sexited:\n%s", script, b.errOut.String())
		case <-deadline:
			s.t.Fatalf("%sis not ready after a minute:\n%s", script, b.errOut.String())
		case <-time.After(20 * time.Millisecond):
		}
	}
	out := b.out.String()
	s.addresses[documented] = loopbackAddress.FindString(out)
	// parley dev has a second address, for HTTP, which it prints as a URL.
	flag, url := httpAddress.FindStringSubmatch(script), httpAddress.FindStringSubmatch(out)
	if flag != nil && url != nil {
		s.addresses[flag[1]] = url[1]
	}
	if pid := lastNodePID.FindStringSubmatch(out); pid != nil {
		s.env = append(s.env, "PID="+pid[1])
	}
	return out
}

func (s *tutorialShell) withRealAddresses(text string) string {
	return loopbackAddress.ReplaceAllStringFunc(text, func(documented string) string {
		address, ok := s.addresses[documented]
		if !ok {
			s.t.Fatalf("the tutorial has started no server at %s", documented)
		}
		return address
	})
}

// stopServers presses Ctrl-C in the terminal of each server.
func (s *tutorialShell) stopServers() {
	for _, b := range s.servers {
		if err := b.cmd.Process.Signal(os.Interrupt); err != nil {
			s.t.Error(err)
		}
		if o := waitFor(s.t, b, patience); o.code != 0 {
			s.t.Errorf("exit code %d after Ctrl-C:\n%s", o.code, o.stderr)
		}
	}
}
