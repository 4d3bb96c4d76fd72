package node

import (
	"runtime"
	"testing"
)

// TestMemory: a process knows what it may use, and that it uses less.
func TestMemory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it is told on Linux alone")
	}
	if used, limit := measureMemory(); used < 1<<20 || limit <= used {
		t.Errorf("uses %d of %d bytes", used, limit)
	}
}
