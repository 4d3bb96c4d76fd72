package main

import (
	"fmt"
	"sync/atomic"
	"time"

	"parley/internal/process/panics"
	"parley/node/runner"
	parleyv1 "parley/proto/parley/v1"
)

// draftProgress shows what a draft is doing. It follows a clock of its own, since a single step may take minutes.
type draftProgress struct {
	step atomic.Pointer[draftStep]
}

// draftStep is a step of a draft, of which a share is done. The share is 0 if it is not known.
type draftStep struct {
	name  string
	share float64
	began time.Time
}

// Drafting starts to show steps, beginning with the named one. The first plain line comes after wait.
func (p *progress) Drafting(name string, wait time.Duration) (report func(string, float64), stop func()) {
	d, done := new(draftProgress), make(chan struct{})
	d.step.Store(&draftStep{name: name, began: time.Now()})
	var group panics.WaitGroup
	group.Go(func() {
		defer p.Idle()
		for due := time.Now().Add(wait); ; {
			step := d.step.Load()
			p.show(progressBar(&parleyv1.JobStatus{Progress: &step.share}) + step.String())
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
	return d.report, func() { close(done); group.Wait() }
}

// report sets the current step. Any goroutine may call it.
func (d *draftProgress) report(name string, share float64) {
	step := *d.step.Load()
	if step.name != name || share == 0 {
		step.name, step.began = name, time.Now()
	}
	step.share = min(1, share)
	d.step.Store(&step)
}

func (s *draftStep) String() string {
	text := "drafting the job: " + s.name
	if s.share <= 0 {
		return text
	}
	left := time.Duration(float64(time.Since(s.began)) * (1/s.share - 1))
	return fmt.Sprintf("%s, %.0f%%, about %v left", text, 100*s.share, left.Round(time.Second))
}
