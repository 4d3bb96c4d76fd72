package filelock

import (
	"errors"
	"os"
	"testing"
)

func TestWhichLocksExcludeEachOther(t *testing.T) {
	for name, c := range map[string]struct {
		first, second func(*os.File) error
		want          error
	}{
		"both exclusive":  {Exclusive, Exclusive, ErrHeld},
		"exclusive first": {Exclusive, Shared, ErrHeld},
		"shared first":    {Shared, Exclusive, ErrHeld},
		"both shared":     {Shared, Shared, nil},
	} {
		dir := t.TempDir()
		a, errA := os.Open(dir)
		b, errB := os.Open(dir)
		if err := errors.Join(errA, errB, c.first(a)); err != nil {
			t.Fatal(err)
		}
		if err := c.second(b); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
		a.Close()
		if err := c.second(b); err != nil {
			t.Errorf("%s: the lock outlasts its file: %v", name, err)
		}
		b.Close()
	}
}
