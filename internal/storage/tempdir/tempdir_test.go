package tempdir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"parley/internal/process/panics"
)

func TestOnlyAbandonedDirectoriesAreRemoved(t *testing.T) {
	parent := t.TempDir()
	foreign := panics.Must(os.MkdirTemp(parent, "parley-"))
	live := panics.Must(Make(parent, "parley-"))
	killed := panics.Must(Make(parent, "parley-"))
	if err := os.WriteFile(filepath.Join(killed, "rows"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	lock, _ := locks.LoadAndDelete(killed)
	lock.(*os.File).Close() // as the end of its process does

	Remove(panics.Must(Make(parent, "other-")))
	left := panics.Must(filepath.Glob(filepath.Join(parent, "*")))
	if want := slices.Sorted(slices.Values([]string{foreign, live})); !slices.Equal(left, want) {
		t.Errorf("%v are left, want %v", left, want)
	}
	Remove(live)
}
