package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/process/panics"
)

// TestWarningsHaveDocumentedCodes covers the warnings that commands give outside of a job's report.
func TestWarningsHaveDocumentedCodes(t *testing.T) {
	call := regexp.MustCompile(`\b(?:warnf|warner|Warningf)\("([^"]*)"`)
	reference := readFile(t, "../../docs/reference/warnings.md")
	for _, dir := range []string{".", "../../runner", "../../node/upload"} {
		calls := 0
		for _, file := range panics.Must(filepath.Glob(dir + "/*.go")) {
			for _, match := range call.FindAllStringSubmatch(readFile(t, file), -1) {
				calls++
				if !strings.Contains(reference, "`"+match[1]+"`") {
					t.Errorf("%s: %q is not a code of docs/reference/warnings.md", file, match[1])
				}
			}
		}
		if calls == 0 {
			t.Errorf("found no warning in %s", dir)
		}
	}
}
