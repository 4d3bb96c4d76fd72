package coordinator

import (
	"testing"
	"time"
)

// TestRecovery: the rounds go on when the version exists that needs what was lost, and the
// time counts from the first of several losses.
func TestRecovery(t *testing.T) {
	begin := time.Unix(1e9, 0)
	var r recoveryStats
	r.extendStall(4) // of the first assignments, before anything was lost
	if _, ended := r.endStall(begin, 9, 20); ended {
		t.Error("nothing was lost, and yet it has ended")
	}
	r.beginStall(begin)
	r.extendStall(10)
	r.beginStall(begin.Add(time.Second))
	if _, ended := r.endStall(begin.Add(2*time.Second), 9, 20); ended {
		t.Error("version 10 does not exist yet")
	}
	if took, ended := r.endStall(begin.Add(3*time.Second), 10, 20); !ended || took != 3*time.Second {
		t.Errorf("ended %v after %v", ended, took)
	}
	r.beginStall(begin)
	r.extendStall(21) // the loss was in the last round: no version comes behind it
	if _, ended := r.endStall(begin, 20, 20); !ended {
		t.Error("it waits for a version that never comes")
	}
}
