package coordserver

import "slices"

// A coordinator remembers thousands of jobs that are over. What it does several times a second, or for each node, it
// does for the active ones alone.

// addLocked takes a job up.
func (s *Server) addLocked(r *jobRecord) {
	s.use.Do(func() { close(s.used) })
	s.mu.jobs[r.id] = r
	s.mu.order = append(s.mu.order, r.id)
	if r.active() {
		s.mu.active = append(s.mu.active, r)
	}
	s.noteStartLocked(r)
	r.machine.SetOtherLoad(s.otherLoadLocked(r))
	s.announceLocked(r)
}

// Used is closed when the coordinator has a job for the first time.
func (s *Server) Used() <-chan struct{} { return s.used }

// active reports whether there is anything to do for a job: it is not over, or its results are to be delivered.
func (r *jobRecord) active() bool {
	return !r.over || r.delivery.pending() || r.delivery != nil && r.delivery.File != "" && !r.delivery.Done
}

// retireLocked leaves the jobs out that are not active any more.
func (s *Server) retireLocked() {
	s.mu.active = slices.DeleteFunc(s.mu.active, func(r *jobRecord) bool { return !r.active() })
}
