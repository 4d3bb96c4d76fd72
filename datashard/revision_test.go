package datashard

import (
	"os"
	"path/filepath"
	"testing"

	"parley/internal/job"
)

func TestRevisionCoversTheFilesBesideTheRows(t *testing.T) {
	dir := write(t, "rows.txt", "1\n1\n1\n1 1 1\n", "vocab.txt", "word\n", "labels.txt", "a\n")
	source := Source{Path: job.Location(filepath.Join(dir, "rows.txt")), Format: "uci-bow",
		Vocab: job.Location(filepath.Join(dir, "vocab.txt")), Labels: job.Location(filepath.Join(dir, "labels.txt"))}
	stamp := func() string {
		r, err := RevisionOf(t.Context(), source, nil)
		if err != nil {
			t.Fatal(err)
		}
		return r.Stamp
	}
	for _, path := range []string{source.Vocab.Full(), source.Labels.Full()} {
		before := stamp()
		if err := os.WriteFile(path, []byte("another\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		if stamp() == before {
			t.Errorf("a change of %s leaves the stamp %q", filepath.Base(path), before)
		}
	}
}
