package dial

// This file tells which addresses are this machine's own.

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// debianOwnAddress is what /etc/hosts gives for the machine's own name on Debian and Ubuntu.
var debianOwnAddress = netip.MustParseAddr("127.0.1.1")

// IsName reports whether a host needs a lookup, because it is neither empty nor an IP address.
func IsName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}

// AllLoopback reports whether none of the addresses has a meaning on other machines.
func AllLoopback(ips []netip.Addr) bool {
	return !slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !ip.IsLoopback() })
}

// MeansThisMachine reports whether a name resolves to loopback addresses only because it is this machine's own. Other
// machines resolve such a name to one of OwnAddresses, unlike localhost or a name that was given to 127.0.0.2.
func MeansThisMachine(name string, ips []netip.Addr) bool {
	label, _, _ := strings.Cut(name, ".")
	if !AllLoopback(ips) || strings.EqualFold(label, "localhost") {
		return false
	}
	own, _ := os.Hostname() // on error only Debian's address tells
	ownLabel, _, _ := strings.Cut(own, ".")
	return strings.EqualFold(label, ownLabel) || slices.Contains(ips, debianOwnAddress)
}

// OwnAddresses returns the addresses at which other machines may reach this one, IPv4 first. It leaves out loopback and
// link-local addresses, and interfaces without a link, such as the bridge of an idle Docker.
func OwnAddresses() []netip.Addr {
	own := interfaceAddresses(net.FlagUp | net.FlagRunning)
	own = slices.DeleteFunc(own, func(ip netip.Addr) bool { return !ip.IsGlobalUnicast() })
	return IPv4First(own)
}

// IsLocal reports whether an address belongs to this machine.
func IsLocal(ip netip.Addr) bool {
	return ip.IsLoopback() || slices.Contains(interfaceAddresses(0), ip.WithZone(""))
}

// interfaceAddresses returns the addresses of the network interfaces that have all of some flags.
func interfaceAddresses(flags net.Flags) (ips []netip.Addr) {
	devices, _ := net.Interfaces() // on error there are none
	for _, device := range devices {
		if device.Flags&flags != flags {
			continue
		}
		addresses, _ := device.Addrs()
		for _, a := range addresses {
			subnet, err := netip.ParsePrefix(a.String())
			if err == nil {
				ips = append(ips, subnet.Addr())
			}
		}
	}
	return ips
}

// IPv4First sorts the IPv4 addresses to the front, in place. More machines have a route for them than for IPv6.
func IPv4First(ips []netip.Addr) []netip.Addr {
	slices.SortStableFunc(ips, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return ips
}

// Source returns the IP address from which this machine would reach a host. It sends nothing to that host.
func (r *Resolver) Source(ctx context.Context, host string) (netip.Addr, error) {
	ips, err := r.Resolve(ctx, host)
	if err != nil {
		return netip.Addr{}, err
	}
	var causes []error
	for _, ip := range IPv4First(ips) {
		// Connecting a UDP socket only consults the routing table, so any port will do.
		conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 9)))
		if err == nil {
			source := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr()
			_ = conn.Close()
			return source.Unmap().WithZone(""), nil
		}
		causes = append(causes, connectCause(err, 0))
	}
	return netip.Addr{}, &ConnectError{Address: host, Err: Join(causes...)}
}
