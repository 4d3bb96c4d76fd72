package process

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"parley/node/httpapi"
)

// guarded is a job that no single death stops: it has run.replicas=2, three coordinators, three servers and
// three trainers.
type guarded struct {
	*coordinating
	*faulty
}

// startGuarded starts the job, and waits until all ranges have copies and there is a checkpoint.
func startGuarded(t *testing.T, needs groupFault, settings ...string) *guarded {
	t.Helper()
	c := &coordinating{place: newPlace(t), throttle: newThrottle(t)}
	if needs.cables {
		c.hosts = newHosts(t, 9)
	}
	for i := 0; needs.disks && i < 6; i++ { // those of coordinators and servers
		c.write(filepath.Join(filepath.Base(c.folder(i)), "disk"), "")
		smallDisk(t, c.folder(i), "4m")
	}
	c.begin("ps", "ps", "ps", "trainer", "trainer", "trainer")
	g := &guarded{c, &faulty{testCluster: &testCluster{throttle: c.throttle}, t: t, servers: c.others[:3], trainers: c.others[3:]}}
	t.Cleanup(g.logs)
	g.run = &training{output: c.path("guarded")}
	g.run.background = c.command(append([]string{"train", jobFile(t), "--json", "output=" + g.run.output, "run.replicas=2", "run.checkpoint.every=1s", faultEpochs(), faultBatch()}, settings...)...)
	g.checkpoints = filepath.Join(g.run.output, "checkpoints")
	g.traffic = watchTraffic(t, g.trainers)
	g.saved(1)
	g.run.awaitMessage(t, "each range has a replica on another server")
	time.Sleep(500 * time.Millisecond) // the time over which the traffic before the fault is measured
	return g
}

// logs tells what all nodes have said, if the test has failed.
func (g *guarded) logs() {
	for i, n := range slices.Concat(g.heads, g.others) {
		if g.t.Failed() {
			g.t.Logf("node %d at %s:\n%s", i, n.Bind, n.errOut.String())
		}
	}
}

// leads returns the coordinator that leads, or those that do not.
func (g *guarded) leads(yes bool) []*agentProcess {
	leader := g.leader()
	return slices.DeleteFunc(slices.Clone(g.heads), func(n *agentProcess) bool { return (n == leader) != yes })
}

// holder returns the first server of which parley status lists something.
func (g *guarded) holder(of func(httpapi.Member) []string) []*agentProcess {
	var s httpapi.Status
	if o := g.ask("status", "--json"); json.Unmarshal([]byte(o.stdout), &s) != nil {
		g.t.Fatalf("status: %+v", o)
	}
	for _, n := range g.servers {
		if slices.ContainsFunc(s.Members, func(m httpapi.Member) bool { return m.Node == n.Node && len(of(m)) > 0 }) {
			return []*agentProcess{n}
		}
	}
	g.t.Fatalf("no server has it: %+v", s.Members)
	return nil
}

// primary returns a server that has a range, and backup one that has a copy.
func (g *guarded) primary() []*agentProcess {
	return g.holder(func(m httpapi.Member) []string { return m.Ranges })
}
func (g *guarded) backup() []*agentProcess {
	return g.holder(func(m httpapi.Member) []string { return m.Copies })
}

// machine is the number of a node.
func (g *guarded) machine(n *agentProcess) int {
	return slices.Index(slices.Concat(g.heads, g.others), n)
}

// kill kills a node. A coordinator comes back.
func (g *guarded) kill(n *agentProcess) (mend func()) {
	i := g.machine(n)
	n.kill(g.t)
	if i >= len(g.heads) {
		return func() {}
	}
	return func() { g.heads[i] = g.head(i) }
}

func (g *guarded) stop(n *agentProcess) (mend func()) {
	n.signal(g.t, syscall.SIGSTOP)
	return func() { n.signal(g.t, syscall.SIGCONT) }
}

// groupFault is something that happens to nodes. What strike returns ends it.
type groupFault struct {
	name          string
	cables, disks bool // that each node has its own
	strike        func(*guarded, *agentProcess) (mend func())
}

var groupFaults = []groupFault{
	{name: "kill -9", strike: (*guarded).kill},
	{name: "SIGSTOP", strike: (*guarded).stop},
	{name: "cable pulled", cables: true, strike: func(g *guarded, n *agentProcess) func() { return g.hosts.pull(g.machine(n)) }},
	{name: "nothing comes in", cables: true, strike: func(g *guarded, n *agentProcess) func() { return g.hosts.deafen(g.machine(n)) }},
	{name: "nothing goes out", cables: true, strike: func(g *guarded, n *agentProcess) func() { return g.hosts.mute(g.machine(n)) }},
	{name: "disk full", disks: true, strike: func(g *guarded, n *agentProcess) func() { return fill(g.t, g.folder(g.machine(n))) }},
}

// groupVictims are the nodes that a fault happens to.
var groupVictims = []struct {
	name     string
	of       func(*guarded) []*agentProcess
	settings []string // of the job
	majority bool     // the job waits for one of them
}{
	{name: "leader", of: func(g *guarded) []*agentProcess { return g.leads(true) }},
	{name: "follower", of: func(g *guarded) []*agentProcess { return g.leads(false)[:1] }},
	{name: "primary", of: (*guarded).primary},                                   // which has copies of other ranges too
	{name: "backup", of: (*guarded).backup, settings: []string{"run.ranges=1"}}, // which has nothing but a copy
	{name: "leader and primary", of: func(g *guarded) []*agentProcess { return append(g.leads(true), g.primary()...) }},
	{name: "two coordinators", majority: true, of: func(g *guarded) []*agentProcess { return append(g.leads(true), g.leads(false)[0]) }},
}

// groupQuick are the faults that are tested without scripts/faults.sh.
var groupQuick = []string{"kill -9: leader and primary", "kill -9: two coordinators", "cable pulled: primary"}

// TestTrainerStandsStill: ranges keep their copies while they wait for a trainer. So a server may die just then, as
// it does when both are on one machine.
func TestTrainerStandsStill(t *testing.T) {
	if os.Getenv("PARLEY_FAULT_TABLE") == "" {
		t.Skip("scripts/faults.sh each has it")
	}
	skipUnderRace(t)
	g := startGuarded(t, groupFault{})
	g.strike("SIGSTOP of a trainer, and then kill -9 of a server")
	mend := g.stop(g.trainers[0])
	time.Sleep(1400 * time.Millisecond) // the time between the two faults is the subject
	g.kill(g.servers[0])
	mend()
	g.sameWithoutRewind()
}

// TestGroup: whatever happens to a minority, and for a while to a majority, the job ends with the bits of the
// undisturbed run.
func TestGroup(t *testing.T) {
	longTest(t)
	for _, fault := range groupFaults {
		for _, victim := range groupVictims {
			name := fault.name + ": " + victim.name
			t.Run(name, func(t *testing.T) {
				if os.Getenv("PARLEY_FAULT_TABLE") == "" && !slices.Contains(groupQuick, name) {
					t.Skip("scripts/faults.sh each has it")
				}
				longTest(t)
				skipUnderRace(t)
				g := startGuarded(t, fault, victim.settings...)
				nodes := victim.of(g)
				g.strike(name)
				var mend []func()
				for _, n := range nodes {
					mend = append(mend, fault.strike(g, n))
				}
				time.Sleep(stopFor() / 2) // the length of the fault is the subject
				if victim.majority {
					says(t, g.run.background, "waits for a coordinator")
				}
				for _, f := range mend {
					f()
				}
				g.sameWithoutRewind()
			})
		}
	}
}
