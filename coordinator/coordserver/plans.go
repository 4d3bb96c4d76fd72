package coordserver

import (
	"parley/coordinator"
	"parley/internal/plan"
)

// WithPlans calls use with the plans of the jobs that have yet to save their models. No job gets a plan, or
// passes Config.CheckSaver, during the call, which must not block.
func (s *Server) WithPlans(use func([]*plan.Plan)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var plans []*plan.Plan
	s.driver.anyJobLocked(func(m *coordinator.Machine) bool {
		if p := m.Plan(); p != nil && p.Job != nil && p.Train != nil { // the plan of a job that has ended is bare
			plans = append(plans, p)
		}
		return false
	})
	_ = s.catch("", func() { use(plans) }) // it logs a panic, for which no single job is to blame
}
