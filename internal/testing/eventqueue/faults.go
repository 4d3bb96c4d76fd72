package eventqueue

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// faultTrace records the faults injected in a run. A cause is one scheduled fault, or all mishaps of one kind.
type faultTrace struct {
	without []string       // the causes that this run leaves out
	causes  []string       // the causes that have occurred in this run
	planned int            // how many faults were planned
	mishaps map[string]int // how often each kind has happened
	lines   []string
}

// Fault plans a fault for a random moment within a span. Shrink may leave it out.
func (a *Queue) Fault(span time.Duration, do func()) {
	a.planned++
	cause := strconv.Itoa(a.planned)
	a.After(a.UpTo(span), func() {
		if !slices.Contains(a.without, cause) {
			a.causes = append(a.causes, cause)
			do()
		}
	})
}

// Mishap is like Chance, for a minor fault that happens often, such as a lost message. Shrink may disable all mishaps
// of one kind together.
func (a *Queue) Mishap(p float64, kind string) bool {
	if !a.Chance(p) || slices.Contains(a.without, kind) {
		return false
	}
	if a.mishaps[kind]++; a.mishaps[kind] == 1 {
		a.causes = append(a.causes, kind)
	}
	return true
}

// Tell adds a line to the trace of the run.
func (a *Queue) Tell(format string, values ...any) {
	a.lines = append(a.lines, fmt.Sprintf("%7.3f s  ", a.now.Seconds())+fmt.Sprintf(format, values...))
}

// Shrink minimizes the faults of a failing seed. It replays the seed with one fault disabled at a time, and leaves that
// fault out if the run still fails. It returns the trace of the minimal run, which ends with its error.
func Shrink(seed uint64, run func(*Queue) error) string {
	shortest := New(seed)
	wrong := runRecovering(run, shortest)
	for i := 0; i < len(shortest.causes); i++ {
		a := New(seed)
		a.without = append(slices.Clone(shortest.without), shortest.causes[i])
		if err := runRecovering(run, a); err != nil {
			shortest, wrong, i = a, err, -1 // start over: earlier faults may now be unnecessary too
		}
	}
	for _, cause := range shortest.causes {
		if n := shortest.mishaps[cause]; n > 0 {
			shortest.lines = append(shortest.lines, fmt.Sprintf("meanwhile  %s: %d", cause, n))
		}
	}
	shortest.Tell("%v", wrong)
	return strings.Join(shortest.lines, "\n")
}
