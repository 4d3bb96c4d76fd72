package coordinator

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
)

// readOnce has four trainers scan 64 equal units, each in the given seconds per unit. It returns the share of the last.
func readOnce(f *fixture, perUnit [4]float64, meanwhile func()) int {
	us, nodes, began := f.units, []param.NodeID{"t1", "t2", "t3", "t4"}, f.jobContext.now
	us.reset()
	for i := range 64 {
		us.push(plan.SetScanTrain, i, 100)
	}
	us.distribute(nodes, fitOrder)
	share, seconds := us.on("t4"), map[param.NodeID]float64{}
	meanwhile()
	us.distribute(nodes, fitOrder)
	for i, node := range nodes {
		seconds[node] = perUnit[i] * float64(us.on(node))
	}
	for _, u := range slices.SortedFunc(slices.Values(us.list), func(a, b *workUnit) int { return cmp.Compare(seconds[a.node], seconds[b.node]) }) {
		f.jobContext.now = began.Add(time.Duration(seconds[u.node] * float64(time.Second)))
		if !u.done {
			us.finish(u)
		}
	}
	return share
}

func TestSharesFollowReadingSpeed(t *testing.T) {
	equal, slow := [4]float64{1, 1, 1, 1}, [4]float64{1, 1, 1, 3}
	for name, c := range map[string]struct {
		passes [][4]float64
		want   int // the last trainer's share of the next pass
	}{
		"slow":                    {[][4]float64{slow}, 6},
		"still slow":              {[][4]float64{slow, slow}, 6},
		"recovered":               {[][4]float64{slow, equal}, 16},
		"partly recovered":        {[][4]float64{slow, {1, 1, 1, 2}}, 9},
		"extremely slow":          {[][4]float64{{1, 1, 1, 100}}, 4},
		"a little slow":           {[][4]float64{{1, 1, 1, 1.8}}, 16},
		"a brief pause":           {[][4]float64{{0.01, 0.01, 0.01, 0.06}}, 16},
		"waits for a slow holder": {[][4]float64{{3, 1, 1, 1}, {3, 1, 1, 2}}, 19},
		"one is very fast":        {[][4]float64{{0.01, 1, 1, 1}}, 16},
	} {
		f := start(t, parse(t), 1, 4)
		for _, pass := range c.passes {
			readOnce(f, pass, func() {})
		}
		if got := readOnce(f, equal, func() {}); got != c.want {
			t.Errorf("%s: the trainer gets %d of 64 units, want %d", name, got, c.want)
		}
	}
	f := start(t, parse(t), 1, 4)
	readOnce(f, slow, func() { f.units.lose("t1") })
	if got := readOnce(f, equal, func() {}); got != 16 {
		t.Errorf("after a pass in which units were dealt again, the trainer gets %d", got)
	}
	f.scan.shared = &Listings{Train: &SharedScan{Results: make([][]byte, 64)}}
	readOnce(f, slow, func() {
		applyFitted(f.Machine, f.members.find("t1"), FitResponse{Unit: f.units.list[0].Unit, Cached: true})
	})
	if got := readOnce(f, equal, func() {}); got != 16 {
		t.Errorf("after a pass in which another trainer has used its cache, the trainer gets %d", got)
	}
}

// TestReadingSpeedInTraining: only a job that goes on measuring its trainers starts with the speed of their reading.
func TestReadingSpeedInTraining(t *testing.T) {
	for _, c := range []struct {
		optimizer, workers string
		want               int
	}{{"newton", "32", 2}, {"newton", "8", 0}, {"sgd", "32", 8}} {
		f := start(t, parse(t, "run.batch=null", "optimizer.kind="+c.optimizer, "run.workers="+c.workers), 1, 4)
		f.members.find("t4").speed = minReadSpeed
		f.run(Training)
		f.settle()
		if got := f.workers.on("t4"); got != c.want {
			t.Errorf("%s with %s workers: the slow trainer has %d, want %d", c.optimizer, c.workers, got, c.want)
		}
	}
}
