package agent

import (
	"maps"
	"slices"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/net/protocol"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// runner returns the runner of a job, and creates it on the job's first order.
func (a *Agent) runner(id string) *jobRunner {
	a.mu.Lock()
	defer a.mu.Unlock()
	w := a.mu.jobs[param.JobID(id)]
	if w == nil {
		w = newJobRunner(a.ctx, a, param.JobID(id))
		a.mu.jobs[w.id] = w
		a.config.Memory.Wake()
	}
	return w
}

// runners returns all runners, sorted by job ID.
func (a *Agent) runners() []*jobRunner {
	a.mu.Lock()
	defer a.mu.Unlock()
	return inJobOrder(a.mu.jobs)
}

// inJobOrder returns the values of a map, sorted by job ID.
func inJobOrder[T any](byJob map[param.JobID]T) []T {
	return buffer.Map(slices.Sorted(maps.Keys(byJob)), func(id param.JobID) T { return byJob[id] })
}

// send sends a message over the session. Without one it is dropped, and the next coordinator asks again.
func (a *Agent) send(m *parleyv1.AgentMessage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mu.session != nil {
		a.mu.session.out.Put(m)
	}
}

// adoptedBy makes s the current session, and returns the ranges and workers that this node still holds.
func (a *Agent) adoptedBy(s *session) []*parleyv1.Holding {
	holds := map[param.JobID]*parleyv1.Holding{}
	for _, w := range a.runners() {
		holds[w.id] = w.holding()
	}
	for job, x := range a.config.Ranges.Holdings() {
		h := holds[job]
		if h == nil { // they came from another server
			h = &parleyv1.Holding{Job: string(job)}
			holds[job] = h
		}
		h.Era = int64(x.Era)
		h.Ranges = x.Ranges
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.session = s
	return inJobOrder(holds)
}

// orphan notes that a session is over. One that was never welcomed, as by a coordinator of another release, does not
// prolong the wait for a coordinator.
func (a *Agent) orphan(s *session) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mu.session != s {
		return
	}
	a.mu.session = nil
	if s.coordinator != "" { // only this goroutine writes it
		a.mu.alone = time.Now()
	}
}

// checkOrphans ends work that no coordinator has asked for in a long time.
func (a *Agent) checkOrphans(now time.Time) {
	a.mu.Lock()
	late := a.mu.session == nil && !a.mu.alone.IsZero() && now.Sub(a.mu.alone) > protocol.OrphanAge
	a.mu.Unlock()
	if late {
		a.dropAll("there was no coordinator for too long")
	}
}

// drop ends this node's work on a job. end is the coordinator's order, or nil if the node gives up by itself. If end is
// marked as disowned, the job continues on other nodes.
func (a *Agent) drop(id param.JobID, reason string, end *parleyv1.End) {
	a.mu.Lock()
	w := a.mu.jobs[id]
	delete(a.mu.jobs, id)
	a.mu.Unlock()
	if w == nil {
		a.config.Ranges.Drop(id, reason) // ranges that came from another server
		return
	}
	a.config.Logger.Info("job ended here", "job", id, "reason", reason)
	if end.GetDisowned() {
		w.disown(reason)
	}
	w.stop(reason)
	a.group.Go(func() { // in the background, so as not to delay heartbeats
		if end != nil && !end.GetDisowned() && !end.GetAgain() { // else the job may go on, and other servers need the probe file
			w.storage.cleanUpProbe(end.GetDonePlan())
		} else if end.GetDonePlan() != "" {
			w.storage.markDone(end.GetDonePlan())
		}
		w.wait()
		if end.GetReleaseStaged() {
			w.data.releaseStaged()
		}
		a.config.Memory.Ended(id)
	})
}

// dropAll ends all work and waits for it.
func (a *Agent) dropAll(reason string) {
	for _, w := range a.runners() {
		a.drop(w.id, reason, nil)
	}
	for _, id := range a.config.Ranges.Jobs() { // that came from other servers
		a.config.Ranges.Drop(id, reason)
	}
	a.group.Wait()
}
