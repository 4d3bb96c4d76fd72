package eventqueue

import (
	"fmt"
	"os"
	"strconv"
	"testing"

	"parley/internal/process/panics"
)

// Each runs a simulation with usual different seeds. If any fail, it reports their number, the command that replays the
// first, and its minimized trace. PARLEY_SIM_RUNS overrides the number of seeds, and PARLEY_SIM_SEED sets the first.
// With fewer seeds than usual the rest of the test is skipped, since some faults may never have occurred.
func Each(t testing.TB, usual uint64, run func(*Queue) error) {
	t.Helper()
	if testing.Short() {
		usual /= 10
	}
	runs, first := fromEnvironment(t, "PARLEY_SIM_RUNS", usual), fromEnvironment(t, "PARLEY_SIM_SEED", 0)
	wrong, example := 0, ""
	for seed := first; seed < first+runs; seed++ {
		if err := runRecovering(run, New(seed)); err != nil {
			if wrong++; wrong == 1 {
				example = fmt.Sprintf("seed %d: %v\nrun it again: PARLEY_SIM_SEED=%d PARLEY_SIM_RUNS=1 go test -run '%s$'\nwith as few faults as it takes:\n%s",
					seed, err, seed, t.Name(), Shrink(seed, run))
			}
		}
	}
	if wrong > 0 {
		t.Errorf("%d of %d runs are wrong, the first: %s", wrong, runs, example)
	}
	if runs < usual {
		t.SkipNow()
	}
}

// runRecovering runs a simulation, and returns a panic of it as an error.
func runRecovering(run func(*Queue) error, a *Queue) (err error) {
	if p := panics.Catch(func() { err = run(a) }); p != nil {
		return fmt.Errorf("%v\n%s", p.Value, p.Stack)
	}
	return err
}

func fromEnvironment(t testing.TB, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s=%s: %v", name, text, err)
	}
	return n
}
