package coordserver

import (
	"slices"

	"parley/coordinator"
	"parley/internal/param"
)

// A coordinator remembers thousands of jobs that are over. What it does several times a second, or for each node, it
// does for the active ones alone.

// addLocked takes a job up.
func (s *Server) addLocked(r *record) {
	s.use.Do(func() { close(s.used) })
	s.mu.jobs[r.id] = r
	s.mu.order = append(s.mu.order, r.id)
	if r.active() {
		s.mu.active = append(s.mu.active, r)
	}
	r.machine.Beside(s.besideLocked(r))
}

// Used is closed when the coordinator has a job for the first time.
func (s *Server) Used() <-chan struct{} { return s.used }

// active reports whether there is anything to do for a job: it is not over, or its results are to be delivered.
func (r *record) active() bool {
	return !r.over || r.delivery != nil && r.delivery.File != "" && !r.delivery.Done
}

// retireLocked leaves the jobs out that are not active any more.
func (s *Server) retireLocked() {
	s.mu.active = slices.DeleteFunc(s.mu.active, func(r *record) bool { return !r.active() })
}

// loads are what all nodes have to do. They are added up when somebody asks, and something has changed.
type loads struct {
	all map[param.NodeID]coordinator.Load
	of  map[*record]map[param.NodeID]coordinator.Load
}

// besideLocked returns what tells a job of the others; it is called with the lock.
func (s *Server) besideLocked(r *record) func(param.NodeID) coordinator.Load {
	return func(node param.NodeID) coordinator.Load {
		if s.mu.loads == nil {
			s.mu.loads = s.loadsLocked()
		}
		all, own := s.mu.loads.all[node], s.mu.loads.of[r][node]
		return coordinator.Load{Workers: all.Workers - own.Workers, Ranges: all.Ranges - own.Ranges}
	}
}

func (s *Server) loadsLocked() *loads {
	l := &loads{map[param.NodeID]coordinator.Load{}, map[*record]map[param.NodeID]coordinator.Load{}}
	for _, r := range s.mu.active {
		l.of[r] = r.machine.Loads()
		for node, x := range l.of[r] {
			sum := l.all[node]
			l.all[node] = coordinator.Load{Workers: sum.Workers + x.Workers, Ranges: sum.Ranges + x.Ranges}
		}
	}
	return l
}
