package coordserver

// This file tells a job how many workers and ranges the other jobs have on a node, so that it can place its own on
// lightly loaded ones. Each machine calls loadExcludingLocked during its steps.
//
// A coordinator.NodeLoad has three counts: the workers and other units of work on the node, its ranges without
// replicas, and its reservations, which are the jobs that are limited to some nodes and have chosen this one.
// jobDriver.markDirtyLocked marks a job as changed.

import (
	"parley/coordinator"
	"parley/internal/param"
)

// loadTracker sums the load of all jobs on each node. It recounts only the jobs that have changed, and only on demand,
// because every job may query it for every lost node. The lock guards it.
type loadTracker struct {
	total   map[param.NodeID]coordinator.NodeLoad                // the sums over byJob, without zeros
	byJob   map[*jobRecord]map[param.NodeID]coordinator.NodeLoad // each job's load when it was last counted
	changed map[*jobRecord]bool                                  // the jobs whose entry in byJob may be stale
}

func newLoadTracker() *loadTracker {
	return &loadTracker{
		total:   map[param.NodeID]coordinator.NodeLoad{},
		byJob:   map[*jobRecord]map[param.NodeID]coordinator.NodeLoad{},
		changed: map[*jobRecord]bool{},
	}
}

// loadExcludingLocked returns a node's load from all jobs but r.
func (jd *jobDriver) loadExcludingLocked(r *jobRecord, node param.NodeID) coordinator.NodeLoad {
	l := jd.loads
	for other := range l.changed {
		if other == r { // it is in the middle of a step, and its own load cancels out
			continue
		}
		l.add(l.byJob[other], -1)
		l.byJob[other] = nil // stays so if the machine panics
		// guardLocked catches a panic and aborts the other job, so that its bug does not fail the job that asks.
		jd.guardLocked(other, func() { l.byJob[other] = other.machine.Placement().Loads() })
		l.add(l.byJob[other], 1)
		if len(l.byJob[other]) == 0 {
			delete(l.byJob, other)
		}
		delete(l.changed, other)
	}
	all := l.total[node]
	own := l.byJob[r][node]
	return coordinator.NodeLoad{
		Workers:      all.Workers - own.Workers,
		Ranges:       all.Ranges - own.Ranges,
		GPUs:         all.GPUs - own.GPUs,
		Reservations: all.Reservations - own.Reservations,
	}
}

// add adds the loads of a job to the sums, or with the sign -1 takes them out.
func (l *loadTracker) add(job map[param.NodeID]coordinator.NodeLoad, sign int) {
	for node, x := range job {
		sum := l.total[node]
		l.total[node] = coordinator.NodeLoad{
			Workers:      sum.Workers + sign*x.Workers,
			Ranges:       sum.Ranges + sign*x.Ranges,
			GPUs:         sum.GPUs + sign*x.GPUs,
			Reservations: sum.Reservations + sign*x.Reservations,
		}
		if l.total[node] == (coordinator.NodeLoad{}) {
			delete(l.total, node)
		}
	}
}
