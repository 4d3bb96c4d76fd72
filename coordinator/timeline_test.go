package coordinator

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestTimelineShowsRepeatedRounds(t *testing.T) {
	f := running(t)
	f.reach(4)
	f.pass(2 * time.Second)
	f.leave("s2")
	f.run(Training)
	f.settle()
	for range 5 {
		f.pass(time.Second)
		f.reach(f.ranges.version() + 1)
	}
	f.pass(time.Second)
	f.stop("enough")
	want := []PhaseStart{{Training, 0}, {Recovering, 2 * time.Second}, {Training, 7 * time.Second}}
	for when, m := range map[string]*Machine{"at the end": f.Machine, "after a restart": Ended("j", f.job, f.limits, f.State())} {
		got := m.Timeline(f.now).Phases
		if diff := cmp.Diff(want, got[len(got)-len(want):]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}
}
