package coordinator

import (
	"fmt"
	"maps"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// bestMakespan tries all divisions of some units.
func bestMakespan(nodes []capacity, units int) float64 {
	if len(nodes) == 1 {
		return nodes[0].time(units)
	}
	best := math.Inf(1)
	for n := range units + 1 {
		best = min(best, max(nodes[0].time(n), bestMakespan(nodes[1:], units-n)))
	}
	return best
}

func TestSharesFinishEarliest(t *testing.T) {
	for seed := range uint64(500) {
		g := rand.New(rand.NewPCG(seed, 3))
		nodes, units := make([]capacity, 1+g.IntN(4)), 1+g.IntN(16)
		for i := range nodes {
			nodes[i] = capacity{cores: []float64{0.1, 0.45, 1, 1, 4}[g.IntN(5)], speed: []float64{1, 1, 0.2}[g.IntN(3)]}
		}
		for teamCost, slack := range map[float64]float64{0: 1, 0.001: 1.05} {
			shares, sum := sharesOf(nodes, units, teamCost), 0
			for _, n := range shares {
				sum += n
			}
			if got, best := makespan(nodes, shares), bestMakespan(nodes, units); sum != units || got > slack*best {
				t.Fatalf("seed %d: %v of %d units on %v take %g, the best %g", seed, shares, units, nodes, got, best)
			}
		}
	}
}

func TestShares(t *testing.T) {
	withCores := func(cores ...float64) (nodes []capacity) {
		for _, n := range cores {
			nodes = append(nodes, capacity{cores: n, speed: 1})
		}
		return nodes
	}
	for _, c := range []struct {
		why   string
		nodes []capacity
		units int
		want  []int
	}{
		{"shares follow the quotas", withCores(0.8, 0.4, 0.2, 0.2), 16, []int{8, 4, 2, 2}},
		{"a node that cannot help gets nothing", withCores(0.45, 0.45, 0.45, 0.05), 16, []int{6, 5, 5, 0}},
		{"a worker uses one core", withCores(16, 16, 8, 8), 4, []int{1, 1, 1, 1}},
		{"large teams save more time than they cost", withCores(1, 1, 1, 1, 1, 1), 64, []int{12, 12, 12, 12, 8, 8}},
		{"large teams leave no node idle", withCores(1, 1, 1), 4, []int{2, 1, 1}},
	} {
		if got := sharesOf(c.nodes, c.units, 0.5); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.why, got, c.want)
		}
	}
}

// TestSharesBoundTheBytes places workers as a job does, and counts the pulls and pushes of a method with dense sums.
func TestSharesBoundTheBytes(t *testing.T) {
	for _, workers := range []int{64, 128, 1024} {
		for _, teamCost := range []float64{1, 5, 50} {
			for n := 2; n <= 64; n++ {
				var nodes []param.NodeID
				for i := range n {
					nodes = append(nodes, param.NodeID(fmt.Sprintf("n%02d", i)))
				}
				by := placer{job: "j", teams: true, teamCost: teamCost * float64(workers) / 64}
				placed := by.place(nodes, make([]param.NodeID, workers))
				if again := by.place(nodes, placed); !slices.Equal(again, placed) {
					t.Fatalf("%d workers on %d nodes move at once", workers, n)
				}
				sent, total := panelsOf(placed), 0.0
				for _, panels := range sent {
					total += panels
				}
				// Every node is also a server, for an equal part of each panel.
				busiest := (slices.Max(slices.Collect(maps.Values(sent))) + total/float64(n)) / (2 * total / float64(n))
				if power := 1 << bits.Len(uint(n-1)); total > float64(2*power) || busiest > 1.4 {
					t.Errorf("%d workers on %d nodes, teams of cost %g: %g panels, and %.2f times the mean on one node",
						workers, n, teamCost, total, busiest)
				}
			}
		}
	}
}

// panelsOf returns how many times each trainer pulls or pushes the model in a pass.
func panelsOf(placed []param.NodeID) map[param.NodeID]float64 {
	panels := map[param.NodeID]float64{}
	for first := 0; first < len(placed); {
		node, size := placed[first], 1
		for n := 2; first+n <= len(placed) && placed[first+n-1] == node; n++ {
			if (param.WorkerTeam{First: param.Worker(first), Size: n}).Valid(len(placed)) {
				size = n
			}
		}
		panels[node], first = max(1, panels[node])+1, first+size
	}
	return panels
}

