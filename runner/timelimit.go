package runner

// This file applies run.time_limit to what precedes the submission of a job. The coordinator gets the rest of the time.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"parley/internal/job"
	"parley/node/client"
	"parley/node/exit"
	"parley/runner/selection"
)

// errOutOfTime says that a step was ended by run.time_limit, or by the run.cut that repeats its effect.
var errOutOfTime = errors.New("out of time")

// until calls step with a context that is cancelled if step still runs when the request is as old as limit. It then
// returns errOutOfTime. Otherwise the context stays valid, since step may have tied an upload to it. A limit of 0 is
// none.
func (r *run) until(ctx context.Context, limit time.Duration, step func(context.Context) error) error {
	left := limit - time.Since(r.began)
	if limit == 0 {
		return step(ctx)
	} else if left <= 0 {
		return errOutOfTime
	}
	limited, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(left, cancel)
	err := step(limited)
	if !timer.Stop() && ctx.Err() == nil {
		return errOutOfTime
	}
	return err
}

// withinLimit runs a step without which a job cannot train, and fails at the job's time limit.
func (r *run) withinLimit(ctx context.Context, j *job.Job, work string, step func(context.Context) error) error {
	err := r.until(ctx, j.Run.Limit(), step)
	if errors.Is(err, errOutOfTime) {
		return exit.With(exit.Failed, j.Run.LimitTooShort(work))
	}
	return err
}

// choiceLimit says when the choice of a model ends. Its steps are the calls of chooser.Train.
type choiceLimit struct {
	time    time.Duration // since the request began; 0 for none
	cut     int           // as in job.Cut.Choice
	steps   int           // that have begun
	reached bool
}

// limitChoice returns the limit of the choice for a drafted job. It gets half of the time, or a third if the data is
// much larger than the sample of the trials.
func (c *chooser) limitChoice(ctx context.Context, j *job.Job) *choiceLimit {
	limit := &choiceLimit{time: j.Run.Limit() / 2, cut: j.Run.GivenCut().Choice}
	if c.survey.IsSample() {
		limit.time = j.Run.Limit() / 3
	}
	// Checkpoints are of use only if the same job is chosen again.
	if c.mayRepeat() && (!c.Force || client.Replaces(j.Output)) {
		if earlier, err := c.jobOf(ctx, j.Output); err == nil {
			return &choiceLimit{time: j.Run.Limit(), cut: cmp.Or(limit.cut, earlier.Run.GivenCut().Choice)}
		}
	}
	return limit
}

// Train implements selection.Trainer. After errOutOfTime the search returns its best candidate so far.
func (c *chooser) Train(ctx context.Context, trials, likely []selection.Trial) (fits []selection.TrialResult, err error) {
	c.limit.steps++
	if c.limit.steps != c.limit.cut {
		fits, err = c.trainAnywhere(ctx, trials, likely)
		if !errors.Is(err, errOutOfTime) {
			return fits, err
		}
	}
	c.limit.reached = true
	return nil, errOutOfTime // also without the trials that have finished, since that depends on the clock
}

// overrides returns the override that records where the choice was cut, if it was.
func (l *choiceLimit) overrides() []string {
	if !l.reached {
		return nil
	}
	return []string{fmt.Sprint("run.cut.choice=", l.steps)}
}
