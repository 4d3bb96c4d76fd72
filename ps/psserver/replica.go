package psserver

import (
	"context"
	"time"

	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/ps"
)

// This file replicates ranges, for jobs with run.replicas: 2. On the server of the primary, the node's agent calls
// BeginReplica, sends the range's state to another server, which calls AdoptReplica, and then calls AttachReplica. From
// then on the primary sends each update to the replica, and holds back responses until the replica has acknowledged
// what they reveal (ps.ReplicationGate). If the primary's server fails, Promote puts the replica in its place.
//
// A view numbers the successive replicas of a range, and is part of a replica's id (param.RangeID.Copy).
//
// An update is what the replica needs to repeat one change of the range: the sum of a synchronous round, or else a
// single contribution. The gate numbers the updates, and is Ready once the replica could take over without losing
// anything that a worker was told. A hostedRange is a range or replica on this server, and h.mu.core its state
// machine. To retire it is to reject its pending and future requests.

// replicaLink is the primary's state for the replica of one range.
type replicaLink struct {
	gate           ps.ReplicationGate[deferredResponse] // holds the responses that wait for the replica
	client         ReplicaClient                        // nil until the replica is on its server
	queue          []ps.Push                            // updates that wait for client to be set
	ready          func(error)                          // the callback of AttachReplica
	notified       bool                                 // notifyReady has called ready
	comparing      bool                                 // a digest request to the replica is in flight
	nextComparison time.Time                            // the earliest time of the next digest request
}

// ReplicaClient sends updates to the server of a replica, in order.
type ReplicaClient interface {
	// Send sends one update of the range. done is called when the replica has applied it, or with an error if
	// replication has failed.
	Send(p ps.Push, done func(error))
	// Digest requests the replica's checksum of some columns (ps.Range.Digest), as of the given number of applied
	// updates. It calls tell with the checksum or an error.
	Digest(offsets []uint32, applied int64, tell func(uint32, error))
}

// A range compares digests with its replica at most once per compareEvery, and spends at most 1/compareShare of its
// time on computing them. Replicas differ only through a bug or a hardware fault, so the check is kept cheap.
const (
	compareEvery = time.Second
	compareShare = 200
)

// deferredResponse is a response that waits for the replica's acknowledgement.
type deferredResponse struct {
	send   func()      // sends the response
	reject func(error) // sends an error instead, if the range is retired first
}

// errAwaitingReplica rejects the requests to a range that must send no response before its replica is ready.
var errAwaitingReplica = param.Errorf(param.NotOwner, "the range has just moved here and is waiting for its replica")

// ReplicaOptions say how a replica is created.
type ReplicaOptions struct {
	// Whole is for a range that has just moved here and has sent no response yet. It rejects requests until the replica
	// has caught up, and the replica also gets the previous version. So the replica can take over at once, and not only
	// after the next update.
	Whole bool
}

// BeginReplica returns the state of a range for a new replica on another server, and records all updates from then on.
// The handover has no snapshot yet: the caller takes that from the ps.FrozenRange, while training continues.
//
// ctx has to end before the replica is detached or another one begins. A call that is late, as after waiting for a long
// round, then leaves the range alone. The same holds for AttachReplica.
func (s *Server) BeginReplica(ctx context.Context, job param.JobID, id param.RangeID,
	how ReplicaOptions) (*RangeTransfer, *ps.FrozenRange, error) {
	// copyable finds the range, and fails if the server has no memory for a copy of it.
	h, err := s.copyable(job, id)
	if err != nil {
		return nil, nil, err
	}
	// This pass is the job's access token, which the replica's server will require too. It is unrelated to the gate's
	// Pass.
	pass := s.pass(job)
	h.mu.Lock()
	defer h.mu.Unlock()
	if ctx.Err() != nil {
		return nil, nil, context.Cause(ctx)
	}
	h.detachReplicaLocked()
	// A worker may have reached the range already, if that has returned to its former server. The replica would then
	// lack what the worker was told, so it cannot be Whole.
	if err := h.mu.core.CheckNoRequests(); how.Whole && err != nil {
		return nil, nil, err
	}
	h.mu.replica = &replicaLink{}
	if how.Whole {
		// A fresh gate blocks all requests until the replica has caught up, and is Ready from then on.
		h.mu.replica.gate.MarkFresh()
	}
	// From now on the range records its updates, for DrainUpdates. Freeze(0) below returns a view of all its columns at
	// this version, and not only of those that have changed.
	h.mu.core.SetReplicating(true)
	handover := h.mu.core.ReplicaState(nil, how.Whole)
	return &RangeTransfer{Spec: h.mu.core.Spec(), Era: h.era, Pass: pass, Handover: handover}, h.mu.core.Freeze(0), nil
}

