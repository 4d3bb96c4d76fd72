package coordserver

import (
	"fmt"
	"time"

	"parley/coordinator"
	"parley/internal/param"
	"parley/internal/rpc"
	parleyv1 "parley/proto/parley/v1"
)

// resultDelivery copies the results of a detached job to its output directory, where the client has left a
// claim file. The nodes are asked in turn, and the one that finds the claim writes the results.
type resultDelivery struct {
	File         string // name of the claim; empty: the client could not write to the output
	Force, Fresh bool   // see parleyv1.Claim
	Resume       bool   // the job has gone on from a checkpoint
	Done         bool   // and known to be

	node  param.NodeID          // is asked now
	asked map[param.NodeID]bool // have no such file
	fault error                 // of the last attempt to write them
	again time.Time             // when all are asked anew
	pause time.Duration         // before that
}

// Nodes are asked anew after a while: a directory that they share may be mounted late, or have had no
// room.
const (
	deliverFirst = 15 * time.Second
	deliverLast  = 10 * time.Minute
)

func deliveryOf(r *parleyv1.SubmitRequest) *resultDelivery {
	c := r.GetClaim()
	if c == nil {
		return nil
	}
	return &resultDelivery{File: c.GetFile(), Force: c.GetForce(), Fresh: c.GetFresh(), Resume: r.GetResume()}
}

func (d *resultDelivery) order(r *jobRecord, done bool) *parleyv1.CoordinatorMessage {
	return &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Deliver{Deliver: &parleyv1.Deliver{
		Job: string(r.id), Output: r.job.Output, Claim: &parleyv1.Claim{File: d.File, Force: d.Force, Fresh: d.Fresh}, Resume: d.Resume, Done: done, Pass: r.pass}}}
}

// deliverLocked asks the next node whether it finds the claim of a job that is over.
func (s *Server) deliverLocked(now time.Time, r *jobRecord) {
	d := r.delivery
	if d == nil || d.File == "" || d.Done || !r.over || s.mu.sessions[d.node] != nil {
		return
	}
	if !d.again.IsZero() {
		if now.Before(d.again) {
			return
		}
		d.again, d.asked = time.Time{}, nil
	}
	if d.asked == nil {
		d.asked = map[param.NodeID]bool{}
	}
	home := s.mu.sessions[s.config.Node] // has the model
	for _, x := range append([]*session{home}, s.sessionsLocked(every)...) {
		if x != nil && !d.asked[x.member.Node] {
			d.node = x.member.Node
			x.out.Put(d.order(r, false))
			return
		}
	}
	d.node = ""
	if len(s.mu.sessions) > 0 {
		d.pause = min(max(2*d.pause, deliverFirst), deliverLast)
		d.again = now.Add(d.pause)
	}
}

// deliveredLocked takes a node's answer.
func (s *Server) deliveredLocked(now time.Time, r *jobRecord, x *session, m *parleyv1.Delivered) {
	if r.delivery == nil || r.delivery.node != x.member.Node {
		return
	}
	d, err := r.delivery, rpc.FromFault(m.GetFault())
	d.node = ""
	d.asked[x.member.Node] = true
	switch {
	case !m.GetFound(): // the next one may
	case err != nil:
		err = fmt.Errorf("node %s: %w", x.member.Node, err)
		if d.fault == nil || d.fault.Error() != err.Error() {
			r.notice(coordinator.Event{Kind: "output", Node: x.member.Node, Message: fmt.Sprintf("the results could not be written to %s: %v", r.job.Output, err)})
		}
		d.fault = err
	default:
		d.Done = true
		if r.machine.Phase() == coordinator.Done {
			r.notice(coordinator.Event{Kind: "output", Node: x.member.Node, Message: "the results are in " + r.job.Output})
		}
		x.out.Put(d.order(r, true))
	}
	s.markDirtyLocked(r)
	s.deliverLocked(now, r)
}

// pending reports whether the results of a job may be in its output in a moment: not all nodes
// have been asked yet.
func (d *resultDelivery) pending() bool {
	return d != nil && d.File != "" && !d.Done && d.pause == 0
}

// warning says what to do where a model has not come to its output; "" where there is nothing.
func (d *resultDelivery) warning(r *jobRecord) string {
	switch {
	case d == nil || d.Done || r.machine.Phase() != coordinator.Done:
		return ""
	case d.fault != nil:
		return fmt.Sprintf("the results could not be written to %s: %v: parley job fetch %s DIR copies them elsewhere", r.job.Output, d.fault, r.id)
	case d.File == "":
		return fmt.Sprintf("no node sees the output %s: parley job fetch %s DIR copies the results", r.job.Output, r.id)
	case len(d.asked) > 0 && d.node == "": // a backup may predate the delivery, which removes the claim
		return fmt.Sprintf("no node sees the output %s, or the job's claim file there is gone, as after a restore from backup: parley job fetch %s DIR copies the results", r.job.Output, r.id)
	}
	return ""
}
