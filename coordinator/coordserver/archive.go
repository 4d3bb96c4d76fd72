package coordserver

// A coordinator retains thousands of ended jobs. Once a job's end is on disk, its record keeps only what the list of jobs
// shows. Whoever asks for more gets it from the job's directory.

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// archiveAfter is how long an ended job stays whole, so that those who follow it need not read the disk.
const archiveAfter = 2 * time.Second

// noteEndLocked has a job archived later. Without a store it stays whole.
func (jd *jobDriver) noteEndLocked(r *jobRecord) {
	if jd.persists() {
		jd.ended = append(jd.ended, r)
	}
}

// archiveEndedLocked shrinks the records of the jobs that have ended a while ago.
func (jd *jobDriver) archiveEndedLocked(now time.Time) {
	jd.ended = slices.DeleteFunc(jd.ended, func(r *jobRecord) bool {
		if !jd.jobs.has(r) {
			return true
		}
		ready := r.written.outcome && !r.dirty && r.writesInFlight == 0 && !r.delivery.pending() && now.Sub(r.ended) >= archiveAfter
		if ready {
			jd.guardLocked(r, r.archive)
		}
		return ready
	})
}

// archive drops what the job's directory has. The state stays whole while a delivery may still have it written again.
func (r *jobRecord) archive() {
	if !r.job.IsStream() && len(r.events) < keepEvents { // otherwise they have events that the log has no room for
		r.digest, r.recent = nil, r.recent[len(r.recent)-min(len(r.recent), r.notices):]
	}
	r.archived, r.events, r.orderedNodes = true, nil, nil
	r.outcome = &parleyv1.Outcome{Fault: r.outcome.GetFault(), Stopped: r.outcome.GetStopped(), Model: r.outcome.GetModel(),
		Task: r.outcome.GetTask(), HasCheckpoint: r.outcome.GetHasCheckpoint()}
	r.written.state, r.written.events = nil, 0
	state := r.machine.State()
	if d := r.delivery; d == nil || d.Done || d.Stays {
		state.Slices, state.Lanes, state.Stalls = nil, coordinator.Lanes{}, nil
		state.Timing = &coordinator.Timing{Utilization: r.machine.Timing().Utilization}
		r.machine = coordinator.Ended(r.id, r.job, coordinator.Limits{}, state)
	}
}

// wholeLocked returns the record of a job with all its details. For an archived job that is a temporary copy, for which it
// releases the lock while it reads the disk.
func (s *Server) withDetailsLocked(r *jobRecord) (*jobRecord, error) {
	if !r.archived {
		return r, nil
	}
	s.mu.Unlock()
	dir, now := filepath.Join(s.store.dir, string(r.id)), time.Now()
	whole := newRecord(r.id, placeholderJob(r.id), s.config, now, now)
	var err error
	panicked := s.catch(r.id, func() {
		_, err = s.store.loadJob(dir, whole)
		whole.loadEvents(dir)
	})
	s.mu.Lock()
	if err = cmp.Or(panicked, err); err != nil {
		return nil, param.Errorf(param.Invalid, "job %s has ended, and its files in %s are gone or damaged: %v", r.id, dir, err)
	}
	whole.delivery, whole.committed = r.delivery, committedState{len(whole.events), true}
	if r.digest != nil {
		whole.digest, whole.recent = r.digest, r.recent
	} else {
		whole.recent = append(whole.recent, r.recent...)
	}
	return whole, nil
}

// recentOf returns the last events of a log that are not routine, without their quarantined rows.
func recentOf(events [][]byte) (recent [][]byte) {
	for _, line := range slices.Backward(events) {
		var e artifact.Event
		if len(recent) == statusEvents {
			break
		} else if json.Unmarshal(line, &e) != nil || e.OfEpoch() {
			continue
		}
		if len(e.Rows) > 0 {
			e.Rows = nil
			line = mustMarshal(e)
		}
		recent = append(recent, line)
	}
	slices.Reverse(recent)
	return recent
}

// DeliveredTo returns the output that has received the model of a job in a store's directory, or "" if none has.
func DeliveredTo(dir string, id param.JobID) string {
	var state struct {
		Spec     struct{ Output string }
		Delivery deliveryResult
	}
	text, err := os.ReadFile(filepath.Join(dir, string(id), stateFile))
	if err != nil || json.Unmarshal(text, &state) != nil || !state.Delivery.Done {
		return ""
	}
	return job.Shown(state.Spec.Output)
}