// AttachReplica starts sending updates to a replica that is now on its server. ready is called when the
// replica can take over, or with an error when it cannot follow. It is called again, with a param.Corrupt
// error, if the two diverge.
func (s *Server) AttachReplica(ctx context.Context, job param.JobID, id param.RangeID, client ReplicaClient,
	ready func(error)) error {
	h, err := s.findRange(job, id)
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	f := h.mu.replica
	if f == nil || ctx.Err() != nil {
		return param.Errorf(param.Stale, "range %d of job %s no longer has a replica", id, job)
	}
	f.client = client
	f.ready = ready
	for _, p := range f.queue {
		h.sendUpdateLocked(f, p)
	}
	f.queue = nil
	// Update 0 stands for the initial state, which the replica now has. Without later updates it has caught up.
	f.gate.Acknowledge(0)
	f.notifyReady(nil)
	return nil
}

// notifyReady calls ready once, when the replica is ready or has failed.
func (f *replicaLink) notifyReady(err error) {
	if (err != nil || f.gate.Ready()) && !f.notified {
		f.notified = true
		go f.ready(err) // it may take a while
	}
}

// DetachReplica lets a range continue without a replica.
func (s *Server) DetachReplica(job param.JobID, id param.RangeID) {
	if h, err := s.findRange(job, id); err == nil {
		h.locked(h.detachReplicaLocked)
	}
}

// detachReplicaLocked stops replicating, and sends the responses that have waited for the replica.
func (h *hostedRange) detachReplicaLocked() {
	f := h.mu.replica
	h.mu.replica = nil
	h.mu.core.SetReplicating(false)
	if f != nil {
		for _, a := range f.gate.Drop() {
			a.send()
		}
	}
}

// replicateLocked sends the range's new updates to its replica.
func (h *hostedRange) replicateLocked() {
	f := h.mu.replica
	if f == nil {
		return
	}
	updates := h.mu.core.DrainUpdates()
	for _, p := range updates {
		if f.client == nil {
			f.queue = append(f.queue, p)
		} else {
			h.sendUpdateLocked(f, p)
		}
	}
	if f.client != nil && len(updates) > 0 && !f.comparing && time.Now().After(f.nextComparison) {
		h.compareLocked(f, updates[len(updates)-1].Offsets)
	}
}

// compareLocked checks that the replica has the same values as the range in the columns that have just changed. The
// request follows the updates on the same stream, so the replica answers it in the same state.
func (h *hostedRange) compareLocked(f *replicaLink, offsets []uint32) {
	r := h.mu.core
	began := time.Now()
	id := r.Spec().ID
	applied := r.Applied()
	digest := r.Digest(offsets)
	f.comparing = true
	f.nextComparison = time.Now().Add(max(compareEvery, compareShare*time.Since(began)))
	f.client.Digest(offsets, applied, func(other uint32, err error) {
		h.locked(func() { f.comparing = false })
		if err == nil && other != digest {
			go f.ready(param.Errorf(param.Corrupt, "range %d and its replica differ after %d updates", id, applied))
		}
	})
}

// sendUpdateLocked has the gate number an update, and sends it to the replica.
func (h *hostedRange) sendUpdateLocked(f *replicaLink, p ps.Push) {
	number := f.gate.Send(time.Now())
	f.client.Send(p, func(err error) { h.acknowledge(f, number, err) })
}

