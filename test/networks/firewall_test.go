//go:build linux

package networks

import (
	"fmt"
	"regexp"
	"slices"
)

// obstacle is a condition that keeps some nodes from reaching others.
type obstacle interface {
	condition
	// suspects names the nodes of which one may be left out. All others must keep working.
	suspects() []string
	// blocks reports whether one node's calls to another fail.
	blocks(from, to string) bool
	// isCause reports whether an error describes this obstacle.
	isCause(err string) bool
}

// verdict is what a firewall does with a packet.
type verdict struct {
	tcp, udp string         // statements of nftables
	cause    *regexp.Regexp // the error that users should see
}

const adminProhibited = "reject with icmpx admin-prohibited"

var (
	drops   = verdict{"drop", "drop", regexp.MustCompile(`(?i)time|deadline|answer|respon`)}
	rejects = verdict{"reject with tcp reset", "reject", regexp.MustCompile(`refused|reset`)}
	// prohibits is the default of firewalld.
	prohibits = verdict{adminProhibited, adminProhibited, regexp.MustCompile(`no route to host`)}
)

// link is the direction in which one host calls another.
type link struct{ from, to string }

// firewall closes the ports of some nodes to some others. Connections in the opposite direction still work.
type firewall struct {
	verdict verdict
	links   []link
	nodes   []string // the suspects
	onlyNew bool     // established connections pass
}

// inward closes the ports of a node to all other hosts.
func inward(v verdict, node string) firewall {
	f := firewall{verdict: v, nodes: []string{node}}
	for _, other := range []string{head, server, trainer, both, user} {
		if other != node {
			f.links = append(f.links, link{other, node})
		}
	}
	return f
}

// outward keeps a node from calling its peers. It still reaches the coordinator.
func outward(v verdict, node string) firewall {
	f := firewall{verdict: v, nodes: []string{node}}
	for _, other := range []string{server, trainer, both} {
		if other != node {
			f.links = append(f.links, link{node, other})
		}
	}
	// Only servers are called. A server has one other among its peers, so the fault looks like that of a pair.
	if node != trainer {
		f.nodes = []string{server, both}
	}
	return f
}

// oneWay keeps one node from calling another.
func oneWay(v verdict, from, to string) firewall {
	return firewall{verdict: v, links: []link{{from, to}}, nodes: []string{from, to}}
}

// between keeps two nodes from calling each other.
func between(v verdict, a, b string) firewall {
	return firewall{verdict: v, links: []link{{a, b}, {b, a}}, nodes: []string{a, b}}
}

// newConnections returns a firewall that spares established connections, as a stateful one does.
func (f firewall) newConnections() firewall {
	f.onlyNew = true
	return f
}

// linksIn returns the links whose hosts exist in a cluster.
func (f firewall) linksIn(c *cluster) []link {
	return slices.DeleteFunc(slices.Clone(f.links), func(l link) bool {
		return c.host(l.from) == nil || c.host(l.to) == nil
	})
}

func (f firewall) begin(c *cluster) {
	state := ""
	if f.onlyNew {
		state = "ct state new"
	}
	var rules []string
	for _, l := range f.linksIn(c) {
		for protocol, statement := range map[string]string{"tcp": f.verdict.tcp, "udp": f.verdict.udp} {
			rules = append(rules, fmt.Sprintf("ip saddr %s ip daddr %s %s dport %s %s counter name hit %s",
				c.host(l.from).ipv4, c.host(l.to).ipv4, protocol, nodePorts, state, statement))
		}
	}
	c.filter(rules...)
}

// prove tries one link, since each that drops costs a timeout.
func (f firewall) prove(c *cluster) {
	l := f.linksIn(c)[0]
	from := c.host(l.from)
	to := c.host(l.to)
	if from.ping(to.ipv4, 1) == nil {
		c.t.Fatalf("the firewall is not in force: %s reaches %s", l.from, l.to)
	}
	if !f.blocks(l.to, l.from) {
		check(c.t, to.ping(from.ipv4, 1))
	}
	c.requireHits()
}

func (f firewall) suspects() []string { return f.nodes }

func (f firewall) blocks(from, to string) bool { return slices.Contains(f.links, link{from, to}) }

func (f firewall) isCause(err string) bool {
	return f.verdict.cause.MatchString(err) && !mentionsMTU.MatchString(err)
}

// tunnelMTU is the largest packet that passes a wrong MTU. The hosts believe in 1500 bytes.
const tunnelMTU = 1400

var mentionsMTU = regexp.MustCompile(`\bMTU\b`)

// wrongMTU drops the large packets to or from a node, without the ICMP message that would tell the sender.
type wrongMTU struct{ to, from string }

func (m wrongMTU) begin(c *cluster) {
	if m.to != "" {
		c.filterf("ip daddr %s meta length > %d counter name hit drop", c.host(m.to).ipv4, tunnelMTU)
	}
	if m.from != "" {
		c.filterf("ip saddr %s meta length > %d counter name hit drop", c.host(m.from).ipv4, tunnelMTU)
	}
}

func (m wrongMTU) prove(c *cluster) {
	c.requireHits() // before the pings, so these were Parley's packets
	node := c.host(m.suspects()[0])
	if err := c.user.ping(node.ipv4, tunnelMTU/2); err != nil {
		c.t.Fatalf("small packets do not pass: %v", err)
	}
	if c.user.ping(node.ipv4, 2*tunnelMTU) == nil {
		c.t.Fatal("the wrong MTU is not in force: large packets pass")
	}
}

func (m wrongMTU) suspects() []string {
	return slices.DeleteFunc([]string{m.to, m.from}, func(name string) bool { return name == "" })
}

// blocks holds in both directions, since a call has a request and a response.
func (m wrongMTU) blocks(from, to string) bool {
	return slices.Contains(m.suspects(), from) || slices.Contains(m.suspects(), to)
}

func (wrongMTU) isCause(err string) bool { return mentionsMTU.MatchString(err) }
