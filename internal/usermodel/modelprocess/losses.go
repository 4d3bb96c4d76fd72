package modelprocess

import (
	"fmt"
	"sync"

	"parley/internal/param"
)

// A death may be caused from outside, as by an operator or the kernel, so it gets more tries than a hang, of which each
// costs the whole timeout.
var (
	// limitOfBatch is how many lost processes fail a batch.
	limitOfBatch = losses{deaths: 3, hangs: 2}
	// limitOfSeries is how many fail a model, for each process that may run. A model whose processes are all lost after
	// a few batches would otherwise crawl on for days, since each batch succeeds in the end.
	limitOfSeries = losses{deaths: 10, hangs: 3}
)

// calmBatches is how many batches without a loss end a series of losses.
const calmBatches = 1000

// losses counts lost processes.
type losses struct{ deaths, hangs int }

func (l *losses) add(e *lostError) {
	if e.hung {
		l.hangs++
	} else {
		l.deaths++
	}
}

func (l losses) reach(limit losses, times int) bool {
	return l.deaths >= times*limit.deaths || l.hangs >= times*limit.hangs
}

// lossSeries counts the losses of a pool that have followed each other closely. It is safe for concurrent use.
type lossSeries struct {
	mu     sync.Mutex
	losses losses
	calm   int // the batches since the last loss
}

// finishBatch notes a batch that has not lost its process.
func (s *lossSeries) finishBatch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calm++; s.calm == calmBatches {
		s.losses = losses{}
	}
}

// add notes a loss, and returns the series so far.
func (s *lossSeries) add(e *lostError) losses {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calm = 0
	s.losses.add(e)
	return s.losses
}

// lostError says that a process has died or hung. Another process may succeed.
type lostError struct {
	hung   bool
	how    string // such as "exited with status 3"
	advice string // may be empty
	output string // the last lines that it has printed
}

func (e *lostError) Error() string { return e.describe("") }

// after returns the error with which a Pool gives up. format has a verb for the number of losses.
func (e *lostError) after(format string, l losses) error {
	return param.Errorf(param.Invalid, "%s", e.describe(" ("+fmt.Sprintf(format, l.deaths+l.hangs)+")"))
}

func (e *lostError) describe(tries string) string {
	text := "the model's process " + e.how + tries
	if e.advice != "" {
		text += ": " + e.advice
	}
	if e.output != "" {
		text += "\nIts last output:\n" + e.output
	}
	return text
}
