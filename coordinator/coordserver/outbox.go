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
func (jd *jobDriver) postLocked(r *jobRecord, o outgoingOrder) {
	switch {
	case len(r.outbox) > 0:
		r.outbox = append(r.outbox, o)
	case o.fill == nil:
		o.to.out.Put(o.message)
	case !jd.stopped:
		r.outbox = append(r.outbox, o)
		jd.tasks.Go(func() { jd.flushOutbox(r) })
	}
}

// flush completes and sends the orders of a job that wait.
func (jd *jobDriver) flushOutbox(r *jobRecord) {
	jd.mu.Lock()
	defer jd.mu.Unlock()
	for ; len(r.outbox) > 0; r.outbox = r.outbox[1:] {
		o := r.outbox[0]
		if o.fill != nil {
			if r.over || jd.stopped || !jd.nodes.has(o.to) {
				continue
			}
			jd.mu.Unlock()
			err := jd.catch(r.id, o.fill)
			jd.mu.Lock()
			if err != nil {
				jd.abortLocked(r, err)
				continue
			}
		}
		if p := o.message.GetPrepare(); p != nil {
			jd.keepManifestsLocked(r, [2][]byte{o.packed.stored(), p.GetTest()}, o.packed.parts())
		}
		o.to.out.Put(o.message)
	}
	r.outbox = nil
}

// keepManifestsLocked schedules the packed manifests of a Prepare order to be persisted, unless they are unchanged.
func (jd *jobDriver) keepManifestsLocked(r *jobRecord, packed [2][]byte, parts []*dictionary.Part) {
	if !r.over && jd.jobs.has(r) && !slices.EqualFunc(r.manifests[:], packed[:], bytes.Equal) {
		r.manifests, r.parts, r.written.manifests = packed, parts, false
		jd.markDirtyLocked(r)
		r.packDue = true
	}
}

// mustPersistFirstLocked reports whether a job's orders must wait until the state that led to them is
// persisted. Nodes release a finished job only after that.
func (jd *jobDriver) mustPersistFirstLocked(r *jobRecord) bool {
	if !jd.persists() {
		return false
	}
	over, _ := r.machine.Ended()
	return r.ordersAwaitWrite || slices.ContainsFunc(r.orders, coordinator.Order.Durable) || over && !r.written.outcome ||
		jd.replicated() && slices.ContainsFunc(r.orders, coordinator.Order.Binding)
}

// releaseOrdersLocked sends the first n pending orders.
func (jd *jobDriver) releaseOrdersLocked(r *jobRecord, n int) {
	var orders []coordinator.Order
	orders, r.orders = r.orders[:n], slices.Clone(r.orders[n:])
	jd.guardLocked(r, func() {
		for _, o := range orders {
			// A stream's orders often wait for a write. If the job has ended since, their data is already freed.
			obsolete := r.over && o.End == nil && r.job.IsStream()
			if x := jd.nodes.byNode[o.To]; x != nil && !obsolete {
				m, fill := r.encode(o)
				jd.postLocked(r, outgoingOrder{x, m, fill, r.packed})
			}
		}
	})
}
