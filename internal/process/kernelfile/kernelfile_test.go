package kernelfile

import (
	"os"
	"path/filepath"
	"testing"
)

// A file that stays open is read from its start each time, and one that was missing is found later.
func TestRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "memory.max")
	if got := Read(path); got != "" {
		t.Errorf("a missing file has %q", got)
	}
	for _, want := range []string{"1048576\n", "max\n"} {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := Read(path); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
