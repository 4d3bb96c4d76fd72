package node

import (
	"testing"
	"time"
)

func TestIdleIn(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"cpu  9000 10 800 250 50 0 7 3 0 0\ncpu0 4500 5 400 125 25 0 7 3 0 0\n": 3 * time.Second,
		"": 0,
	} {
		if got := idleIn(text); got != want {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
}
