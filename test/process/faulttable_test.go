package process

import (
	"fmt"
	"os"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
)

// faultCost is what a fault has cost a job.
type faultCost struct {
	// still is the longest time in which the trainers did no round.
	still time.Duration
	// pause is the longest time from the fault on in which no epoch ended that had not
	// before; coordinators hear of epochs four times a second.
	pause time.Duration
	// lost is how old the checkpoint was that the job went back to: so much was computed
	// again. Zero: it did not go back.
	lost time.Duration
}

// costOf finds it in the events of a job. Epochs are told once, however often a job
// goes back.
func costOf(events []artifact.Event, struck time.Time) (c faultCost) {
	last := struck
	for _, e := range events {
		switch {
		case !e.Time.After(struck):
		case e.Kind == artifact.EventEpoch:
			c.pause, last = max(c.pause, e.Time.Sub(last)), e.Time
		case c.lost == 0 && e.Round != nil && (e.Kind == artifact.EventRestore || e.Kind == artifact.EventResume):
			c.lost = struck.Sub(timeOf(events, *e.Round))
		}
	}
	return c
}

// timeOf returns when a round was told to have passed, the start of training for none.
func timeOf(events []artifact.Event, round param.Round) (at time.Time) {
	for _, e := range events {
		if e.Kind == artifact.EventEpoch && *e.Round > round {
			break
		}
		if e.Kind == artifact.EventEpoch || e.Kind == artifact.EventAssignment && at.IsZero() {
			at = e.Time
		}
	}
	return at
}

// tellFault prints a line of the table of scripts/faults.sh each.
func tellFault(t *testing.T, fault string, c faultCost, r artifact.Report) {
	t.Helper()
	line := fmt.Sprintf("%-62s %6.2f s %6.2f s %6.2f s %6.1f s %4d", fault, c.still.Seconds(), c.pause.Seconds(), c.lost.Seconds(), r.Seconds.Total, r.Restarts)
	if os.Getenv("PARLEY_FAULT_TABLE") == "" {
		t.Log(line)
		return
	}
	end := "same bits"
	if t.Failed() {
		end = "WRONG"
	}
	fmt.Println(line, end)
}
