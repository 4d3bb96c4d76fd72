package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
)

// TestFullTrainer: when memory fills up gradually, the job that grows fails and heartbeats say so. The next one has
// time for that memory to be freed.
func TestFullTrainer(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		const freeingTime = 3 * time.Second
		failed := func() (jobs []string, last error) {
			s := w.session()
			w.coord.mu.Lock()
			defer w.coord.mu.Unlock()
			for id, progress := range s.got[len(s.got)-1].GetHeartbeat().GetJobs() {
				jobs, last = append(jobs, id), progress.GetFault().Err()
			}
			return jobs, last
		}
		large, small := w.agent.runner("large"), w.agent.runner("small")
		small.steady.Store(true)
		w.pass(time.Second)
		w.used.Store(960e6)
		w.pass(time.Second)
		if jobs, err := failed(); len(jobs) > 0 {
			t.Fatalf("with memory to spare: %v", err)
		}
		w.used.Store(1000e6)
		w.pass(freeingTime / 2)
		jobs, err := failed()
		if !slices.Equal(jobs, []string{"large"}) || param.KindOf(err) != param.Full || !strings.Contains(err.Error(), "the node uses 1000 MB of 1074 MB") {
			t.Errorf("%v have failed: %v", jobs, err)
		}
		w.agent.drop("large", "it has failed", nil)
		w.pass(freeingTime / 4)
		w.used.Store(1e6)
		if w.pass(2 * freeingTime); large.ctx.Err() == nil || small.ctx.Err() != nil {
			t.Errorf("the large job ends with %v, and the small one with %v", large.ctx.Err(), small.ctx.Err())
		}
	})
}
