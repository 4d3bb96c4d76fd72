package coordserver

// This file sends a job's orders to the nodes, in their sequence. The jobDriver calls it with a machine's output, and
// the storeWriter after a write. An order may have to wait twice.
//
// First, some orders wait in jobRecord.orders until the job's state is persisted: see mustPersistFirstLocked.
//
// Second, some orders carry manifests, which describe the job's training and test data. Their dictionaries may take
// hundreds of megabytes. Packing (serializing and compressing) or hashing them can take longer than a node's lease, so
// such orders are completed in the background, without the lock. Later orders of the same job wait behind them in
// jobRecord.outbox.
//
// A panic must fail only its job. guardLocked sees to that under the lock. Without the lock, catch turns the panic into
// an error, and abortLocked then fails the job.

import (
	"bytes"
	"slices"

	"parley/coordinator"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// outgoingOrder is an order that is waiting to be sent to a session.
type outgoingOrder struct {
	to      *session                     // the receiver, whose session may end meanwhile
	message *parleyv1.CoordinatorMessage // that of the order
	fill    func()                       // completes the message, without the lock; nil if it is complete
	packed  *packedManifests             // from which fill takes the manifests, if the message has any
}

// postLocked sends an order when it is complete, and after all earlier ones of its job.
func (jd *jobDriver) postLocked(r *jobRecord, o outgoingOrder) {
	switch {
	case len(r.outbox) > 0: // flushOutbox is running
		r.outbox = append(r.outbox, o)
	case o.fill == nil:
		o.to.out.Put(o.message)
	case !jd.stopped: // a coordinator that is shutting down starts no goroutine, and drops the order
		r.outbox = append(r.outbox, o)
		jd.tasks.Go(func() { jd.flushOutbox(r) })
	}
}

// flushOutbox completes and sends the orders in a job's outbox, in a goroutine of its own. An order stays in the outbox
// until it is sent, so that later ones queue behind it while the lock is released. An incomplete order that nobody
// needs any more is dropped.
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
		// Prepare has trainers open the data, and carries the manifests that the job trains with. It always has a fill,
		// so it always passes here, and that fill has cached what follows. The stored training manifest differs from
		// the order's in having the model's initial weights.
		if p := o.message.GetPrepare(); p != nil {
			jd.keepManifestsLocked(r, [2][]byte{o.packed.stored(), p.GetTest()}, o.packed.parts())
		}
		o.to.out.Put(o.message)
	}
	r.outbox = nil
}

// keepManifestsLocked schedules the packed manifests of a Prepare order to be persisted, unless they are unchanged.
// packed has that of the training data, and then that of the test data or nil. parts are the pieces of large
// dictionaries, which the manifests only name.
func (jd *jobDriver) keepManifestsLocked(r *jobRecord, packed [2][]byte, parts []*dictionary.Part) {
	if !r.over && jd.jobs.has(r) && !slices.EqualFunc(r.manifests[:], packed[:], bytes.Equal) {
		r.manifests = packed
		r.parts = parts
		r.written.manifests = false
		jd.markDirtyLocked(r)
		// The jobDriver will prepare the model's files from the new manifests, ahead of saving.
		r.packDue = true
	}
}

// mustPersistFirstLocked reports whether a job's orders must wait until the state that led to them is persisted. They
// must in these cases:
//
//   - Earlier orders still wait for a write.
//   - An order is Durable: it is a step of a stream job, which must be replayed exactly after a restart, or it ends the
//     first fit of data.refit, whose ranges must not be confused with those of the second.
//   - An order may begin the next epoch of early stopping (AfterScores). It does not wait for a failed write to be
//     retried, since a full disk would otherwise halt training.
//   - The job has ended. Nodes then drop their work, which a coordinator that did not know of the end would try to take
//     over.
//   - In a Raft group, an order is Binding: it creates, moves, replicates or promotes ranges, and so changes which
//     replicas are valid. A single coordinator does not store the list of replicas, so it need not wait.
func (jd *jobDriver) mustPersistFirstLocked(r *jobRecord) bool {
	if !jd.persists() { // the coordinator has no data directory
		return false
	}
	if !r.written.failed && slices.ContainsFunc(r.orders, func(o coordinator.Order) bool { return o.AfterScores }) {
		return true
	}
	over, _ := r.machine.Ended()
	// r.written says which parts of the job's state are stored. Its outcome is its report or its fault.
	return r.ordersAwaitWrite || slices.ContainsFunc(r.orders, coordinator.Order.Durable) || over && !r.written.outcome ||
		jd.replicated() && slices.ContainsFunc(r.orders, coordinator.Order.Binding)
}

// releaseOrdersLocked completes and posts the first n orders in r.orders. Those for nodes that have left are dropped.
func (jd *jobDriver) releaseOrdersLocked(r *jobRecord, n int) {
	orders := r.orders[:n]
	r.orders = slices.Clone(r.orders[n:])
	jd.guardLocked(r, func() {
		for _, o := range orders {
			// A stream's orders often wait for a write. If the job has ended since, their data is already freed.
			obsolete := r.over && o.Message.GetEnd() == nil && r.job.IsStream()
			if x := jd.nodes.byNode[o.To]; x != nil && !obsolete {
				fill := r.complete(o)
				jd.postLocked(r, outgoingOrder{to: x, message: o.Message, fill: fill, packed: r.packed})
			}
		}
	})
}
