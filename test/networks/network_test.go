//go:build linux

package networks

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	rpcPort = "7700"
	// echoPort answers on every host, so that the test can see for itself what the network lets through.
	echoPort = "7709"
	// nodePorts is what the firewalls close: RPC, gossip and the echo.
	nodePorts = "7700-7709"
)

// network is a router with a link to each host. All traffic between hosts passes its chain forward, and all traffic to
// its name servers the chain input.
type network struct {
	t      *testing.T
	router *namespace
	hosts  []*host
}

// host is a machine on a subnet of its own.
type host struct {
	*namespace
	ipv4, ipv6 string
	spare      string // a second IPv4 address, to which its name can move
	public     string // the address at which others reach it, which differs from ipv4 behind NAT
}

func newNetwork(t *testing.T) *network {
	router := newNamespace(t, "router")
	router.sysctl("net/ipv4/ip_forward", "1")
	router.sysctl("net/ipv6/conf/all/forwarding", "1")
	for _, devices := range []string{"all", "default"} {
		router.sysctl("net/ipv4/conf/"+devices+"/rp_filter", "0") // delayed packets return on another device
		router.sysctl("net/ipv4/conf/"+devices+"/send_redirects", "0")
	}
	router.nft(
		"add table inet test",
		"add counter inet test hit",
		"add counter inet test seen",
		"add chain inet test forward { type filter hook forward priority 0; }",
		"add chain inet test input { type filter hook input priority 0; }",
		// Connections are tracked only while a rule asks for their state. A later rule must know the earlier ones.
		"add chain inet test track { type filter hook prerouting priority -150; }",
		"add rule inet test track ct state new",
	)
	return &network{t: t, router: router}
}

func (n *network) addHost(name string) *host {
	subnet := len(n.hosts) + 1
	prefix4 := fmt.Sprintf("10.9.%d.", subnet)
	prefix6 := fmt.Sprintf("fd09:%d::", subnet)
	h := &host{namespace: newNamespace(n.t, name), ipv4: prefix4 + "2", ipv6: prefix6 + "2", spare: prefix4 + "3"}
	h.public = h.ipv4
	n.hosts = append(n.hosts, h)
	n.router.ip(
		fmt.Sprintf("link add name %s type veth peer name eth0 netns %d", h.link(), h.thread),
		"address add "+prefix4+"1/24 dev "+h.link(),
		"address add "+prefix6+"1/64 dev "+h.link(),
		"link set "+h.link()+" up",
	)
	h.ip(
		"address add "+h.ipv4+"/24 dev eth0",
		"address add "+h.ipv6+"/64 dev eth0",
		"link set eth0 gso_max_segs 1 up", // so that the router sees packets as they are on a wire
		"route add default via "+prefix4+"1",
		"route add default via "+prefix6+"1",
	)
	h.replaceFile("/etc/hosts", "127.0.0.1 localhost\n")
	h.replaceFile("/etc/resolv.conf", "nameserver 127.0.0.1\n")
	h.serveEcho()
	return h
}

// link is the router's device that leads to the host.
func (h *host) link() string { return "to-" + h.name }

// hasCarrier reports whether the host's device is shown as running. The kernel takes up to a second to do that.
func (h *host) hasCarrier() bool {
	var device *net.Interface
	h.do(func() (err error) {
		device, err = net.InterfaceByName("eth0")
		return err
	})
	return device.Flags&net.FlagRunning != 0
}

// filter adds rules for the traffic between hosts, all at the same instant.
func (n *network) filter(rules ...string) {
	n.t.Helper()
	n.router.nft("table inet test { chain forward {", strings.Join(rules, "\n"), "}; }")
}

// filterf adds one rule.
func (n *network) filterf(format string, args ...any) {
	n.t.Helper()
	n.filter(fmt.Sprintf(format, args...))
}

// removeFilters lets all traffic between hosts pass again.
func (n *network) removeFilters() { n.router.nft("flush chain inet test forward") }

var packetCount = regexp.MustCompile(`packets (\d+)`)

// packets reads one of the router's counters: hit, for the packets that a condition has harmed, or seen.
func (n *network) packets(counter string) int {
	n.t.Helper()
	listed := n.router.tool("", "nft", "list", "counter", "inet", "test", counter)
	count, err := strconv.Atoi(packetCount.FindStringSubmatch(listed)[1])
	check(n.t, err)
	return count
}

// requireHits fails unless the condition's rule has matched packets.
func (n *network) requireHits() {
	n.t.Helper()
	hits := n.packets("hit")
	if hits == 0 {
		n.t.Fatal("the condition is not in force: its rule has matched no packet")
	}
	n.t.Logf("the rule has matched %d packets", hits)
}

func (h *host) serveEcho() {
	var listener net.Listener
	h.do(func() (err error) {
		config := net.ListenConfig{KeepAlive: -1}
		listener, err = config.Listen(h.t.Context(), "tcp", ":"+echoPort)
		return err
	})
	h.t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				conn.SetDeadline(time.Now().Add(patience)) // the other side's close may never arrive
				io.Copy(conn, conn)
			}()
		}
	}()
}

// echoTimeout is how long an echo may take before it counts as blocked.
const echoTimeout = 2 * time.Second

// ping sends so many bytes to the echo port of an address on a new connection, and waits for their return.
func (h *host) ping(ip string, size int) error {
	conn, err := h.dial(net.JoinHostPort(ip, echoPort), echoTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	return echo(conn, size)
}

func echo(conn net.Conn, size int) error {
	conn.SetDeadline(time.Now().Add(echoTimeout))
	message := make([]byte, size)
	if _, err := conn.Write(message); err != nil {
		return err
	}
	_, err := io.ReadFull(conn, message)
	return err
}
