package coordserver

// This file keeps ended jobs small in memory, since a coordinator retains thousands of them. Once a job's end is on
// disk, Server.tick has its record archived: it keeps only what the list of jobs shows. A call that asks for more gets
// it from the job's directory, through withDetailsLocked.
//
// A record has three views of its job's events. The log (events) is what events.jsonl holds. The digest summarizes them
// as curves and groups, and recent has the last few for the status. Notices are messages about the delivery, which come
// after the job's end and so are not in the log. The delivery is the copying of the job's results to its output
// (deliver.go).

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// archiveAfter is how long an ended job keeps its details, so that the clients that follow it need not have the disk
// read. It is several messages of Watch.
const archiveAfter = 2 * time.Second

// noteEndLocked has a job archived later. If the coordinator has no data directory (persists is false), it is never
// archived.
func (jd *jobDriver) noteEndLocked(r *jobRecord) {
	if jd.persists() {
		jd.ended = append(jd.ended, r)
	}
}

// archiveEndedLocked archives the jobs that have ended a while ago, are completely written, and have no delivery under
// way. now is the system time.
func (jd *jobDriver) archiveEndedLocked(now time.Time) {
	jd.ended = slices.DeleteFunc(jd.ended, func(r *jobRecord) bool {
		if !jd.jobs.has(r) {
			return true
		}
		// The outcome has been handed to the store, no change waits for a write or is being written, and no attempt at
		// delivery is being waited for.
		ready := r.written.outcome && !r.dirty && r.writesInFlight == 0 &&
			!r.delivery.pending() && now.Sub(r.ended) >= archiveAfter
		if ready {
			jd.guardLocked(r, r.archive)
		}
		return ready
	})
}

// archive drops from the record what can be read from the job's directory. The machine's state is shrunk only if no
// delivery is outstanding, since a change of the delivery would write state.json again.
func (r *jobRecord) archive() {
	// The digest and the recent events can be rebuilt from the log, except the notices, which are the last r.notices of
	// the recent ones. That is not so if the log may have dropped events: that of a stream job, or one that has reached
	// keepEvents.
	if !r.job.IsStream() && len(r.events) < keepEvents {
		r.digest = nil
		r.recent = r.recent[len(r.recent)-min(len(r.recent), r.notices):]
	}
	r.archived = true
	r.events = nil
	// Only the job's report needs the nodes that have had orders.
	r.orderedNodes = nil
	r.outcome = &parleyv1.Outcome{
		Fault:         r.outcome.GetFault(),
		Stopped:       r.outcome.GetStopped(),
		Model:         r.outcome.GetModel(),
		Task:          r.outcome.GetTask(),
		HasCheckpoint: r.outcome.GetHasCheckpoint(),
	}
	// written remembers what the store has been given, so that a write can leave out what has not changed.
	r.written.state = nil
	r.written.events = 0
	state := r.machine.State()
	// With Stays, the results remain on the cluster and are never delivered. Slices, Lanes and Stalls are the job's
	// timeline. Of its timing, the list of jobs needs only the utilization of the nodes.
	if d := r.delivery; d == nil || d.Done || d.Stays {
		state.Slices = nil
		state.Lanes = coordinator.Lanes{}
		state.Stalls = nil
		state.Timing = &coordinator.Timing{Utilization: r.machine.Timing().Utilization}
		// This machine has no workers, ranges or data, and only reports the final status.
		r.machine = coordinator.Ended(r.id, r.job, coordinator.Limits{}, state)
	}
}

// withDetailsLocked returns the record of a job with all its details. For an archived job that is a temporary copy, for
// which it releases the lock while it reads the disk. So anything may have changed when it returns.
func (s *Server) withDetailsLocked(r *jobRecord) (*jobRecord, error) {
	if !r.archived {
		return r, nil
	}
	s.mu.Unlock()
	dir := filepath.Join(s.store.dir, string(r.id))
	now := time.Now()
	// The placeholder stands for the job's settings until loadJob has read them. catch returns a panic as an error.
	full := newRecord(r.id, placeholderJob(r.id), s.config, now, now)
	var err error
	panicked := s.catch(r.id, func() {
		_, err = s.store.loadJob(dir, full)
		full.loadEvents(dir)
	})
	s.mu.Lock()
	if err = cmp.Or(panicked, err); err != nil {
		return nil, param.Errorf(param.Invalid,
			"job %s has ended, and its files in %s are gone or damaged: %v", r.id, dir, err)
	}
	full.delivery = r.delivery
	// An archived job is completely stored, so watchers may see all of it.
	full.committed = committedState{events: len(full.events), over: true}
	if r.digest != nil {
		full.digest = r.digest
		full.recent = r.recent
	} else {
		full.recent = append(full.recent, r.recent...) // the notices, which are not in the log
	}
	return full, nil
}

// recentOf returns the last statusEvents events of a log, without those of epochs, which would crowd out the others. It
// strips the lists of quarantined rows, which may be long.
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
	return state.Spec.Output
}
