package coordinator

import (
	"fmt"
	"testing"

	"parley/internal/param"
)

// TestAsksFewNodes: a job that may use two servers and two trainers of many does not bother the others. When it trains,
// there is one more of each that can step in.
func TestAsksFewNodes(t *testing.T) {
	f := newFixture(t, parse(t, "run.ranges=4", "run.max_servers=2", "run.max_trainers=2"), manifest(100, -1, 1))
	for i := range 20 {
		f.join(fmt.Sprintf("s%02d", i), false, true)
		f.join(fmt.Sprintf("t%02d", i), true, false)
	}
	f.run(Training)
	f.settle()
	f.pass(2 * idleAdvanceEvery)
	asked := func() (servers, trainers map[param.NodeID]bool) {
		servers, trainers = map[param.NodeID]bool{}, map[param.NodeID]bool{}
		for _, o := range f.sent {
			switch {
			case o.Message.GetProbe() != nil, o.Message.GetCreate() != nil:
				servers[o.To] = true
			case o.Message.GetPrepare() != nil:
				trainers[o.To] = true
			}
		}
		return servers, trainers
	}
	if servers, trainers := asked(); len(servers) != 3 || len(trainers) != 3 {
		t.Errorf("it has asked the servers %v and the trainers %v", servers, trainers)
	}
	if got := f.spread(); len(got) != 4 {
		t.Errorf("it works on %v", got)
	}
	for node := range f.spread() { // all at once
		f.Leave(f.now, node, "gone")
		delete(f.rules, node)
	}
	f.route()
	f.settle()
	if servers, trainers := asked(); len(servers) != 5 || len(trainers) != 5 {
		t.Errorf("after the loss of all four it has asked the servers %v and the trainers %v", servers, trainers)
	}
	f.finish()
	f.done()
}
