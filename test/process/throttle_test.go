package process

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// faultEpochs is the length of a job in a fault test. With faultBatch it has 160 rounds, which take at least 16 s on any
// machine with a throttle, and about a second after the release.
func faultEpochs() string {
	if n := os.Getenv("PARLEY_FAULT_EPOCHS"); n != "" {
		return "run.epochs=" + n
	}
	return "run.epochs=10"
}

// faultBatch is the batch size of that job. Faults need many rounds, not much work in each.
func faultBatch() string {
	if os.Getenv("PARLEY_FAULT_EPOCHS") != "" {
		return "run.batch=1024"
	}
	return "run.batch=256"
}

// throttle keeps a job running slowly, and almost without CPU time, until the test has injected its faults.
// The zero value throttles nothing.
type throttle struct{ file string }

// newThrottle returns the zero value if PARLEY_FAULT_EPOCHS makes the job long enough at full speed.
func newThrottle(t testing.TB) throttle {
	t.Helper()
	if os.Getenv("PARLEY_FAULT_EPOCHS") != "" {
		return throttle{}
	}
	file := filepath.Join(t.TempDir(), "throttle")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return throttle{file}
}

// flags adds the throttle to the flags of an agent.
func (th throttle) flags(args ...string) []string {
	if th.file == "" {
		return args
	}
	return append(args, "--chaos", "throttle="+th.file)
}

// release lets the job run at full speed. It may be called again.
func (th throttle) release() { os.Remove(th.file) }

// prolongFault keeps up a fault that the cluster has already noticed, if PARLEY_FAULT_EPOCHS asks for long tests.
// The length of the fault is then itself the subject.
func prolongFault() {
	if os.Getenv("PARLEY_FAULT_EPOCHS") != "" {
		time.Sleep(18 * time.Second)
	}
}
