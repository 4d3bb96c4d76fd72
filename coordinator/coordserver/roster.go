package coordserver

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	parleyv1 "parley/proto/parley/v1"
)

// The roster lists the members and the lost nodes. It is stored like the jobs, in a file beside their directory, so that
// the next coordinator knows who was lost before, and who was lost together with its predecessor.
const rosterSuffix = ".nodes"

// lostNode is a session that has ended, or an entry of the roster.
type lostNode struct {
	Status *parleyv1.MemberStatus
	Heard  time.Time `json:",omitzero"` // zero for a member
	due    time.Time // until when it is expected back
}

// Status lists up to maxLost lost nodes, each for lostFor.
const maxLost, lostFor = 100, time.Hour

// rosterChangedLocked has the roster persisted, after a node has joined, begun to drain, or left.
func (s *Server) rosterChangedLocked(x *session) {
	s.mu.lost = slices.DeleteFunc(s.mu.lost, func(l lostNode) bool {
		return l.Status.GetNode() == string(x.member.Node) || time.Since(l.Heard) > lostFor
	})
	s.mu.rosterDirty = true
	s.wake()
}

func (s *Server) noteLostLocked(now time.Time, x *session, cause error) {
	s.rosterChangedLocked(x)
	l := lostNode{Status: x.status(now), Heard: time.Now().Add(x.heartbeat.last.Sub(now))}
	l.Status.Cause, l.Status.Drained = cause.Error(), x.draining
	s.mu.lost = append(s.mu.lost[max(0, len(s.mu.lost)-maxLost+1):], l)
}

// lostLocked returns the nodes that were lost recently and have not come back, the latest first.
func (s *Server) lostLocked() (list []*parleyv1.MemberStatus) {
	for _, l := range slices.Backward(s.mu.lost) {
		silent := max(0, time.Since(l.Heard))
		if silent < lostFor && time.Now().After(l.due) && len(list) < maxLost {
			m := proto.CloneOf(l.Status)
			m.Silent = silent.Seconds()
			list = append(list, m)
		}
	}
	return list
}

// writeRoster persists the roster if it has changed.
func (s *Server) writeRoster() {
	s.mu.Lock()
	if !s.mu.rosterDirty || s.mu.rests {
		s.mu.Unlock()
		return
	}
	s.mu.rosterDirty = false
	roster := slices.Clone(s.mu.lost)
	for _, x := range s.sessionsLocked(every) {
		m := &parleyv1.MemberStatus{Node: string(x.member.Node), Bind: x.member.Bind, Roles: x.roles, Version: x.version, Drained: x.draining}
		roster = append(roster, lostNode{Status: m})
	}
	commit := s.mu.commit
	leaving := slices.Clone(s.mu.leaving)
	s.mu.Unlock()
	text, err := json.Marshal(roster)
	if err == nil {
		err = s.commit(StoreChange{Roster: text}, commit)
	}
	if err != nil {
		s.config.Logger.Warn("cannot persist the list of nodes", "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range leaving {
		x.drainStored = true
	}
	s.releaseLocked()
}

// loadRoster returns all nodes of the stored roster as lost. Its members have a moment to register.
func (s *Server) loadRoster() (roster []lostNode) {
	text, err := os.ReadFile(s.store.dir + rosterSuffix)
	if err != nil || json.Unmarshal(text, &roster) != nil {
		return nil // no job depends on it
	}
	roster = slices.DeleteFunc(roster, func(l lostNode) bool { return l.Status == nil })
	for i := range roster {
		if l := &roster[i]; l.Heard.IsZero() {
			l.Heard = time.Now()
			l.due = l.Heard.Add(s.config.Limits.Takeover)
			l.Status.Cause = "it has not registered since the coordinator changed or restarted"
		}
	}
	return roster
}
