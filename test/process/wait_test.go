package process

import (
	"strings"
	"testing"
	"time"
)

// patience limits a wait. It is there to end a test that hangs, and is far more than a busy machine needs.
const patience = 2 * time.Minute * slower

// becomes reports whether a condition comes to hold within patience. Conditions are about other processes, so they are
// polled. The pauses grow because some conditions run a command.
func becomes(holds func() bool) bool {
	for began := time.Now(); !holds(); {
		waited := time.Since(began)
		if waited > patience {
			return false
		}
		time.Sleep(min(5*time.Millisecond+waited/20, 100*time.Millisecond))
	}
	return true
}

// eventually waits until a condition holds, or ends the test.
func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !becomes(holds) {
		t.Fatalf("not within %v: %s", patience, what)
	}
}

// says waits until a command has said something on standard error or output.
func says(t testing.TB, b *background, what string) {
	t.Helper()
	hasSaid := func() bool { return strings.Contains(b.errOut.String()+b.out.String(), what) }
	becomes(func() bool { return hasSaid() || b.hasEnded() })
	if !hasSaid() {
		t.Fatalf("%v has not said %q:\n%s", b.cmd.Args[1:], what, b.errOut.String())
	}
}

// awaitEpoch waits for the line of a finished epoch. On a busy machine, a line of progress may name the first epoch
// before any round is done.
func awaitEpoch(t testing.TB, b *background) {
	t.Helper()
	says(t, b, "\nepoch ")
}

func (b *background) hasEnded() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}
