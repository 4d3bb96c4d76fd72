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
// appended. If it has finished on rows that have changed since, a new job may start over likewise.
func (s *submission) submitOnce(ctx context.Context) (*Result, error) {
	for try, name := 1, s.Once; ; try, name = try+1, fmt.Sprintf("%s.%d", s.Once, try+1) {
		reply, err := s.send(ctx, &parleyv1.SubmitRequest{Run: name, Copies: true})
		if err != nil {
			return nil, err
		}
		id := reply.GetJob()
		if !reply.GetKnown() {
			s.warnResumable()
			s.warnSharedOutput(reply)
			return s.follow(ctx, id)
		}
		found := s.found // a job that is followed has begun as s.found says
		if found.namesake, err = s.namesakeState(ctx, id); err != nil {
			return nil, err
		}
		if next, _ := found.decide(); next == follow {
			s.notef("--once %s: job %s has this name already, so no new job is started, and that one is followed", s.Once, id)
			result, err := s.follow(ctx, id)
			if !errors.Is(err, errInterruptedElsewhere) {
				return result, err
			}
			// An earlier command was interrupted, and its job was still stopping when this one began to follow it.
			found.namesake = stoppedNamesake
		}
		s.found = found
	}
}

// namesakeState returns the state of a job of the same name. One that has finished is superseded if its rows have
// changed since. That takes --force or run.publish. Without them, it is an error.
func (s *submission) namesakeState(ctx context.Context, id string) (namesakeState, error) {
	status, err := s.cluster.Status(ctx, id)
	if err != nil {
		return noNamesake, err
	}
	known := status.GetJobs()[0]
	if IsResumable(known.GetPhase()) {
		return stoppedNamesake, nil
	}
	report := new(artifact.Report)
	if s.job.IsStream() || json.Unmarshal(known.GetReport(), report) != nil { // a job has a report once it is done
		return currentNamesake, nil
	}
	s.rows.readAs(trainedJob(s.job.Output))
	same, err := s.rows.match(ctx, report)
	switch {
	case ctx.Err() != nil: // following the job reports the interruption
	case s.job.Publishes() && (err != nil || isOutdated(s.history, s.job, report)):
		return supersededNamesake, nil // if the rows are the same after all, no version is added
	case err != nil:
		s.warnf("rows_not_compared", "job %s has finished, and this machine cannot tell whether the rows of %s have "+
			"changed since: if they have, give --once another name. The cause is: %v",
			id, s.job.Data.Train.Path.String(), err)
	case same:
	case s.Force || s.job.Publishes():
		s.notef("--once %s: the rows have changed since job %s, so they are trained again", s.Once, id)
		return supersededNamesake, nil
	default:
		return noNamesake, exit.Usagef("the rows have changed since job %s has finished, so its model is out of date: "+
			"add --force to train it again, or get that model with parley job fetch", id)
	}
	return currentNamesake, nil
}
