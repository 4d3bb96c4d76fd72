package coordserver

import (
	"testing"

	parleyv1 "parley/proto/parley/v1"
)

// TestStopAfterEnd: Ctrl-C may reach the coordinator just after the job has finished and released its plan.
func TestStopAfterEnd(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.connect("a", "ps", "trainer").lives().works()
		id := w.submit()
		w.wait(w.watch(t.Context(), id))
		_, err := w.jobs().Stop(t.Context(), &parleyv1.StopRequest{Job: id, Reason: "interrupted"})
		if err != nil {
			t.Fatal(err)
		}
		phase := w.status(id).GetJobs()[0].GetPhase()
		if phase != "done" {
			t.Errorf("the job is %s", phase)
		}
	})
}
