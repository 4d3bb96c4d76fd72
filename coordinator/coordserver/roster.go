package coordserver

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	parleyv1 "parley/proto/parley/v1"
)

// rosterSuffix is appended to the name of the job directory to name the roster, a file that lists the current members
// and the lost nodes. It is persisted like the jobs, so that the next coordinator can report nodes that were lost
// earlier, or together with the previous coordinator.
const rosterSuffix = ".nodes"

// lostNode is a session that has ended, or an entry of the roster.
type lostNode struct {
	Status   *parleyv1.MemberStatus
	Heard    time.Time `json:",omitzero"`  // zero for a member
	Leader   bool      `json:",omitempty"` // it has written the roster
	due      time.Time // it is not reported as lost before this time
	suspects []suspect // the jobs to blame if it turns out to have died
}

// Status lists up to maxLost lost nodes, each for lostFor.
const maxLost, lostFor = 100, time.Hour

// rosterChanged has the roster persisted, after a node has joined, begun to drain, or left.
func (t *sessionTable) rosterChanged(x *session) {
	t.lost = slices.DeleteFunc(t.lost, func(l lostNode) bool {
		return l.Status.GetNode() == string(x.member.Node) || time.Since(l.Heard) > lostFor
	})
	t.rosterDirty = true
	t.wakeStore()
}

func (t *sessionTable) noteLost(now time.Time, x *session, cause error) *lostNode {
	t.rosterChanged(x)
	l := lostNode{Status: x.status(now), Heard: time.Now().Add(x.heartbeat.last.Sub(now))}
	l.Status.Cause, l.Status.Drained = cause.Error(), x.draining
	t.lost = append(t.lost[max(0, len(t.lost)-maxLost+1):], l)
	return &t.lost[len(t.lost)-1]
}

// recentlyLost returns the nodes that were lost recently and have not come back, the latest first.
func (t *sessionTable) recentlyLost() (list []*parleyv1.MemberStatus) {
	for _, l := range slices.Backward(t.lost) {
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
	if !s.mu.nodes.rosterDirty || s.mu.lead.standby {
		s.mu.Unlock()
		return
	}
	s.mu.nodes.rosterDirty = false
	roster := slices.Clone(s.mu.nodes.lost)
	for _, x := range s.mu.nodes.filter(every) {
		m := &parleyv1.MemberStatus{Node: string(x.member.Node), Bind: x.member.Bind, Roles: x.roles, Version: x.version, Drained: x.draining}
		roster = append(roster, lostNode{Status: m, Leader: x.member.Home})
	}
	commit := s.mu.lead.commit
	leaving := slices.Clone(s.mu.nodes.leaving)
	s.mu.Unlock()
	text, err := json.Marshal(roster)
	if err == nil {
		err = s.store.commit(StoreChange{Roster: text}, commit)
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

// loadRoster returns all nodes of the stored roster as lost. Those that were still members are not reported until grace
// has passed, which gives them time to register again.
func (st *jobStore) loadRoster(grace time.Duration) (roster []lostNode) {
	text, err := os.ReadFile(st.dir + rosterSuffix)
	if err != nil || json.Unmarshal(text, &roster) != nil {
		return nil // no job depends on it
	}
	roster = slices.DeleteFunc(roster, func(l lostNode) bool { return l.Status == nil })
	for i := range roster {
		if l := &roster[i]; l.Heard.IsZero() {
			l.Heard = time.Now()
			l.due = l.Heard.Add(grace)
			l.Status.Cause = "it has not registered since the coordinator changed or restarted"
		}
	}
	return roster
}
