package coordserver

import (
	"bytes"
	"slices"

	"parley/coordinator"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// A manifest contains the dictionaries of the data, which may take hundreds of megabytes. Packing or hashing them can
// take longer than a node's lease, so orders are completed without the server's lock. To keep their sequence, later
// orders of the same job wait in its outbox.

// outgoingOrder is an order that is waiting to be sent to a session.
type outgoingOrder struct {
	to      *session
	message *parleyv1.CoordinatorMessage
	fill    func()           // completes the message, without the lock; nil if it is complete
	packed  *packedManifests // from which fill takes the manifests, if the message has any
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
			if r.over || s.mu.stopped || !s.mu.nodes.has(o.to) {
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
			s.keepManifestsLocked(r, [2][]byte{o.packed.stored(), p.GetTest()}, o.packed.parts())
		}
		o.to.out.Put(o.message)
	}
	r.outbox = nil
}

// keepManifestsLocked schedules the packed manifests of a Prepare order to be persisted, unless they are unchanged.
func (s *Server) keepManifestsLocked(r *jobRecord, packed [2][]byte, parts []*dictionary.Part) {
	if !r.over && s.mu.jobs.has(r) && !slices.EqualFunc(r.manifests[:], packed[:], bytes.Equal) {
		r.manifests, r.parts, r.written.manifests = packed, parts, false
		s.markDirtyLocked(r)
		r.packDue = true
	}
}

// dispatchLocked sends a machine's orders and records its events.
func (s *Server) dispatchLocked(r *jobRecord) {
	s.guardLocked(r, func() { s.takeOutputLocked(r) })
}

func (s *Server) takeOutputLocked(r *jobRecord) {
	if shortage := r.machine.Shortage(); shortage != nil && !r.over {
		s.retryShortageLocked(r, shortage)
	}
	orders, events := r.machine.TakeOutput()
	r.appendEvents(events)
	if slices.ContainsFunc(orders, coordinator.Order.EndsFirstFit) {
		clear(r.orders) // their plan is gone; their number stays, which a write in progress has recorded
	}
	r.orders = append(r.orders, orders...)
	if !s.mustPersistFirstLocked(r) {
		s.releaseOrdersLocked(r, len(r.orders))
	}
	if len(orders)+len(events) > 0 {
		s.markDirtyLocked(r)
	}
	if over, _ := r.machine.Ended(); over && !r.over {
		r.finish(s.config)
		s.noteEndLocked(r)
		s.startLocked(s.nowLocked())
	}
	if r.packDue && !r.over && r.machine.Phase() != coordinator.Preparing { // until then, nodes wait for the coordinator
		r.packDue = false
		s.packAheadLocked(r)
	}
	r.tasks = append(r.tasks, r.machine.TakeTasks()...)
	if len(r.tasks) > 0 && !r.busy && !s.mu.stopped {
		r.busy = true
		s.tasks.Go(func() { s.runTasks(r) })
	}
}

// mustPersistFirstLocked reports whether a job's orders must wait until the state that led to them is
// persisted. Nodes release a finished job only after that.
func (s *Server) mustPersistFirstLocked(r *jobRecord) bool {
	if s.store.dir == "" {
		return false
	}
	over, _ := r.machine.Ended()
	return r.writing || slices.ContainsFunc(r.orders, coordinator.Order.Durable) || over && !r.written.outcome ||
		s.replicated() && slices.ContainsFunc(r.orders, coordinator.Order.Binding)
}

// releaseOrdersLocked sends the first n pending orders.
func (s *Server) releaseOrdersLocked(r *jobRecord, n int) {
	var orders []coordinator.Order
	orders, r.orders = r.orders[:n], slices.Clone(r.orders[n:])
	s.guardLocked(r, func() {
		for _, o := range orders {
			// A stream's orders often wait for a write. If the job has ended since, their data is already freed.
			obsolete := r.over && o.End == nil && r.job.IsStream()
			if x := s.mu.nodes.byNode[o.To]; x != nil && !obsolete {
				m, fill := r.encode(o)
				s.postLocked(r, outgoingOrder{x, m, fill, r.packed})
			}
		}
	})
}
