package eventqueue

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// TestShrink: the story has the faults that a run needs to go wrong, and no others.
func TestShrink(t *testing.T) {
	story := Shrink(1, func(a *Queue) error {
		var dead [20]bool
		for i := range dead {
			a.Fault(time.Second, func() { dead[i] = true; a.Tell("node %d dies", i) })
		}
		for a.Next() {
			a.Mishap(0.5, "repeated messages")
		}
		if dead[3] && dead[11] && a.Mishap(1, "lost messages") {
			return errors.New("the job hangs")
		}
		return nil
	})
	for _, want := range []string{"node 3 dies", "node 11 dies", "lost messages: 1", "the job hangs"} {
		if !strings.Contains(story, want) || strings.Count(story, "\n") != 3 {
			t.Errorf("want four lines, one with %q:\n%s", want, story)
		}
	}
}
