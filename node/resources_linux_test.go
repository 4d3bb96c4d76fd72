package node

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestIdleIn(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"cpu  9000 10 800 250 50 0 7 3 0 0\ncpu0 4500 5 400 125 25 0 7 3 0 0\n": 3 * time.Second,
		"": 0,
	} {
		if got := idleIn(text, new(unix.CPUSet)); got != want {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
}

func TestIdleTimeOfPinnedCores(t *testing.T) {
	const text = "cpu  9 0 9 600 0 0 0\ncpu0 3 0 3 100 0 0 0\ncpu1 3 0 3 150 50 0 0\ncpu2 3 0 3 30"
	for core, want := range []time.Duration{time.Second, 2 * time.Second, 6 * time.Second} { // the last one is cut off
		var cores unix.CPUSet
		cores.Set(core)
		if got := idleIn(text, &cores); got != want {
			t.Errorf("core %d: %v, want %v", core, got, want)
		}
	}
}
