package coordserver

// This file shows the coordinator's own node which models it will have to save. Package node calls WithPlans to keep
// room for them on its disk.

import (
	"parley/coordinator"
	"parley/internal/plan"
)

// WithPlans calls use with the plans of the jobs that have yet to save their models. A plan gives the size of its
// model. use runs under the Server's lock, and must not block. So meanwhile no job gets a plan, or passes
// Config.CheckSaver, the check that the node could save its model at all.
func (s *Server) WithPlans(use func([]*plan.Plan)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var plans []*plan.Plan
	s.driver.anyJobLocked(func(m *coordinator.Machine) bool {
		if p := m.Plan(); p != nil && p.Job != nil && p.Train != nil { // an ended job's plan has neither
			plans = append(plans, p)
		}
		return false // so that anyJobLocked visits all jobs
	})
	_ = s.catch("", func() { use(plans) }) // it logs a panic, for which no single job is to blame
}
