package runner

// This file is --once: a submission under a name, which finds its job again when it is repeated.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"parley/internal/artifact"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

// submitOnce runs a job idempotently: if the cluster already has a run with the name Request.Once, it follows that job.
// If that job failed or was stopped, a new job resumes from its last checkpoint, under the name with the attempt number
// appended. If it has finished on rows that have changed since, a new job may start over likewise: see isSuperseded.
func (s *submission) submitOnce(ctx context.Context) (*Result, error) {
	continuedAtFirst := s.continues
	for try, name := 1, s.Once; ; try, name = try+1, fmt.Sprintf("%s.%d", s.Once, try+1) {
		reply, err := s.cluster.SubmitAs(ctx, s.timedJob(),
			&parleyv1.SubmitRequest{Run: name, Resume: s.continues, Restart: s.restarts && !s.continues, Copies: true})
		if err != nil {
			return nil, err
		}
		id := reply.GetJob()
		if !reply.GetKnown() {
			s.warnResumable()
			s.warnSharedOutput(reply)
			return s.follow(ctx, id)
		}
		status, err := s.cluster.Status(ctx, id)
		if err != nil {
			return nil, err
		}
		known := status.GetJobs()[0]
		if IsResumable(known.GetPhase()) {
			s.continues = true
			continue
		}
		superseded, err := s.isSuperseded(ctx, known)
		if err != nil {
			return nil, err
		}
		if superseded {
			// The checkpoints are those of other rows. Only a job that publishes knows to pass them over.
			s.continues = continuedAtFirst && s.job.Publishes()
			continue
		}
		s.notef("--once %s: job %s has this name already, so no new job is started, and that one is followed", s.Once, id)
		result, err := s.follow(ctx, id)
		// An earlier command was interrupted, and its job was still stopping when this one began to follow it.
		if !errors.Is(err, errInterruptedElsewhere) {
			return result, err
		}
		s.continues = true
	}
}

// isSuperseded reports whether a job of the same name has finished, and has to be trained again because its rows have
// changed since. That takes --force or run.publish. Without them, it is an error.
func (s *submission) isSuperseded(ctx context.Context, known *parleyv1.JobStatus) (bool, error) {
	report := new(artifact.Report)
	if s.job.IsStream() || json.Unmarshal(known.GetReport(), report) != nil { // a job has a report once it is done
		return false, nil
	}
	id, data := known.GetJob(), s.job.Data.Train.Path.String()
	s.rows.readAs(trainedJob(s.job.Output))
	same, err := s.rows.match(ctx, report)
	switch {
	case ctx.Err() != nil: // following the job reports the interruption
	case s.job.Publishes() && (err != nil || isOutdated(s.history, s.job, report)):
		return true, nil // if the rows are the same after all, no version is added
	case err != nil:
		s.warnf("rows_not_compared", "job %s has finished, and this machine cannot tell whether the rows of %s have "+
			"changed since: if they have, give --once another name. The cause is: %v", id, data, err)
	case same:
	case s.Force || s.job.Publishes():
		s.notef("--once %s: the rows have changed since job %s, so they are trained again", s.Once, id)
		return true, nil
	default:
		return false, exit.Usagef("the rows have changed since job %s has finished, so its model is out of date: add --force "+
			"to train it again, or get that model with parley job fetch", id)
	}
	return false, nil
}
