package agent

import (
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// deliver writes the results of a job to its output, if that is here. An answer that the
// coordinator does not get is asked for again.
func (s *session) deliver(m *parleyv1.Deliver) {
	a := s.agent
	a.group.Go(func() {
		a.delivering.Lock() // two jobs may have the same output
		defer a.delivering.Unlock()
		var found bool
		var err error
		p := panics.Catch(func() { found, err = a.config.Deliver(a.ctx, m) })
		if p != nil {
			found = true
			err = a.logPanic(param.JobID(m.GetJob()), p)
		}
		switch {
		case a.ctx.Err() != nil:
		case m.GetDone():
			if err != nil {
				a.config.Logger.Warn("cannot remove the claim file of an ended job from its output", "job", m.GetJob(), "output", m.GetOutput(), "error", err)
			}
		default:
			s.out.Put(parleyv1.ToCoordinator(&parleyv1.Delivered{Job: m.GetJob(),
				Found: found, Fault: parleyv1.FaultOf(err)}))
		}
	})
}
