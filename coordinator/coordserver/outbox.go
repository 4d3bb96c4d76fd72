package coordserver

import (
	"bytes"
	"slices"

	parleyv1 "parley/proto/parley/v1"
)

// A manifest has the dictionaries of the data, which may be hundreds of megabytes. To pack or hash
// them takes longer than a lease, so that is done without the lock. The later orders of the same job wait.

// outgoingOrder is an order that is waiting to be sent to a session.
type outgoingOrder struct {
	to      *session
	message *parleyv1.CoordinatorMessage
	fill    func() // completes the message, without the lock; nil if it is complete
}

// postLocked sends an order when it is complete, and after all earlier ones of its job.
func (s *Server) postLocked(r *jobRecord, o outgoingOrder) {
	switch {
	case len(r.outbox) > 0:
		r.outbox = append(r.outbox, o)
	case o.fill == nil:
		o.to.out.Put(o.message)
	case !s.mu.stopped:
		r.outbox = append(r.outbox, o)
		s.tasks.Go(func() { s.flush(r) })
	}
}

// flush completes and sends the orders of a job that wait.
func (s *Server) flush(r *jobRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; len(r.outbox) > 0; r.outbox = r.outbox[1:] {
		o := r.outbox[0]
		if o.fill != nil {
			if r.over || s.mu.stopped || s.mu.sessions[o.to.member.Node] != o.to {
				continue
			}
			s.mu.Unlock()
			err := s.catch(r.id, o.fill)
			s.mu.Lock()
			if err != nil {
				s.abortLocked(r, err)
				continue
			}
		}
		if p := o.message.GetPrepare(); p != nil {
			s.keepManifestsLocked(r, [2][]byte{p.GetTrain(), p.GetTest()})
		}
		o.to.out.Put(o.message)
	}
	r.outbox = nil
}

// keepManifestsLocked has the manifests persisted that trainers are prepared with.
func (s *Server) keepManifestsLocked(r *jobRecord, packed [2][]byte) {
	if !r.over && s.mu.jobs[r.id] == r && !slices.EqualFunc(r.manifests[:], packed[:], bytes.Equal) {
		r.manifests, r.written.manifests = packed, false
		s.markDirtyLocked(r)
		s.guardLocked(r, func() { s.packAheadLocked(r) })
	}
}
