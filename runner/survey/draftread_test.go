package survey

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/job"
)

// TestPathsAreNoNotation: the names of documents are not taken for numbers that could not be read.
func TestPathsAreNoNotation(t *testing.T) {
	dir := t.TempDir()
	for i := range 40 {
		name := filepath.Join(dir, fmt.Sprintf("%d-%d", 1+i%7, 100+i))
		if err := os.WriteFile(name, []byte("These are some words of a document.\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	s, err := new(Profiler).Profile(t.Context(), datashard.Source{Path: job.Location(dir), Format: job.Documents}, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	d := &jobDraft{survey: s, given: new(job.Job)}
	for i := range s.Columns {
		d.inputs = append(d.inputs, &s.Columns[i])
	}
	if notes := strings.Join((&noteWriter{draft: d}).unreadNotations(), " "); notes != "" {
		t.Error(notes)
	}
}
