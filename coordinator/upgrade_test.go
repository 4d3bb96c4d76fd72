package coordinator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/job/compat"
	"parley/internal/param"
)

// joinOlder adds a server and trainer of an earlier release.
func (f *fixture) joinOlder(rules compat.RunRules) {
	f.rules["old"] = &node{terms: map[param.Worker]param.Term{}, begun: map[param.Worker]param.Round{}}
	f.names = append(f.names, "old")
	f.Join(f.now, Member{Node: "old", Bind: "old:1", Trainer: true, Server: true, Rules: rules})
	f.route()
}

func (f *fixture) wantUpgradeHint(phase Phase) {
	f.t.Helper()
	if s := f.Status(f.now); s.Phase != phase || !strings.Contains(s.Why, "upgrade them") {
		f.t.Fatalf("phase %s: %s", s.Phase, s.Why)
	}
}

// TestNewJobOnOlderNodes: it waits for upgraded nodes, also while the last older one is replaced, and uses only those.
func TestNewJobOnOlderNodes(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		f := start(t, parse(t), 0, 0)
		f.joinOlder(2)
		f.pass(2 * testLimits.Start)
		f.wantUpgradeHint(Waiting)
		if replaced {
			f.leave("old")
			f.pass(time.Second)
		}
		f.join("new", true, true)
		f.done()
		if i := slices.IndexFunc(f.sent, func(o Order) bool { return o.To == "old" && o.End == nil }); i >= 0 {
			t.Errorf("the older node got %+v", f.sent[i])
		}
	}
	f := start(t, parse(t), 0, 0)
	f.joinOlder(1)
	f.pass(testLimits.Trainer + time.Second)
	f.failed("gave up after 5m", "upgrade them")
}

// TestLegacyJobOnOlderNodes: it runs there, except for the fit.
func TestLegacyJobOnOlderNodes(t *testing.T) {
	begin := func() *fixture {
		j := parse(t)
		j.Run.Rules = 0
		f := start(t, j, 0, 0)
		f.joinOlder(1)
		return f
	}
	begin().done()

	fitting := func() *fixture {
		f := begin()
		f.manifest.Sparse, f.rules["old"].inbox = true, nil
		f.Step(f.now, "old", ScanResponse{Train: f.manifest, Fit: true})
		f.pass(time.Minute)
		f.wantUpgradeHint(Fitting)
		return f
	}
	f := fitting()
	f.join("new", true, false)
	if old, fresh := f.rules["old"].inbox, f.rules["new"].inbox; len(old) > 0 || len(fresh) != 1 || len(fresh[0].Fit) != len(f.units.list) {
		t.Errorf("the older node has the orders %+v, and the other %+v", old, fresh)
	}
	f = fitting()
	f.pass(testLimits.Trainer)
	f.failed("no trainer", "upgrade them")
}

// TestJobOf225cd29OnItsNodes: a job keeps the nodes of the release that submitted it.
func TestJobOf225cd29OnItsNodes(t *testing.T) {
	j := parse(t)
	j.Run.Rules = 2
	f := start(t, j, 0, 0)
	f.joinOlder(2)
	f.done()
}
