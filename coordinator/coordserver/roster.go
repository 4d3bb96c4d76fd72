package coordserver

// This file keeps the list of lost nodes, and stores it. A node is lost when its session, its stream to the
// coordinator, has ended. That includes one that has drained, which means that it has asked to leave and hand its work
// over. Sessions go by the pausableClock, which leaves out the time during which this process was suspended. Stored
// times are system times.

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	parleyv1 "parley/proto/parley/v1"
)

// rosterSuffix is appended to the name of the directory of jobs to name the file of the roster, which lists the current
// members and the lost nodes. It is persisted like the jobs, so that the next coordinator can report nodes that were
// lost earlier, or together with the previous coordinator.
const rosterSuffix = ".nodes"

// roster remembers the nodes that were lost, which Server.Status lists. membership updates it under the lock, and the
// storeWriter persists it together with the current members.
type roster struct {
	lost      []lostNode // the oldest first
	dirty     bool       // the members or the lost nodes have changed since the last write
	wakeStore func()     // has the storeWriter look for changes; it does not block
}

// lostNode is a node whose session has ended. The roster's file is a JSON list of these, in which the members have
// entries too: to the next coordinator they are lost, until they register again.
type lostNode struct {
	Status *parleyv1.MemberStatus // the node's last status, with the cause of its loss
	Heard  time.Time              `json:",omitzero"`  // the system time of its last message; zero for a member
	Leader bool                   `json:",omitempty"` // it has hosted the coordinator that wrote the file

	reportAfter time.Time // it is not reported as lost before this time
	suspects    []suspect // the jobs to blame if it turns out to have died
}

// These bound the lost nodes that Server.Status lists. They let an operator look into a recent failure, and keep the
// list short in a cluster whose nodes come and go.
const (
	maxLost = 100       // the number of nodes
	lostFor = time.Hour // the time since a node was last heard
)

// noteChange has the roster persisted, after a node has joined, begun to drain, or left. It drops an earlier entry of
// that node, and those that are too old.
func (r *roster) noteChange(x *session) {
	r.lost = slices.DeleteFunc(r.lost, func(l lostNode) bool {
		return l.Status.GetNode() == string(x.member.Node) || time.Since(l.Heard) > lostFor
	})
	r.dirty = true
	r.wakeStore()
}

// noteLost adds a node whose session has ended. now is by the pausableClock. The result is valid until the roster
// changes again.
func (r *roster) noteLost(now time.Time, x *session, cause error) *lostNode {
	r.noteChange(x)
	// Heard is stored, so it is converted from the pausableClock to the system time.
	l := lostNode{Status: x.status(now), Heard: time.Now().Add(x.heartbeat.last.Sub(now))}
	l.Status.Cause = cause.Error()
	l.Status.Drained = x.draining
	r.lost = append(r.lost[max(0, len(r.lost)-maxLost+1):], l)
	return &r.lost[len(r.lost)-1]
}

// recentlyLost returns the nodes that were lost recently and have not come back, the latest first.
func (r *roster) recentlyLost() (list []*parleyv1.MemberStatus) {
	for _, l := range slices.Backward(r.lost) {
		silent := max(0, time.Since(l.Heard))
		if silent < lostFor && time.Now().After(l.reportAfter) && len(list) < maxLost {
			m := proto.CloneOf(l.Status)
			m.Silent = silent.Seconds()
			list = append(list, m)
		}
	}
	return list
}

// writeRoster persists the roster if it has changed. A failure is only logged, since no job depends on the roster. The
// coordinator's own node may leave afterwards, if it has waited for this write. Without it, the next coordinator would
// not know that this node had drained. A coordinator on standby, which is not the leader, writes nothing.
func (w *storeWriter) writeRoster() {
	w.mu.Lock()
	if !w.members.roster.dirty || w.lead.standby {
		w.mu.Unlock()
		return
	}
	w.members.roster.dirty = false
	nodes := slices.Clone(w.members.roster.lost)
	for _, x := range w.nodes.filter(anySession) {
		m := &parleyv1.MemberStatus{
			Node:    string(x.member.Node),
			Bind:    x.member.Bind,
			Roles:   x.roles,
			Version: x.version,
			Drained: x.draining,
		}
		// Home marks the coordinator's own node. If that has died, the next coordinator suspects all running jobs.
		nodes = append(nodes, lostNode{Status: m, Leader: x.member.Home})
	}
	commit := w.lead.commit // appends to the log of the Raft group; nil without one
	leaving := slices.Clone(w.members.draining)
	w.mu.Unlock()
	text, err := json.Marshal(nodes)
	if err == nil {
		err = w.store.commit(StoreChange{Roster: text}, commit)
	}
	if err != nil {
		w.config.Logger.Warn("cannot persist the list of nodes", "error", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	// drainStored ends the wait for this write, even if it has failed. releaseDrainedLocked then lets go the draining
	// nodes that have no work left.
	for _, x := range leaving {
		x.drainStored = true
	}
	w.members.releaseDrainedLocked()
}

// loadRoster returns all nodes of the stored roster as lost. Those that were still members are not reported until grace
// has passed, which gives them time to register again.
func (st *jobStore) loadRoster(grace time.Duration) (nodes []lostNode) {
	text, err := os.ReadFile(st.dir + rosterSuffix)
	if err != nil || json.Unmarshal(text, &nodes) != nil {
		return nil // no job depends on it
	}
	nodes = slices.DeleteFunc(nodes, func(l lostNode) bool { return l.Status == nil })
	for i := range nodes {
		if l := &nodes[i]; l.Heard.IsZero() {
			l.Heard = time.Now()
			l.reportAfter = l.Heard.Add(grace)
			l.Status.Cause = "it has not registered since the coordinator changed or restarted"
			if l.Status.Drained {
				l.Status.Cause = "it was draining when the coordinator changed or restarted"
			}
		}
	}
	return nodes
}
