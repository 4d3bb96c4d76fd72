package client

import (
	"parley/internal/artifact"
	"parley/internal/job"
	parleyv1 "parley/proto/parley/v1"
)

// EventWriter writes a job's events.jsonl, starting at the first assignment, so that a job that fails earlier leaves
// no files. It is a [Watcher].
type EventWriter struct {
	Job *job.Job // saved for parley resume, with its tables pinned to the versions that were read
	Err error    // the first error
	// Replaces says that the job may replace the model in its output. It is written down for
	// parley resume.
	Replaces bool

	output string
	resume bool // append to the existing events
	early  []artifact.Event
	log    *artifact.EventLog
}

// NewEventWriter returns the log of a job in an output.
func NewEventWriter(to *Output, j *job.Job, resume bool) *EventWriter {
	return &EventWriter{Job: j, output: to.Dir, resume: resume || j.IsStream()}
}

// Event implements [Watcher].
func (l *EventWriter) Event(e artifact.Event) {
	if e.Tables != nil {
		l.Job = e.Tables.Pin(l.Job)
	}
	if l.Err != nil {
		return
	}
	if l.log == nil && e.Kind != artifact.EventAssignment {
		l.early = append(l.early, e)
		return
	}
	if l.log == nil {
		if l.log, l.Err = artifact.CreateEvents(l.output, l.resume); l.Err != nil {
			return
		}
		if l.Err = artifact.WriteJob(l.output, l.Job.Public().Canonical()); l.Err != nil {
			return
		}
		if l.Replaces {
			l.early = append(l.early, artifact.Event{Time: e.Time, Kind: artifact.EventReplace, Message: "the finished model in the output is to be replaced"})
		}
		for _, e := range l.early { // including quarantine events
			if l.Err = l.log.Append(e); l.Err != nil {
				return
			}
		}
	}
	l.Err = l.log.Append(e)
}

// Status implements [Watcher].
func (*EventWriter) Status(*parleyv1.JobStatus) {}

// Close ends the log.
func (l *EventWriter) Close() {
	if l.log != nil {
		l.log.Close()
	}
}

// Replaces reports whether the last job of an output was to replace the model there, but ended before it did.
func Replaces(output string) (is bool) {
	err := artifact.EachEvent(output, func(e artifact.Event) {
		is = is && e.Kind != artifact.EventSaved || e.Kind == artifact.EventReplace
	})
	return err == nil && is
}
