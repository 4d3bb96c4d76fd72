package coordinator

// This file lets a small job train on a single node, where sending its parameters would cost more time than further
// nodes save (docs/adr/0062-work-for-bytes.md). Such a job is called gathered. The trainingWorkflow asks for the
// decision whenever it has a new plan.
//
// Placement.bounds caps the job's servers and trainers, where 0 means all. Gathering sets both caps to 1, and marks
// them as Gathered to tell them from a user's. Placement.reserved has the nodes that the job has chosen within its
// caps, and reserve chooses them. A draining node is one that is about to leave.

import (
	"cmp"

	"parley/internal/param"
	"parley/internal/plan/choice"
)

// gather limits the job to one node if its current plan would be slower on several, and lifts that limit otherwise.
// Limits that the user has set stay. It must be called while the job has no ranges.
func (p *Placement) gather() {
	// The driver may forbid gathering, and replicas need a second server.
	if !p.limits.Gather || p.job.Run.Replicas > 1 || p.bounds.ungathered() != (NodeLimits{}) {
		return
	}
	var nodes choice.Nodes
	for _, x := range p.members {
		if x.Trainer && !x.draining {
			nodes.Trainers++
			nodes.Cores += cmp.Or(x.Cores, 1)
		}
	}
	was := p.bounds
	best := p.bestHost()
	if best != nil {
		nodes.BestCores = cmp.Or(best.Cores, 1)
		nodes.BestMemory = best.MemoryLimit
	}
	p.bounds = NodeLimits{}
	// PrefersOneNode estimates from the plan, and the hooks of the model's kind, whether the best host alone is faster
	// than all trainers together.
	if best != nil && nodes.Trainers > 1 && choice.PrefersOneNode(p.hooks, p.data.plan, nodes) {
		p.bounds = NodeLimits{Servers: 1, Trainers: 1, Gathered: true}
	}
	if p.bounds != was {
		p.reserved = reservation{}
		p.reserve()
	}
	// The trials of a hyperparameter search each have a plan, but only the choice for the final run is logged.
	if p.bounds.Gathered && !p.gatherReported && !p.inTrial() {
		p.gatherReported = true
		p.logf("balance", "", "the job trains on 1 of %d nodes, since more would take longer to send its parameters "+
			"than they save: set run.max_trainers to %[1]d to use all", nodes.Trainers)
	}
}

// bestHost returns the node with the most cores, and then the most memory, among those that can run a job alone, or
// nil.
func (p *Placement) bestHost() (best *member) {
	for _, x := range p.members {
		if x.Trainer && x.Server && !x.draining && (best == nil ||
			cmp.Or(cmp.Compare(x.Cores, best.Cores), cmp.Compare(x.MemoryLimit, best.MemoryLimit)) > 0) {
			best = x
		}
	}
	return best
}

// isPoorHost reports whether a gathered job should avoid a node, because it lacks a role or is clearly smaller than the
// one for which gather has decided.
func (p *Placement) isPoorHost(node param.NodeID) bool {
	// leastShare is the share of the best host's cores and memory that a node needs. It lets similar nodes stand in, so
	// that several small jobs need not share one.
	const leastShare = 0.75
	if !p.bounds.Gathered {
		return false
	}
	x := p.members.find(node)
	best := p.bestHost()
	return best != nil && (!x.Trainer || !x.Server || x.Cores < leastShare*best.Cores ||
		float64(x.MemoryLimit) < leastShare*float64(best.MemoryLimit))
}

// ungathered returns the limits that the user has set.
func (b NodeLimits) ungathered() NodeLimits {
	if b.Gathered {
		return NodeLimits{}
	}
	return b
}
