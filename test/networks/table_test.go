//go:build linux

package networks

import (
	"cmp"
	"testing"
	"time"
)

// condition is something that a network does to a cluster.
type condition interface {
	// begin puts it into force.
	begin(c *cluster)
	// prove fails the test unless it is in force.
	prove(c *cluster)
}

// moment says when a condition begins. Moments can be combined into a set.
type moment int

const (
	atBoot    moment = 1 << iota // before the agents start
	beforeJob                    // when they have formed a cluster
	midJob                       // when every node is training

	always = atBoot | beforeJob | midJob
)

var momentNames = map[moment]string{atBoot: "boot", beforeJob: "before", midJob: "during"}

// scenario is a row of the table. It is a case for each of its moments.
type scenario struct {
	name      string
	condition condition
	outcome   outcome
	moment    moment // default: atBoot and midJob
	quick     moment // those that run without -long

	nodes        roles // default: fourNodes
	naming       naming
	listenOnIPv4 bool     // although the names have IPv6 addresses too
	secure       bool     // with tokens and TLS
	unshared     bool     // the nodes see neither the data nor the output, so rows and checkpoints cross the network
	overrides    []string // of the job's keys
	epochs       int      // default: enough for 80 s of throttled training
}

var (
	oneServer  = roles{head: "coordinator,trainer", server: "ps"}
	oneTrainer = roles{head: "coordinator,ps", trainer: "trainer"}
	onePair    = roles{head: "coordinator", server: "ps", trainer: "trainer"}

	replicas = []string{"run.replicas=2"}
)

// slowEpochs is the length of a job whose rounds are slow even without the throttle.
const slowEpochs = 15

