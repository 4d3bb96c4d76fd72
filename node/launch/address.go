package launch

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/net/dial"
	"parley/internal/net/rpc"
	"parley/internal/param"
)

// NetworkVariable is the environment variable that gives Settings.Network.
const NetworkVariable = "PARLEY_NETWORK"

const networkAdvice = "The machines must reach each other: open a range of ports in their firewalls and give it to " +
	"--ports, or name the subnet to use in " + NetworkVariable

// ownAddresses returns the IP addresses at which other members may reach this machine, the likeliest first.
func ownAddresses(s Settings, preferred string) ([]string, error) {
	var all []netip.Addr
	devices, _ := net.Interfaces() // on error there are none
	for _, device := range devices {
		addresses, _ := device.Addrs()
		for _, a := range addresses {
			if subnet, err := netip.ParsePrefix(a.String()); err == nil && device.Flags&net.FlagUp != 0 {
				all = append(all, subnet.Addr())
			}
		}
	}
	return rankAddresses(all, s.Network, preferred)
}

// rankAddresses returns those of a machine's addresses that are in a subnet, or else those that have a meaning on other
// machines. The preferred one comes first, and IPv4 before IPv6. A machine without a network gets loopback.
func rankAddresses(all []netip.Addr, network, preferred string) (ranked []string, err error) {
	best, _ := netip.ParseAddr(preferred)
	// A link-local IPv6 address needs a zone, which differs from machine to machine.
	usable := func(a netip.Addr) bool { return a.IsGlobalUnicast() || a == best && (a.Is4() || a.IsLoopback()) }
	if network != "" {
		subnet, err := netip.ParsePrefix(network)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s=%s is not a subnet such as 10.0.0.0/8", NetworkVariable, network)
		}
		usable = subnet.Contains
	}
	slices.SortStableFunc(all, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	if slices.Contains(all, best) || best.IsLoopback() {
		all = slices.Insert(all, 0, best)
	}
	for _, a := range all {
		if usable(a) && !slices.Contains(ranked, a.String()) {
			ranked = append(ranked, a.String())
		}
	}
	switch {
	case ranked != nil:
		return ranked, nil
	case network != "":
		return nil, param.Errorf(param.Invalid, "this machine has no address in %s=%s", NetworkVariable, network)
	}
	return []string{"127.0.0.1"}, nil
}

// addressToward returns the IP address that this machine uses in the cluster whose first member is at an address.
func addressToward(ctx context.Context, s Settings, first string) (string, error) {
	host, _, _ := net.SplitHostPort(first)
	// Without a route any address will do: the attempt to reach the first member then fails, and says why.
	addresses, err := ownAddresses(s, sourceToward(ctx, host))
	if err != nil {
		return "", err
	}
	return addresses[0], nil
}

// sourceToward returns the IP address from which this machine would reach a host, or "" if there is none.
func sourceToward(ctx context.Context, host string) string {
	source, err := dial.System.Source(ctx, host)
	if err != nil {
		return ""
	}
	return source.String()
}

// reach checks that a member of this launch answers at an address. Being able to connect is not enough, since many
// machines have the same private address, such as that of Docker's bridge.
func reach(ctx context.Context, network rpc.TCP, address string) error {
	conn, err := dial.System.Connect(ctx, address, dialTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	_, err = network.Security.Client(ctx, conn)
	return err
}

// PortsVariable is the environment variable that gives Settings.Ports.
const PortsVariable = "PARLEY_PORTS"

// Ports is an inclusive range of ports. The zero value leaves the choice to the system.
type Ports struct{ First, Last int }

// ParsePorts reads FIRST-LAST. An empty text gives the zero value.
func ParsePorts(text string) (p Ports, err error) {
	first, last, _ := strings.Cut(text, "-")
	p.First, _ = strconv.Atoi(first) // what is no number is out of range
	p.Last, _ = strconv.Atoi(last)
	if text != "" && (p.First < 1 || p.Last <= p.First || p.Last > 65535) {
		return p, fmt.Errorf("%q is not a range of at least two ports, such as 7700-7709", text)
	}
	return p, nil
}

// from lists the ports, beginning at an offset and wrapping around.
func (p Ports) from(offset int) (ports []string) {
	size := p.Last - p.First + 1
	for i := range size {
		ports = append(ports, strconv.Itoa(p.First+(offset+i)%size))
	}
	return ports
}

// withPorts returns the addresses of some ports on a host.
func withPorts(host string, ports []string) []string {
	return buffer.Map(ports, func(port string) string { return net.JoinHostPort(host, port) })
}
