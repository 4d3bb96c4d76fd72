package coordserver

import (
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// JobLog reads the events and the outcome of a job from within the coordinator's process. Unlike Watch, it
// still works after the job was removed. It is safe for concurrent use.
type JobLog struct {
	server *Server
	record *jobRecord
	term   int
}

// ID returns the job's id.
func (l JobLog) ID() param.JobID { return l.record.id }

// Read returns the job's status with its job file, its events from number from on, and its outcome if it has
// ended. In a Raft group these are the committed ones. It returns nil once this coordinator has lost its
// leadership: the next leader observes the job anew.
func (l JobLog) Read(from int) *parleyv1.WatchReply {
	s, r := l.server, l.record
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.lead.term != l.term {
		return nil
	}
	sure := committedState{len(r.events), r.over}
	if s.replicated() && s.mu.jobs.has(r) {
		sure = r.committed
	}
	reply := &parleyv1.WatchReply{Status: s.statusLocked(r, s.nowLocked(), true), Events: r.events[from:max(from, sure.events)]}
	if sure.over {
		reply.Outcome = r.outcome
	}
	return reply
}