var table = []scenario{
	// Names.
	{name: "hosts-file", condition: namesWork{}, naming: byHostsFile, outcome: unharmed, moment: atBoot},
	{name: "hosts-file-tls", condition: namesWork{}, naming: byHostsFile, secure: true, outcome: unharmed,
		moment: atBoot, quick: atBoot},
	{name: "hosts-file-changes", condition: recordsChange{}, naming: byHostsFile, outcome: unharmed,
		moment: beforeJob | midJob},
	{name: "dns", condition: namesWork{}, naming: byDNS, outcome: unharmed, moment: atBoot},
	{name: "dns-on-debian", condition: namesWork{}, naming: byDNSOnDebian, outcome: unharmed, moment: atBoot},
	{name: "dns-changes", condition: recordsChange{}, naming: byDNS, outcome: unharmed, moment: beforeJob | midJob},
	{name: "dns-server-dies", condition: nameServerDies{}, naming: byDNS, outcome: unharmed, moment: always,
		quick: midJob},
	{name: "dns-server-dies-tls", condition: nameServerDies{}, naming: byDNS, secure: true, unshared: true,
		outcome: unharmed},

	// Dual stacks.
	{name: "dual-stack", condition: namesWork{}, naming: byDualStack, outcome: unharmed, moment: atBoot},
	{name: "dual-stack-listens-on-ipv4", condition: namesWork{}, naming: byDualStack, listenOnIPv4: true,
		outcome: unharmed, moment: atBoot},
	{name: "dual-stack-ipv6-fails", condition: familyFails("ipv6"), naming: byDualStack, outcome: unharmed,
		quick: atBoot},
	{name: "dual-stack-ipv4-fails", condition: familyFails("ipv4"), naming: byDualStack, outcome: unharmed,
		moment: atBoot},
	{name: "dual-stack-ipv4-fails-in-use", condition: familyFails("ipv4"), naming: byDualStack, outcome: reconnects,
		moment: midJob},

	// Poor links.
	{name: "loss", condition: packetLoss{}, epochs: slowEpochs, outcome: unharmed, quick: midJob},
	{name: "loss-tls", condition: packetLoss{}, epochs: slowEpochs, secure: true, unshared: true, outcome: unharmed},
	{name: "delay", condition: delay(30 * time.Millisecond), epochs: slowEpochs, outcome: unharmed, quick: atBoot},
	{name: "delay-tls", condition: delay(30 * time.Millisecond), epochs: slowEpochs, secure: true, unshared: true,
		outcome: unharmed},
	// Real gateways wait for minutes. Keepalive pings outlast the first of these, and come too late for the second.
	{name: "nat-25s", condition: forgetfulNAT(25 * time.Second), outcome: unharmed, quick: midJob},
	{name: "nat-4s", condition: forgetfulNAT(4 * time.Second), outcome: unharmed},
	{name: "nat-4s-tls", condition: forgetfulNAT(4 * time.Second), secure: true, unshared: true, outcome: unharmed},

	// A firewall in front of one node.
	{name: "reject-to-server", condition: inward(rejects, server), outcome: leftOut, quick: atBoot},
	{name: "reject-to-trainer", condition: inward(rejects, trainer), outcome: leftOut, moment: atBoot},
	{name: "reject-to-both", condition: inward(rejects, both), outcome: returns},
	{name: "drop-to-server", condition: inward(drops, server), outcome: returns},
	{name: "drop-to-trainer", condition: inward(drops, trainer), unshared: true, outcome: leftOut, moment: atBoot},
	// After it has registered, a trainer is found out only when somebody has to call it.
	{name: "reject-to-member-trainer", condition: inward(rejects, trainer), outcome: finishes,
		moment: beforeJob | midJob},
	{name: "drop-to-member-trainer", condition: inward(drops, trainer), unshared: true, outcome: finishes,
		moment: beforeJob | midJob},
	{name: "drop-to-both", condition: inward(drops, both), outcome: leftOut},
	{name: "drop-to-both-tls", condition: inward(drops, both), secure: true, outcome: returns, quick: midJob},
	{name: "drop-to-both-unshared", condition: inward(drops, both), unshared: true, outcome: leftOut},
	{name: "drop-to-server-replicas", condition: inward(drops, server), overrides: replicas, outcome: leftOut},
	{name: "prohibit-new-to-both", condition: inward(prohibits, both).newConnections(), outcome: returns,
		moment: atBoot},
	{name: "drop-new-to-both", condition: inward(drops, both).newConnections(), outcome: finishes,
		moment: beforeJob | midJob},
	{name: "reject-new-to-server", condition: inward(rejects, server).newConnections(), outcome: finishes,
		moment: beforeJob | midJob},

	// A firewall that keeps one node from calling its peers.
	{name: "reject-from-trainer", condition: outward(rejects, trainer), outcome: returns},
	{name: "drop-from-trainer", condition: outward(drops, trainer), outcome: leftOut},
	{name: "reject-from-both-tls", condition: outward(rejects, both), secure: true, outcome: leftOut},
	{name: "drop-from-both", condition: outward(drops, both), outcome: returns},
	{name: "drop-from-server-replicas", condition: outward(drops, server), overrides: replicas, outcome: finishes},

	// A firewall between two nodes. A node that cannot call the coordinator is no member.
	{name: "reject-pair", condition: between(rejects, trainer, server), outcome: returns, quick: midJob},
	{name: "drop-pair", condition: between(drops, both, server), outcome: leftOut},
	{name: "drop-pair-one-way", condition: oneWay(drops, trainer, both), outcome: leftOut},
	{name: "reject-head-to-server", condition: oneWay(rejects, head, server), outcome: leftOut},
	{name: "drop-head-to-both", condition: oneWay(drops, head, both), outcome: returns},
	{name: "drop-pair-with-head", condition: between(drops, head, both), outcome: finishes},
	{name: "reject-trainer-to-head", condition: oneWay(rejects, trainer, head), outcome: finishes},

	// A wrong MTU. The TLS handshake is too large for it, so a node that has no session cannot get one.
	{name: "mtu-to-server", condition: wrongMTU{to: server}, outcome: leftOut, moment: always, quick: midJob},
	{name: "mtu-from-server", condition: wrongMTU{from: server}, outcome: leftOut},
	{name: "mtu-to-trainer", condition: wrongMTU{to: trainer}, outcome: leftOut},
	{name: "mtu-from-trainer", condition: wrongMTU{from: trainer}, outcome: returns},
	{name: "mtu-both", condition: wrongMTU{to: both, from: both}, outcome: returns, moment: always},
	{name: "mtu-both-tls", condition: wrongMTU{to: both, from: both}, secure: true, outcome: leftOut,
		moment: midJob},
	{name: "mtu-both-tls-cannot-register", condition: wrongMTU{to: both, from: both}, secure: true, outcome: finishes,
		moment: atBoot | beforeJob},

	// Too few nodes are left.
	{name: "only-server-rejects", condition: inward(rejects, server), nodes: oneServer, outcome: fails, quick: atBoot},
	{name: "only-server-drops", condition: inward(drops, server), nodes: oneServer, outcome: waits},
	{name: "only-trainer-drops", condition: inward(drops, trainer), nodes: oneTrainer, secure: true, outcome: fails,
		moment: atBoot},
	{name: "only-pair-drops", condition: between(drops, trainer, server), nodes: onePair, outcome: fails},
	{name: "only-pair-rejects", condition: between(rejects, trainer, server), nodes: onePair, outcome: waits},
	{name: "only-server-mtu", condition: wrongMTU{to: server, from: server}, nodes: oneServer, outcome: fails,
		moment: always},
}

// TestNetworks runs the cases of the table, as TestNetworks/ROW/MOMENT.
func TestNetworks(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a minute")
	}
	skipWithoutNamespaces(t)
	for _, s := range table {
		moments := s.quick
		if *long {
			moments = cmp.Or(s.moment, atBoot|midJob)
		}
		if moments == 0 {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			for m := atBoot; m <= midJob; m <<= 1 {
				if moments&m != 0 {
					t.Run(momentNames[m], func(t *testing.T) { s.run(t, m) })
				}
			}
		})
	}
}

func (s scenario) run(t *testing.T, m moment) {
	t.Parallel()
	s.moment = m
	s.epochs = cmp.Or(s.epochs, 50)
	if s.nodes == nil {
		s.nodes = fourNodes
	}
	c := newCluster(t, s)
	defer c.reportLogs()
	nat, hasNAT := s.condition.(forgetfulNAT)
	if hasNAT {
		nat.translate(c)
	}
	c.beginAt(atBoot)
	c.startAgents()
	c.beginAt(beforeJob)
	if hasNAT && m != midJob {
		nat.prove(c) // meanwhile the cluster is idle, and its connections are forgotten
	}
	c.submit()
	if m == midJob {
		c.awaitWork()
		c.awaitRounds()
	}
	c.beginAt(midJob)
	s.outcome(c)
}

// beginAt puts the condition into force, if this is its moment.
func (c *cluster) beginAt(now moment) {
	if c.moment == now {
		c.condition.begin(c)
		c.step("the condition has begun")
	}
}
