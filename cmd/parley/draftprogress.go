package main

import (
	"fmt"
	"sync/atomic"
	"time"

	"parley/internal/process/panics"
	"parley/runner"
)

// draftStep is a step of a draft, of which a share is done. The share is 0 if it is not known.
type draftStep struct {
	name  string
	share float64
	began time.Time
}

// Drafting starts to show steps, beginning with the named one. The first plain line comes after wait. It follows a
// clock of its own, since a single step may take minutes. Any goroutine may call report, to set the current step.
func (p *progress) Drafting(name string, wait time.Duration) (report func(string, float64), stop func()) {
	current, done := new(atomic.Pointer[draftStep]), make(chan struct{})
	current.Store(&draftStep{name: name, began: time.Now()})
	var group panics.WaitGroup
	group.Go(func() {
		defer p.Idle()
		for due := time.Now().Add(wait); ; {
			step := current.Load()
			p.show(progressBar(&step.share) + step.String())
			if !p.live && !time.Now().Before(due) {
				p.line("%s", step.String())
				due = time.Now().Add(runner.NextDraftLine)
			}
			select {
			case <-done:
				return
			case <-time.After(200 * time.Millisecond):
			}
		}
	})
	report = func(name string, share float64) {
		step := *current.Load()
		if step.name != name || share == 0 {
			step.name, step.began = name, time.Now()
		}
		step.share = min(1, share)
		current.Store(&step)
	}
	return report, func() { close(done); group.Wait() }
}

func (s *draftStep) String() string {
	text := "drafting the job: " + s.name
	if s.share <= 0 {
		return text
	}
	left := time.Duration(float64(time.Since(s.began)) * (1/s.share - 1))
	return fmt.Sprintf("%s, %.0f%%, about %v left", text, 100*s.share, left.Round(time.Second))
}
