package process

import (
	"testing"

	parleyv1 "parley/proto/parley/v1"
)

// TestScaled: with one server and one trainer, and then all again, a job goes on
// without a restart.
func TestScaled(t *testing.T) {
	longTest(t)
	f := startFaulty(t)
	f.middle()
	id := f.poll(t, "training", reached(1)).GetJob()
	scale := func(args ...string) {
		t.Helper()
		if o := waitFor(t, startParley(t, append([]string{"job", "scale", id, "--cluster", f.address()}, args...)...), patience); o.code != 0 {
			t.Fatalf("scale %v: %s", args, o.stderr)
		}
	}
	uses := func(servers, trainers int) {
		t.Helper()
		f.awaitStatus(t, "the job is scaled", func(status *parleyv1.StatusReply) bool {
			s, w := 0, 0
			for _, m := range status.GetMembers() {
				s, w = s+min(1, len(m.GetRanges())), w+min(1, len(m.GetWorkers()))
			}
			return s == servers && w == trainers
		})
	}
	uses(2, 3)
	scale("--servers", "1", "--trainers", "1")
	uses(1, 1)
	scale("--servers", "2", "--trainers", "9")
	uses(2, 3)
	if r := f.same(); r.Restarts != 0 {
		t.Errorf("%d restarts", r.Restarts)
	}
}
