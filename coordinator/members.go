package coordinator

// This file has the list of a job's live nodes, with what the job knows of each. join.go adds and removes them.
//
// The embedded Member (order.go) is what the driver says of a node: its name, its address (Bind), its roles and its
// cores. A role alone gives a node no work. A trainer must first open the job's data, on an order Prepare, and in a job
// with checkpoints a server must first pass a probe of their location.

import (
	"cmp"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// member is a live node of this job.
type member struct {
	Member
	// draining says that the node is leaving, so its work moves elsewhere.
	draining bool
	// storage says whether it can access the checkpoint location. Only servers are probed.
	storage storageAccess
	// trainer says whether it has opened the job's data.
	trainer trainerState
	// outdated says that it has opened the job with the settings of an earlier trial of a hyperparameter search, and
	// must be prepared again.
	outdated bool
	// step is the serial number of the last step of a stream job that it was told of. A step learns some new rows.
	step uint64
	// hadState says that it still had state of the job when a new coordinator took the job over.
	hadState bool
	// speed is the measured speed of its cores relative to the fastest node's. With their number, it determines how
	// many workers the node gets. 0 stands for 1.
	speed float64
	// latestSpeed is the last measurement in training, even if that was not worth changing the shares. It is 0 before
	// the first.
	latestSpeed float64
	// store says why the node waits for a data store, or is "".
	store string
	// saved is the share of the parameters that it has written to the model, from 0 to 1.
	saved float64
}

// trainerState says whether a trainer has opened the job's data.
type trainerState int

const (
	unasked  trainerState = iota // it has had no order Prepare, or needs another
	asked                        // an order Prepare is pending
	prepared                     // it can host workers
	excluded                     // it cannot read the data
)

// memberList holds the live nodes of a job, sorted by name.
type memberList []*member

// find returns the member with a name, or nil if the node is no member.
func (ms memberList) find(node param.NodeID) *member {
	if i, found := ms.search(node); found {
		return ms[i]
	}
	return nil
}

// search returns the index that a node has, or would be inserted at.
func (ms memberList) search(node param.NodeID) (i int, found bool) {
	return slices.BinarySearchFunc(ms, node, func(x *member, node param.NodeID) int {
		return cmp.Compare(x.Node, node)
	})
}

// add inserts a node that is not a member yet.
func (ms *memberList) add(x Member) {
	i, _ := ms.search(x.Node)
	*ms = slices.Insert(*ms, i, &member{Member: x})
}

// remove deletes a node, if it is a member.
func (ms *memberList) remove(node param.NodeID) {
	if i, found := ms.search(node); found {
		*ms = slices.Delete(*ms, i, i+1)
	}
}

// filter returns the names of the members that keep accepts, sorted.
func (ms memberList) filter(keep func(*member) bool) (nodes []param.NodeID) {
	for _, x := range ms {
		if keep(x) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// any reports whether keep accepts some member.
func (ms memberList) any(keep func(*member) bool) bool { return slices.ContainsFunc(ms, keep) }

// isServer reports whether a node has the role ps.
func isServer(x *member) bool { return x.Server }

// isTrainer reports whether a node has the role trainer.
func isTrainer(x *member) bool { return x.Trainer }

// couldTrain says that a node is a trainer, or may become one when it has opened the data.
func couldTrain(x *member) bool { return x.Trainer && x.trainer != excluded }

// addressesOf returns the addresses of nodes, which must be members.
func (ms memberList) addressesOf(nodes []param.NodeID) []string {
	return buffer.Map(nodes, func(node param.NodeID) string { return ms.find(node).Bind })
}
