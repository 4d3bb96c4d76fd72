package main

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/job/kind"
	"parley/internal/process/panics"
	"parley/node/access"
	"parley/runner"
)

const allRowsUsage = "draft the job from all rows (default: from a sample, beyond a million rows or fewer wide ones)"

// addDraftFlags adds the flags that fix some choices of a draft.
func (o *trainOptions) addDraftFlags(c *cobra.Command) {
	f, kinds := c.Flags(), kind.Names(kind.All)
	f.Var((*labelFlag)(&o.Draft.Label), "label", "with DATA: the `column` to predict")
	f.StringVar(&o.Draft.Model, "model", "", "with DATA: the `kind` of model: "+strings.Join(kinds, ", ")+
		", pca for principal components, or gam for an additive model "+
		"(default: for a table, validation chooses between gam and gbdt)")
	f.StringVar(&o.Draft.Task, "task", "", "with DATA: whether the labels are for classification, regression or "+
		"ranking, which needs data.group (default: guessed from the labels)")
	f.BoolVar(&o.Draft.AllRows, "all-rows", false, "with DATA: "+allRowsUsage)
	f.StringArrayVar(&o.Ignore, "ignore", nil,
		"leave this `column` out of the features; short for data.read.COLUMN=ignore, and may be repeated")
	encodingFlag(c, &o.Encoding)
	completeFlag(c, "model", oneOf(append(kinds, "pca")...))
	completeFlag(c, "task", oneOf("classification", "regression", "ranking"))
	completeFlag(c, "ignore", cobra.NoFileCompletions)
}

// labelFlag is the value of --label. As with any flag the last one counts, but a user who repeats it probably wants to
// predict several columns, so that gives a warning.
type labelFlag string

func (l *labelFlag) String() string { return string(*l) }
func (l *labelFlag) Type() string   { return "string" }

func (l *labelFlag) Set(column string) error {
	if earlier := access.Quoted(string(*l)); *l != "" && string(*l) != column {
		warnf("repeated_label", "--label is repeated, but a model predicts one column: %s replaces %s, which may "+
			"become a feature. Train one model for each label, and leave the others out with --ignore",
			access.Quoted(column), earlier)
	}
	*l = labelFlag(column)
	return nil
}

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
