package coordinator

import (
	"testing"
	"time"

	parleyv1 "parley/proto/parley/v1"
)

// TestCalm: heartbeats and ticks of a job to which nothing happens do not have it look at all nodes again. It does so once
// a second, and whenever something happens.
func TestCalm(t *testing.T) {
	f := start(t, parse(t), 1, 2)
	f.run(Training)
	f.settle()
	f.pass(2 * idleAdvanceEvery)
	tried := f.lastAdvance
	for range 9 {
		f.now = f.now.Add(idleAdvanceEvery / 10)
		f.Step(f.now, "t1", &parleyv1.JobProgress{})
		f.Tick(f.now)
	}
	if f.lastAdvance != tried {
		t.Errorf("it has looked at all nodes %v after the last time", f.lastAdvance.Sub(tried))
	}
	f.now = f.now.Add(idleAdvanceEvery / 10)
	if f.Tick(f.now); f.lastAdvance != f.now {
		t.Errorf("it has not looked at its nodes for %v", f.now.Sub(f.lastAdvance))
	}
	f.now = f.now.Add(time.Millisecond)
	if f.join("t3", true, false); f.lastAdvance != f.now {
		t.Error("it does not look at a node that has joined")
	}
	f.settle()
	if got := f.spread(); len(got) != 4 {
		t.Errorf("it works on %v", got)
	}
	f.finish()
	f.done()
}

// TestCalmFences: each server answers for each trainer that is lost. The job does not look at all nodes for answers that
// leave workers waiting for others, and assigns them with the last one.
func TestCalmFences(t *testing.T) {
	f := start(t, parse(t, "run.ranges=3"), 3, 2)
	f.run(Training)
	f.settle()
	f.leave("t1")
	f.one("s1")
	tried := f.lastAdvance
	f.now = f.now.Add(time.Millisecond)
	if !f.one("s2") || f.lastAdvance != tried || !f.workers.any(fencing) {
		t.Error("it has looked at all nodes for the second of three answers, or does not wait for the third")
	}
	if f.one("s3"); f.workers.any(fencing) {
		t.Error("workers still wait when all servers have answered")
	}
	f.finish()
	f.done()
}
