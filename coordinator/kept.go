package coordinator

// This file tracks the copy of the best epoch that early stopping has the servers keep. It is a checkpoint in their
// memory, which is ordered and restored like one on disk, and whose Dir is empty.
//
// The copy only saves time, so nothing waits for it, and it is not moved with a range. A server copies its replicas
// too, and refuses or drops the copy when memory is short. Without it the job rolls back to an earlier checkpoint, or
// to the start, and trains up to the best epoch again, which gives the same parameters.

import (
	"slices"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// keptCopy is a copy of all ranges that is not known to be lost. Its zero value stands for none.
type keptCopy struct {
	// version is that of the ranges in the copy.
	version param.Version
	// servers has, for each range, the node that holds its copy. The range itself may have moved since.
	servers []param.NodeID
	// replicas has, for each range, the replica that its node has probably copied too. It is nil without any.
	replicas []ReplicaState
}

// InMemory reports whether the checkpoint is the copy that the servers keep in memory.
func (c Checkpoint) InMemory() bool { return c.Dir == "" }

// keep has the servers copy their ranges, which rest at version v, in place of the earlier copy. A server executes its
// orders in sequence, so the copy precedes the fences that begin the next epoch.
func (b *checkpointer) keep(v param.Version) {
	b.kept = keptCopy{version: v, servers: slices.Clone(b.ranges.servers), replicas: b.ranges.replicaStates()}
	for _, node := range b.ranges.nodes() {
		b.send(node, &parleyv1.Snapshot{Name: &parleyv1.CheckpointName{Version: v}, Ranges: b.ranges.of(node)})
	}
}

// keptFailed forgets the copy of version v, which a server could not make or restore.
func (b *checkpointer) keptFailed(v param.Version) {
	if b.kept.version == v {
		b.kept = keptCopy{}
	}
}

// keptOn returns, for each range, the server that can restore it to a round from the copy, or nil if one has none.
func (p *jobParts) keptOn(round param.Round) []param.NodeID {
	kept := p.checkpoints.kept
	if kept.version != param.Version(round) {
		return nil
	}
	pool, on := p.placement.serverPool(), slices.Clone(kept.servers)
	for id, node := range on {
		// Only the servers with ranges of their own have had the order to copy.
		isReplicated := kept.replicas != nil && slices.Contains(kept.servers, kept.replicas[id].Node)
		if isReplicated && !slices.Contains(pool, node) {
			on[id] = kept.replicas[id].Node
		}
		if !slices.Contains(pool, on[id]) {
			return nil
		}
	}
	return on
}
