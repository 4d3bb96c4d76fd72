package process

import (
	"fmt"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
)

// hosts are machines of the test's own: network namespaces with a cable each to the same switch. Without
// hosts (nil) all nodes are on this machine.
type hosts struct {
	t    *testing.T
	name string // what the namespaces' names begin with
}

// networks counts the calls of newHosts, so that parallel tests have different namespaces.
var networks atomic.Int32

// newHosts makes n machines, numbered from 0.
func newHosts(t *testing.T, n int) *hosts {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("there is no ip command (Debian's iproute2)")
	}
	h := &hosts{t: t, name: fmt.Sprintf("parley-%d-%d", os.Getpid(), networks.Add(1))}
	for i := -1; i < n; i++ {
		name := h.machine(i)
		if out, err := exec.Command("ip", "netns", "add", name).CombinedOutput(); err != nil {
			t.Skipf("network namespaces cannot be made here: %s", out)
		}
		t.Cleanup(func() { exec.Command("ip", "netns", "del", name).Run() })
	}
	h.ip("-n", h.machine(network), "link", "add", "switch", "type", "bridge")
	h.ip("-n", h.machine(network), "link", "set", "switch", "up")
	for i := range n {
		h.ip("-n", h.machine(i), "link", "add", "eth0", "type", "veth", "peer", "name", port(i), "netns", h.machine(network))
		h.ip("-n", h.machine(network), "link", "set", port(i), "master", "switch", "up")
		h.ip("-n", h.machine(i), "addr", "add", h.address(i)+"/24", "dev", "eth0")
		h.ip("-n", h.machine(i), "link", "set", "lo", "up")
		h.ip("-n", h.machine(i), "link", "set", "eth0", "up")
	}
	return h
}

// network is the number of the namespace that has the switch.
const network = -1

// machine names the namespace of a machine.
func (h *hosts) machine(i int) string {
	if i == network {
		return h.name + "-network"
	}
	return fmt.Sprintf("%s-%d", h.name, i)
}

func (h *hosts) address(i int) string { return fmt.Sprintf("10.231.7.%d", i+1) }

// port names the end of a machine's cable at the switch.
func port(i int) string { return fmt.Sprintf("port%d", i) }

func (h *hosts) ip(args ...string) {
	h.t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		h.t.Fatalf("ip %v: %v: %s", args, err, out)
	}
}

// pull pulls the cable of a machine, until mend is called: nobody is told, packets just vanish.
func (h *hosts) pull(i int) (mend func()) {
	h.ip("-n", h.machine(network), "link", "set", port(i), "down")
	return func() { h.ip("-n", h.machine(network), "link", "set", port(i), "up") }
}

// deafen drops all packets to a machine, until mend is called, and mute all that it sends.
func (h *hosts) deafen(i int) (mend func()) { return h.drop(i, "eth0") }
func (h *hosts) mute(i int) (mend func())   { return h.drop(network, port(i)) }

// drop drops the packets that come in at one end of a cable.
func (h *hosts) drop(i int, device string) (mend func()) {
	h.t.Helper()
	if _, err := exec.LookPath("nft"); err != nil {
		h.t.Skip("there is no nft command (Debian's nftables)")
	}
	nft := func(command string) {
		h.t.Helper()
		h.ip("netns", "exec", h.machine(i), "nft", command)
	}
	nft(fmt.Sprintf("add table netdev %s; add chain netdev %[1]s in { type filter hook ingress device %[1]s priority 0; policy drop; }", device))
	return func() { nft("delete table netdev " + device) }
}

// on makes a command run on a machine.
func (h *hosts) on(i int, c *exec.Cmd) *exec.Cmd {
	if h == nil {
		return c
	}
	path, err := exec.LookPath("ip")
	if err != nil {
		panic(err) // newHosts has found it
	}
	c.Args = append([]string{"ip", "netns", "exec", h.machine(i), c.Path}, c.Args[1:]...)
	c.Path = path
	return c
}

// agent starts an agent on a machine.
func (h *hosts) agent(t testing.TB, i int, args ...string) *agentProcess {
	t.Helper()
	if h == nil {
		return startNode(t, args...)
	}
	args = append([]string{"agent", "--bind", h.address(i) + ":0", "--insecure", "--data-dir", t.TempDir()}, args...)
	return startAgentCommand(t, h.on(i, parley(t, args...)))
}
