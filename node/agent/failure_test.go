package agent

import (
	"strings"
	"testing"
	"time"
)

// TestPanicOutlastsSession: a coordinator that restarts before it has failed the job hears of the panic again.
func TestPanicOutlastsSession(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.agent.runner("other")
		w.agent.runner("j").group.Go(func() { panic("injected") })
		close(w.session().hang)
		w.pass(time.Second)
		s := w.session()
		w.coord.mu.Lock()
		defer w.coord.mu.Unlock()
		failed := s.got[len(s.got)-1].GetHeartbeat().GetJobs()
		if len(w.coord.sessions) != 2 || len(failed) != 1 || !strings.Contains(failed["j"].GetFault().GetMessage(), "node a: injected") {
			t.Errorf("session %d reports %v", len(w.coord.sessions), failed)
		}
	})
}
