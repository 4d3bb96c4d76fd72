package coordinator

import (
	"cmp"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// member is a live node of this job.
type member struct {
	Member
	draining    bool          // it is leaving, so its work moves elsewhere
	storage     storageAccess // only servers are probed
	trainer     trainerState
	outdated    bool    // it has the job of an earlier trial, and must be prepared again
	step        uint64  // the ticket of the last stream step that it was sent
	held        bool    // it had state of the job at the takeover
	speed       float64 // measured relative speed of its cores (see capacity); 0 until measured
	latestSpeed float64 // the last measurement in training, even if it was not worth changing the shares; 0 before
	store       string  // why it waits for a data store, if it does
	saved       float64 // as in NodeProgress
}

// trainerState says whether a trainer has opened the job's data.
type trainerState int

const (
	unasked  trainerState = iota
	asked                 // a PrepareOrder is pending
	prepared              // it can host workers
	excluded              // it cannot read the data
)

// memberList holds the live nodes of a job, sorted by name.
type memberList []*member

// find returns nil if the node is no member.
func (ms memberList) find(node param.NodeID) *member {
	if i, found := ms.place(node); found {
		return ms[i]
	}
	return nil
}

// place returns the index that a node has, or would be inserted at.
func (ms memberList) place(node param.NodeID) (i int, found bool) {
	return slices.BinarySearchFunc(ms, node, func(x *member, node param.NodeID) int { return cmp.Compare(x.Node, node) })
}

func (ms *memberList) add(x Member) {
	i, _ := ms.place(x.Node)
	*ms = slices.Insert(*ms, i, &member{Member: x})
}

func (ms *memberList) remove(node param.NodeID) {
	if i, found := ms.place(node); found {
		*ms = slices.Delete(*ms, i, i+1)
	}
}

func (ms memberList) filter(keep func(*member) bool) (nodes []param.NodeID) {
	for _, x := range ms {
		if keep(x) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

func (ms memberList) any(keep func(*member) bool) bool { return slices.ContainsFunc(ms, keep) }

func isServer(x *member) bool  { return x.Server }
func isTrainer(x *member) bool { return x.Trainer }

// couldTrain says that a node is a trainer, or may become one when it has opened the data.
func couldTrain(x *member) bool { return x.Trainer && x.trainer != excluded }

// addressesOf returns the addresses of nodes, which must be members.
func (ms memberList) addressesOf(nodes []param.NodeID) []string {
	return buffer.Map(nodes, func(node param.NodeID) string { return ms.find(node).Bind })
}
