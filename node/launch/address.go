package launch

import (
	"context"
	"net"
	"net/netip"
	"strings"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node"
)

// NetworkVariable is the environment variable that gives Settings.Network.
const NetworkVariable = "PARLEY_NETWORK"

// ownAddress returns the IP address at which other members reach this one: its address in the subnet of the settings,
// or else the one from which it reaches the host of another member.
func ownAddress(ctx context.Context, s Settings, other string) (string, error) {
	if s.Network != "" {
		subnet, err := netip.ParsePrefix(s.Network)
		if err != nil {
			return "", param.Errorf(param.Invalid, "%s=%s is not a subnet such as 10.0.0.0/8", NetworkVariable, s.Network)
		}
		if address := findAddress(subnet.Contains); address != "" {
			return address, nil
		}
		return "", param.Errorf(param.Invalid, "this machine has no address in %s=%s", NetworkVariable, s.Network)
	}
	address, err := node.AddressToward(ctx, other)
	// Debian resolves a machine's own name to a loopback address, which other machines cannot reach.
	if outer := outerAddress(); err == nil && rpc.IsLoopback(address) && !rpc.IsLoopback(other) && outer != "" {
		return outer, nil
	}
	return address, err
}

// outerAddress returns an address of this machine that is not loopback, or "" if it has none.
func outerAddress() string { return findAddress(netip.Addr.IsGlobalUnicast) }

func findAddress(wanted func(netip.Addr) bool) string {
	all, _ := net.InterfaceAddrs() // on error there are none
	for _, a := range all {
		text, _, _ := strings.Cut(a.String(), "/")
		if ip, err := netip.ParseAddr(text); err == nil && wanted(ip) {
			return text
		}
	}
	return ""
}
