package agent

import (
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// This file makes and restores the copy of the best epoch that a server keeps for early stopping. Orders name it as a
// checkpoint without a directory.

// isInMemory reports whether a name is that of the kept copy.
func isInMemory(name *parleyv1.CheckpointName) bool { return name != nil && name.GetDir() == "" }

// keep copies the ranges of an order. It holds up the job's later orders, since these begin the next epoch.
func (w *jobRanges) keep(m *parleyv1.Snapshot) {
	err := w.agent.config.Ranges.Keep(w.id, m.GetRanges(), m.GetName().GetVersion())
	w.send(&parleyv1.Snapped{Name: m.GetName(), Fault: parleyv1.FaultOf(err)})
}

// restoreKept makes ranges from their kept copies. The caller holds w.creating.
func (w *jobRanges) restoreKept(specs []ps.Spec, version param.Version) ([]*ps.Range, error) {
	snapshots := make([]*ps.Snapshot, len(specs))
	bytes := int64(0)
	for i, spec := range specs {
		snapshots[i] = w.agent.config.Ranges.Kept(w.id, spec.ID, version)
		if snapshots[i] == nil {
			return nil, param.Errorf(param.NotOwner, "this node has no copy of range %d", spec.ID)
		}
		bytes += max(spec.Bytes(), 4*int64(len(snapshots[i].State)))
	}
	if err := w.ensureMemory(bytes); err != nil {
		return nil, err
	}
	ranges := make([]*ps.Range, len(specs))
	for i, spec := range specs {
		r, err := ps.Restore(spec, snapshots[i])
		if err != nil {
			return nil, err
		}
		ranges[i] = r
	}
	return ranges, nil
}

// DropCaches implements memory.CacheHolder.
func (a *Agent) DropCaches() bool { return a.config.Ranges.DropKept() }
