package coordinator

import (
	"cmp"
	"slices"

	"parley/internal/param"
)

// member is a live node of this job.
type member struct {
	Member
	draining bool      // the node gets no work, and what it has goes elsewhere
	sight    sight     // whether it sees the location of checkpoints; servers alone are asked
	trainer  readiness // how far it is with the data, if it is a trainer
	outdated bool      // it was asked to prepare an earlier trial
	held     bool      // it had something of the job when the coordinator came back
	store    string    // why it waits for a store of data, "" if it does not
}

// readiness is how far a trainer is with the data.
type readiness int

const (
	unasked  readiness = iota
	asked              // Prepare is on its way
	prepared           // it can host workers
	excluded           // it cannot read the data
)

// members are the live nodes of a job, by name.
type members []*member

// find returns the member of a name, nil if there is none.
func (ms members) find(node param.NodeID) *member {
	if i, found := ms.place(node); found {
		return ms[i]
	}
	return nil
}

// place returns where a member is, or would be.
func (ms members) place(node param.NodeID) (i int, found bool) {
	return slices.BinarySearchFunc(ms, node, func(x *member, node param.NodeID) int { return cmp.Compare(x.Node, node) })
}

func (ms *members) add(x Member) {
	i, _ := ms.place(x.Node)
	*ms = slices.Insert(*ms, i, &member{Member: x})
}

// remove reports whether the node was a member.
func (ms *members) remove(node param.NodeID) bool {
	i, found := ms.place(node)
	if found {
		*ms = slices.Delete(*ms, i, i+1)
	}
	return found
}

// that returns the nodes of the members for which keep holds.
func (ms members) that(keep func(*member) bool) (nodes []param.NodeID) {
	for _, x := range ms {
		if keep(x) {
			nodes = append(nodes, x.Node)
		}
	}
	return nodes
}

// any reports whether keep holds for a member.
func (ms members) any(keep func(*member) bool) bool { return slices.ContainsFunc(ms, keep) }

func isServer(x *member) bool  { return x.Server }
func isTrainer(x *member) bool { return x.Trainer }

// couldTrain says that a node is a trainer, or may become one when it has opened the data.
func couldTrain(x *member) bool { return x.Trainer && x.trainer != excluded }