// acknowledge takes the replica's response to the update with the given number. It ignores a link that was detached.
func (h *hostedRange) acknowledge(f *replicaLink, number int64, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.replica != f {
		return
	}
	if err == nil { // otherwise responses wait until the replica is detached
		for _, a := range f.gate.Acknowledge(number) {
			a.send()
		}
	}
	f.notifyReady(err)
}

// passLocked reports whether the response to a pull may be given now. Else it waits for the replica.
func (h *hostedRange) passLocked(w responseTarget, a ps.PullResponse) bool {
	return h.mu.replica.gate.Pass(deferredResponse{
		send: func() { w.respond(a) },
		reject: func(err error) {
			a.Drop()
			w.reject(err)
		},
	})
}

// passPushLocked is passLocked for the acknowledgement of a contribution. In synchronous rounds the replica gets only
// the sum of a whole round, so the acknowledgement waits until the round is complete and the replica has that sum.
func (h *hostedRange) passPushLocked(round param.Round, id uint64, out *replyQueue) bool {
	tell := func(err error) { out.put(wire.Reply{ID: id, Refused: err}) }
	return h.mu.replica.gate.PassPush(h.mu.core, round, deferredResponse{func() { tell(nil) }, tell})
}

// passFence reports whether a fence may be confirmed now. If not, it calls done once the replica has all updates.
// Workers will not repeat the rounds before the fence, so a failover must not lose these.
func (h *hostedRange) passFence(done func(error)) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.replica == nil || h.mu.replica.gate.Pass(deferredResponse{func() { done(nil) }, done})
}

// AdoptReplica installs the replica of a range whose primary is on another server.
func (s *Server) AdoptReplica(job param.JobID, v param.ReplicaView, era int, r *ps.Range) error {
	return s.adopt(job, r.Spec().ID.Copy(v), era, r)
}

// Promote turns replicas into primaries, after a failure. Requests with terms older than the given ones are rejected.
// The error is NotOwner if a replica is not on this server. copies are the ids of the replicas, and terms has a term
// for each worker.
func (s *Server) Promote(job param.JobID, copies []param.RangeID, terms []param.Term) error {
	promoted, replaced, err := s.promote(job, copies)
	for _, h := range replaced { // their pending requests are retried
		h.retire(param.Errorf(param.NotOwner, "a range of job %s was replaced by its promoted replica", job))
	}
	for _, h := range promoted {
		for w, term := range terms {
			if _, err := h.fence(param.Worker(w), term); err != nil {
				return err
			}
		}
	}
	return err
}

// promote moves replicas to the ids of their ranges, all or none. It also returns the ranges that had these ids here.
func (s *Server) promote(job param.JobID, copies []param.RangeID) (promoted, replaced []*hostedRange, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ranges := s.mu.jobs[job]
	for _, id := range copies {
		if ranges[id] == nil {
			return nil, nil, param.Errorf(param.NotOwner, "the replica of range %d of job %s is not on this node",
				id.Original(), job)
		}
	}
	for _, id := range copies {
		if old := ranges[id.Original()]; old != nil {
			replaced = append(replaced, old)
		}
		ranges[id].isReplica.Store(false) // before a worker can find it: its push would be taken for a replicated update
		promoted = append(promoted, ranges[id])
		ranges[id.Original()] = ranges[id]
		delete(ranges, id)
	}
	return promoted, replaced, nil
}

// DropReplicas drops the replica of a range in a view, or all its replicas on this server if view is 0.
func (s *Server) DropReplicas(job param.JobID, of param.RangeID, view param.ReplicaView) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, h := range s.mu.jobs[job] {
		if id.IsCopy() && id.Original() == of && (view == 0 || id == of.Copy(view)) {
			delete(s.mu.jobs[job], id)
			// A replica that still computes holds up the requests behind it on its stream. Server.Computing goes on
			// reporting it from this list, so that the coordinator does not take the delay for a hang.
			if h.busy() {
				s.mu.dropped = append(s.mu.dropped, h)
			}
		}
	}
}
