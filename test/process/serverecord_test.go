package process

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// recordOf stops a server, and returns the lines of its record after checking that each is whole.
func recordOf(t *testing.T, server *agentProcess, dir string) (lines []string) {
	t.Helper()
	server.signal(t, syscall.SIGTERM)
	if o := waitFor(t, server.background, patience); o.code != exitDone {
		t.Fatalf("%+v", o)
	}
	names, _ := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	for _, name := range names {
		text, _ := os.ReadFile(name)
		for line := range strings.Lines(string(text)) {
			if !json.Valid([]byte(line)) || !strings.HasSuffix(line, "\n") {
				t.Fatalf("%s has the line %q", name, line)
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// TestRecordOnAFullDisk: requests go on, each row is either written or counted, and recording resumes.
func TestRecordOnAFullDisk(t *testing.T) {
	t.Parallel()
	p, small := newPlace(t), t.TempDir()
	homes, _ := filepath.Abs("../../model/testdata/homes")
	p.write("file", "")
	if o := p.run("serve", homes, "--record", "file/record"); o.code != exitUsage || !strings.Contains(o.stderr,
		"--record") {
		t.Errorf("an unusable directory: %+v", o)
	}
	smallDisk(t, small, "256k")
	filler := filepath.Join(small, "filler")
	if err := os.WriteFile(filler, make([]byte, 200<<10), 0o600); err != nil {
		t.Fatal(err)
	}
	server := p.serve(homes, "--record", small)
	counter := func(name string) int {
		page, _ := getFrom(t, server, "/metrics")
		n, _ := strconv.Atoi(regexp.MustCompile(`\nparley_serve_record_` + name + ` (\d+)`).FindStringSubmatch(page)[1])
		return n
	}
	const dropped = `dropped_lines_total{reason="write_failed"}`
	invoke(t, server, 200, strings.Repeat("100,Oslo\n", 1000), "Content-Type", "text/csv")
	eventually(t, "all rows are counted", func() bool { return counter("lines_total")+counter(dropped) == 1000 })
	kept := counter("lines_total")
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	invoke(t, server, 200, strings.Repeat("100,Bergen\n", 100), "Content-Type", "text/csv")
	if lines := recordOf(t, server, small); kept == 0 || kept == 1000 || len(lines) != kept+100 {
		t.Errorf("%d lines on the full disk, and %d in the end", kept, len(lines))
	}
}
