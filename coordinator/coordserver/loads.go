package coordserver

import (
	"parley/coordinator"
	"parley/internal/param"
)

// loads are what all nodes have to do. A job that has changed is counted anew when somebody asks, and the others are
// not: each job may ask for each node that is lost.
type loads struct {
	all     map[param.NodeID]coordinator.Load
	of      map[*record]map[param.NodeID]coordinator.Load
	changed map[*record]bool
}

func newLoads() *loads {
	return &loads{map[param.NodeID]coordinator.Load{}, map[*record]map[param.NodeID]coordinator.Load{}, map[*record]bool{}}
}

// beside returns what a node has to do for all jobs but one.
func (l *loads) beside(r *record, node param.NodeID) coordinator.Load {
	for r := range l.changed {
		l.add(l.of[r], -1)
		l.of[r] = r.machine.Loads()
		if l.add(l.of[r], 1); len(l.of[r]) == 0 {
			delete(l.of, r)
		}
	}
	clear(l.changed)
	all, own := l.all[node], l.of[r][node]
	return coordinator.Load{Workers: all.Workers - own.Workers, Ranges: all.Ranges - own.Ranges}
}

// add adds the loads of a job to the sums, or with the sign -1 takes them out.
func (l *loads) add(job map[param.NodeID]coordinator.Load, sign int) {
	for node, x := range job {
		sum := l.all[node]
		l.all[node] = coordinator.Load{Workers: sum.Workers + sign*x.Workers, Ranges: sum.Ranges + sign*x.Ranges}
		if l.all[node] == (coordinator.Load{}) {
			delete(l.all, node)
		}
	}
}

// besideLocked returns what tells a job of the others; it is called with the lock.
func (s *Server) besideLocked(r *record) func(param.NodeID) coordinator.Load {
	return func(node param.NodeID) coordinator.Load { return s.mu.loads.beside(r, node) }
}
