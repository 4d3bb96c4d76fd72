package coordinator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
)

const brokenLink = "node t1 cannot reach s1:1: connection refused"

// cutOff makes a server unreachable. It no longer answers its orders.
func (f *fixture) cutOff(name param.NodeID) {
	delete(f.rules, name)
	f.Join(f.now, Member{Node: name, Bind: string(name) + ":1", Server: true, Unreachable: brokenLink})
	f.route()
}

func TestUnreachableServerIsLost(t *testing.T) {
	f := start(t, parse(t), 2, 1)
	f.run(Training)
	f.settle()
	sent := len(f.sent)
	f.cutOff("s1")
	if message := f.message("failure"); !strings.Contains(message, brokenLink) {
		t.Errorf("the event lacks the link: %s", message)
	}
	f.done()
	ends := slices.DeleteFunc(slices.Clone(f.sent[sent:]), func(o Order) bool { return o.To != "s1" })
	if len(ends) == 0 || slices.ContainsFunc(ends, func(o Order) bool { return o.Message.GetEnd() == nil || !o.Message.GetEnd().Disowned }) {
		t.Errorf("the server must only be told to drop the job, and got %+v", ends)
	}
}

func TestJobWaitsForItsUnreachableServer(t *testing.T) {
	for _, test := range []struct {
		name   string
		after  time.Duration // from the job's start until the server is cut off
		rounds param.Version
		limit  time.Duration
	}{
		{"at the first pull", 10 * time.Second, 0, testLimits.Start},
		{"after some rounds", 10 * time.Second, 2, testLimits.Trainer},
		{"after a long preparation", time.Minute, 0, testLimits.Trainer},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := start(t, parse(t), 1, 1)
			f.pass(test.after)
			f.run(Training)
			f.settle()
			f.reach(test.rounds)
			f.cutOff("s1")
			f.pass(test.limit - time.Second)
			if s := f.Status(f.now); s.Phase != Recovering || !strings.Contains(s.Why, brokenLink) {
				t.Fatalf("phase %s: %s", s.Phase, s.Why)
			}
			f.pass(4 * time.Second)
			f.failed(brokenLink)
		})
	}
}

func TestUnreachableServerReturns(t *testing.T) {
	f := start(t, parse(t), 1, 1)
	f.run(Training)
	f.settle()
	f.cutOff("s1")
	f.pass(10 * time.Second)
	f.join("s1", false, true)
	f.done()
}
