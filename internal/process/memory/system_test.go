package memory

import (
	"runtime"
	"testing"
)

// TestMemory: a process knows what it may use, and that it uses less.
func TestMemory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it is told on Linux alone")
	}
	if r := Measure(); r.Used < 1<<20 || r.Limit <= r.Used || Limit() < r.Limit {
		t.Errorf("%#v, and the limit is %d", r, Limit())
	}
}
