package runner

import (
	"parley/internal/artifact"
	"parley/node/client"
)

// action is what a run does with its job.
type action string

const (
	start    action = "start"    // without a checkpoint; a stream still continues from its own
	restart  action = "restart"  // a stream discards what it has learned
	resume   action = "resume"   // from the last checkpoint
	follow   action = "follow"   // the job that the cluster already has under the name Request.Once
	finished action = "finished" // the output has the model of this job already
)

// situation has the facts from which a run's action follows.
type situation struct {
	force, resume bool // as in Request
	stored        bool // the job was read from its output or from a cluster, as by parley resume

	stream      bool
	publishes   bool // it is a batch job with run.publish
	checkpoints bool // the job writes them

	output   outputState // it matters only if the job keeps no versions
	namesake namesakeState
}

// outputState is what a run has found in its output.
type outputState int

const (
	noModel       outputState = iota
	someModel                 // a model that has not been compared with the job
	modelToGo                 // an interrupted job was about to replace the model there
	unsavedModel              // that of this job, which was killed before it had written its report
	finishedModel             // that of this job and these rows
)

// outputStateOf returns the state of an output, without comparing its model with a job.
func outputStateOf(output string) outputState {
	if client.Replaces(output) {
		return modelToGo
	}
	if _, err := artifact.Open(output); err == nil {
		return someModel
	}
	return noModel
}

// namesakeState describes the latest job that the cluster is known to have under the name Request.Once.
type namesakeState int

const (
	noNamesake         namesakeState = iota
	currentNamesake                  // it runs, or has finished with the model that is asked for
	stoppedNamesake                  // it has failed or was stopped
	supersededNamesake               // it has finished, but has to be trained again
)

// decide returns the action of a run, and whether the run may replace a model in its output. A resumed job keeps the
// --force of its first run. A stream replaces its own models, and rejects those of others.
func (s situation) decide() (next action, replaces bool) {
	asked := s.stored || s.resume // to continue an earlier run
	replaces = s.force || s.stream || s.output == unsavedModel || asked && s.output == modelToGo
	var resumes bool
	switch {
	case s.output == finishedModel:
		return finished, replaces
	case s.namesake == currentNamesake:
		return follow, replaces
	case s.namesake == stoppedNamesake:
		resumes = true
	case s.publishes: // it passes over the checkpoints of other rows, so it resumes whenever it can
		resumes = s.checkpoints && (asked || !s.force)
	case s.namesake == supersededNamesake: // the checkpoints are those of other rows
		resumes = false
	case s.stream && s.force && !s.stored:
		return restart, replaces
	case s.stream:
		resumes = s.stored
	case s.resume && s.force && s.output == someModel: // there is no unfinished run to continue
		resumes = false
	default:
		resumes = asked
	}
	if resumes {
		return resume, replaces
	}
	return start, replaces
}