// meteredJob has 16 workers on four trainers, and reports passes to a speedMeter.
type meteredJob struct {
	speedMeter
	nodes  []param.NodeID
	passes param.Round
}

const meteredRounds = 5

func newMeteredJob(kind string) *meteredJob {
	c := &jobContext{data: jobData{plan: &plan.Plan{Job: &job.Job{Model: job.Model{Kind: kind}}, PerEpoch: meteredRounds}}}
	j := &meteredJob{speedMeter: speedMeter{jobContext: c, workers: &workerSet{}}, nodes: []param.NodeID{"a", "b", "c", "d"}}
	for _, node := range j.nodes {
		c.members.add(Member{Node: node})
		for range 4 {
			j.workers.all = append(j.workers.all, &worker{state: assigned, node: node, status: new(parleyv1.WorkerStatus)})
		}
	}
	return j
}

// pass has the trainers finish a pass one after the other, each in its seconds, in a job of so many passes.
func (j *meteredJob) pass(limit param.Round, seconds ...float64) {
	for i, node := range j.nodes {
		for _, w := range j.workers.all[4*i : 4*i+4] {
			w.node, w.status.Round = node, j.passes*meteredRounds+1
			w.status.Busy += time.Duration(seconds[i] * float64(time.Second))
		}
		j.measure(j.nodes, limit*meteredRounds)
	}
	j.passes++
}

// TestRecoveredTrainer: a trainer that was taken for slow gets its share back, although that gains only an eighth.
func TestRecoveredTrainer(t *testing.T) {
	j := newMeteredJob("lsi")
	j.members.find("d").speed, j.workers.all = 0.4, nil
	shares := map[param.NodeID]int{"a": 8, "b": 8, "c": 8, "d": 4}
	for _, node := range j.nodes {
		for range shares[node] {
			j.workers.all = append(j.workers.all, &worker{state: assigned, node: node, status: new(parleyv1.WorkerStatus)})
		}
	}
	for pass := range param.Round(40) {
		for _, w := range j.workers.all {
			w.status.Round, w.status.Busy = pass*meteredRounds+1, w.status.Busy+time.Duration(shares[w.node])*time.Second
		}
		j.measure(j.nodes, 100*meteredRounds)
	}
	if got := j.members.capacityOf("d").speed; math.Abs(got-1) > 1e-9 {
		t.Errorf("its speed is %g", got)
	}
}

func TestSpeedsFollowLastingDelays(t *testing.T) {
	even, slowed, slightly := []float64{1, 1, 1, 1}, []float64{1, 1, 1, 5}, []float64{1, 1, 1, 2}
	for _, c := range []struct {
		why    string
		limit  param.Round
		passes [][]float64
		want   float64 // the speed of the last trainer
	}{
		{"passes that take longer everywhere", 100, [][]float64{even, {4, 4, 4, 4}, even, {4, 4, 4, 4}}, 1},
		{"a large delay counts at once", 100, [][]float64{even, even, slowed}, 0.2},
		{"a small delay counts when it is confirmed", 100, [][]float64{even, slightly, slightly}, 0.5},
		{"a small delay that passes", 100, [][]float64{even, slightly, even, slightly, even}, 1},
		{"a job that is about to end", 3, [][]float64{even, even, slowed}, 1},
		{"passes too short to judge", 100, [][]float64{{0.01, 0.01, 0.01, 0.01}, {0.01, 0.01, 0.01, 0.1}}, 1},
	} {
		j := newMeteredJob("lsi")
		for _, seconds := range c.passes {
			j.pass(c.limit, seconds...)
		}
		if first, last := j.members.capacityOf("a").speed, j.members.capacityOf("d").speed; first != 1 || math.Abs(last-c.want) > 1e-9 {
			t.Errorf("%s: speeds %g and %g, want 1 and %g", c.why, first, last, c.want)
		}
	}
}

// A worker that moves late in a job of boosted trees would spend longer on the trees so far than the move saves.
func TestSpeedsCountTheReplayOfTrees(t *testing.T) {
	for kind, want := range map[string]float64{"lsi": 0.2, "gbdt": 1} {
		j := newMeteredJob(kind)
		for range 390 {
			j.pass(394, 1, 1, 1, 1)
		}
		j.pass(394, 1, 1, 1, 5)
		if got := j.members.capacityOf("d").speed; math.Abs(got-want) > 1e-9 {
			t.Errorf("%s: the slow trainer has the speed %g, want %g", kind, got, want)
		}
	}
}
