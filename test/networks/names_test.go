//go:build linux

package networks

import (
	"fmt"
	"net"
	"strings"
	"time"
)

// naming is how hosts find each other. With any but the first, all flags have names in place of addresses.
type naming int

const (
	byAddress     naming = iota
	byHostsFile          // each file has Debian's line for the own name, and then the same lines for the cluster
	byDNS                // A records
	byDNSOnDebian        // A records, but a host's file has only loopback for its own name
	byDualStack          // A and AAAA records
)

// publishNames makes the names of all hosts resolve. It may be called again after an address has changed.
func (c *cluster) publishNames() {
	for _, h := range c.hosts {
		switch c.naming {
		case byHostsFile:
			h.replaceFile("/etc/hosts", c.hostsFile(h))
		case byDNS:
			c.dns.set(h.name, h.public)
		case byDNSOnDebian:
			h.replaceFile("/etc/hosts", debianHosts(h))
			c.dns.set(h.name, h.public)
		case byDualStack:
			c.dns.set(h.name, h.public, h.ipv6)
		}
	}
}

// debianHosts returns the /etc/hosts that Debian and Ubuntu install.
func debianHosts(own *host) string { return "127.0.0.1 localhost\n127.0.1.1 " + own.name + "\n" }

func (c *cluster) hostsFile(own *host) string {
	var text strings.Builder
	text.WriteString(debianHosts(own))
	for _, h := range c.hosts {
		fmt.Fprintf(&text, "%s %s\n", h.public, h.name)
	}
	return text.String()
}

// address is where a user says that a host's agent is.
func (c *cluster) address(h *host) string {
	if c.naming == byAddress {
		return net.JoinHostPort(h.public, rpcPort)
	}
	return net.JoinHostPort(h.name, rpcPort)
}

// addressFlags returns the flags that say where an agent listens, and how others reach it.
func (c *cluster) addressFlags(h *host) []string {
	switch {
	case c.naming == byAddress:
		return []string{"--bind", net.JoinHostPort(h.ipv4, rpcPort), "--advertise", h.public}
	case c.listenOnIPv4:
		return []string{"--bind", net.JoinHostPort(h.ipv4, rpcPort), "--advertise", h.name}
	default:
		return []string{"--bind", ":" + rpcPort, "--advertise", h.name}
	}
}

// namesWork changes nothing: the names are the condition.
type namesWork struct{}

func (namesWork) begin(*cluster) {}

func (namesWork) prove(c *cluster) {
	if c.naming == byHostsFile || c.naming == byDNSOnDebian {
		resolved := c.host(head).tool("", "getent", "ahostsv4", head)
		if !strings.Contains(resolved, "127.0.1.1") {
			c.t.Fatalf("the own name does not resolve to loopback:\n%s", resolved)
		}
	}
	if c.dns != nil && c.dns.answers[0].Load() == 0 {
		c.t.Fatal("nobody has asked the name server")
	}
}

// recordLife is the TTL of the name servers' records, and also how long Go caches /etc/hosts.
const recordLife = 5 * time.Second

// recordsChange moves the name of every node to another address of its host. The old address keeps its connections and
// its gossip, but refuses new calls once the old records have expired.
type recordsChange struct{}

func (recordsChange) begin(c *cluster) {
	for _, h := range c.hosts {
		h.ip("address add " + h.spare + "/24 dev eth0")
		h.public = h.spare
		c.filterf("ip daddr %s tcp dport %s counter name seen", h.spare, rpcPort)
	}
	c.publishNames()
	time.Sleep(recordLife + time.Second)
	for _, h := range c.hosts {
		c.filterf("ip daddr %s tcp dport { %s, %s } ct state new counter name hit reject with tcp reset",
			h.ipv4, rpcPort, echoPort)
	}
}

func (recordsChange) prove(c *cluster) {
	if c.user.ping(c.host(head).ipv4, 1) == nil {
		c.t.Fatal("the old address still accepts connections")
	}
	if c.packets("seen") == 0 {
		c.t.Fatal("nobody has called a new address")
	}
}

// nameServerDies makes the first name server silent.
type nameServerDies struct{}

func (nameServerDies) begin(c *cluster) {
	c.router.nft("add rule inet test input ip daddr " + nameServers[0] + " counter name hit drop")
}

func (nameServerDies) prove(c *cluster) {
	c.requireHits()
	if c.dns.answers[1].Load() == 0 {
		c.t.Fatal("nobody has asked the second name server")
	}
}

// familyFails drops all packets of "ipv4" or "ipv6" between hosts. The name servers still answer.
type familyFails string

func (f familyFails) begin(c *cluster) { c.filterf("meta nfproto %s counter name hit drop", f) }

func (f familyFails) prove(c *cluster) {
	for family, ip := range map[familyFails]string{"ipv4": c.host(head).ipv4, "ipv6": c.host(head).ipv6} {
		if err := c.user.ping(ip, 1); (err != nil) != (family == f) {
			c.t.Fatalf("only %s should fail, but the error of %s is %v", f, family, err)
		}
	}
	c.requireHits()
}
